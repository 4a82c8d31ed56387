import GRPC
import NIOCore
import Replica
import Transport

/// A call that waits on one event loop for its answer: the loop in the upper bits, a count in the others.
/// For a proposal it is also the request id in the log, so it is unique across restarts of this member:
/// the count starts at the ``RunNumber``.
package struct CallID: Hashable, Sendable {
    package let rawValue: UInt64
    private static let countBits: UInt64 = 56

    package init(loop: Int, count: UInt64) {
        rawValue = UInt64(loop) << CallID.countBits | (count & ((1 << CallID.countBits) - 1))
    }
    package init(_ request: RequestID) { rawValue = request.rawValue }

    package var loop: Int { Int(rawValue >> CallID.countBits) }
    package var requestID: RequestID { RequestID(rawValue) }

    /// The loop numbers of the member's own proposals (lease expiry, publishing), for which no event loop waits.
    static let internalLoop = 255
    package static let publisherLoop = 254
    /// A first count that no earlier run of this member has reached: it would have to answer more than a million a
    /// second to outrun the clock.
    static func firstCount(run: UInt64) -> UInt64 { run & ((1 << countBits) - 1) }
}

/// A request to the apply stage that needs no log entry.
package enum ReadOperation: Sendable {
    case range(RangeQuery)
    /// The next part of a range.
    indirect case rangePart(RangeCursor)
    /// With `mayEncode`, a large result comes as a finished message. Locks and elections read theirs, and need a value.
    case transaction(TransactionCommand, mayEncode: Bool)
    /// The hash of the keys at the newest revision.
    case hash
    case hashKV(revision: Int64)
    /// Answered when the state's files were rewritten.
    case defragment
    case leases
    case memberList
    case health
    /// Lists the alarms of one kind, or all alarms for nil.
    case alarms(Alarm.Kind?)
    /// Answers a physical compaction when its records are gone. `revision` goes into the answer's header.
    case compacted(revision: Int64)
    /// Only the leader answers this, because it alone knows the remaining time.
    case leaseTimeToLive(Int64, withKeys: Bool)
    case leaseKeepAlive(Int64)
    /// Returns the users and roles if the caller may make the request. A login needs no right, so it names none.
    indirect case authState(for: AccessRequest?)

    /// Only the leader, which keeps the leases' time, may answer.
    var needsLeader: Bool {
        switch self {
        case .leaseTimeToLive, .leaseKeepAlive: true
        default: false
        }
    }
}

package struct ReadItem: Sendable {
    package var call: CallID
    package var operation: ReadOperation
    package var caller: Caller

    package init(call: CallID, operation: ReadOperation, caller: Caller = .anonymous) {
        self.caller = caller
        self.call = call
        self.operation = operation
    }
}

/// Reads that are confirmed together and answered to the same place.
struct ReadBatch: Sendable {
    enum Origin: Sendable {
        case loop(Int)
        /// Forwarded by another member, which knows the request by this number.
        case peer(MemberID, request: UInt64)
    }
    var origin: Origin
    var items: [ReadItem]
}

/// The answer to one call, on its way back to its event loop.
package struct LoopAnswer: Sendable {
    /// Rare, large cases are indirect, because the largest case sets the cost of moving every answer.
    package enum Body: Sendable {
        case command(CommandOutcome)
        case range(Result<RangeResult, StoreError>)
        case hash(UInt32)
        case hashKV(Result<HashKVResult, StoreError>)
        case leases([Int64])
        case members([MemberAttributes])
        case membersUnchanged(MembershipError)
        case timeToLive(LeaseTimeToLive?)
        /// The renewed TTL in seconds, or nil for a lease that does not exist.
        case keepAlive(Int64?)
        case healthy
        case alarms([Alarm])
        case failed(GRPCStatus)
        /// A large answer that is already encoded, except for its header.
        case message(BulkMessage)
        /// A part of a range. `next` reads the following part; the last part has no `next` and carries the extent.
        indirect case rangePart(BulkMessage, next: RangeCursor?)
        case defragmented
        /// The caller may not do this, or its auth command failed.
        case refused(AuthError)
        indirect case authState(AuthState, LoginsObstacle?)
        case authChanged
        /// The login was applied at this index.
        case loggedIn(LogIndex)
        /// The work has begun and may take long, so the call must not time out. The answer follows later.
        case underWay
    }
    package var call: CallID
    package var body: Body
    /// The store's revision for the answer's header.
    package var revision: Int64
}

/// All output of one turn of a stage for one event loop.
package struct LoopBatch: Sendable {
    package var answers: [LoopAnswer] = []
    package var watches: [WatchOutput] = []
    /// The size of the events in `watches`. `load` counts these bytes until the loop releases the batch.
    var eventBytes = 0
    var load: Backlog.Load?
    /// The new view of the leader, if the leader, the term or this member's role changed.
    package var leadership: LeaderView?
    /// True if ``MemberStatus/sickness`` has changed.
    package var healthChanged = false
    var isEmpty: Bool { answers.isEmpty && watches.isEmpty && leadership == nil && !healthChanged }
}

/// Carries batches from the stages to the event loops. The API implements it.
package protocol LoopOutlet: Sendable {
    func deliver(_ batch: LoopBatch, toLoop loop: Int)
    /// Breaks the connections of a loop that hangs, from another thread, so that their clients turn elsewhere.
    func cutConnections(of loop: any EventLoop)
    var loopCount: Int { get }
}

extension LoopOutlet {
    /// Sends each loop its batch, and empties the batches.
    func flush(_ batches: inout [LoopBatch]) {
        for loop in batches.indices where !batches[loop].isEmpty {
            deliver(batches[loop], toLoop: loop)
            batches[loop] = LoopBatch()
        }
    }
}

/// A request from an event loop about the watches, which the apply stage owns.
package enum WatchOperation: Sendable {
    /// - Parameter token: the loop's number for the creation, answered by
    ///   ``WatchOutput/created(token:outcome:revision:)``.
    case create(WatchPlace, token: UInt64, WatchRequest)
    case cancel([WatchID])
    /// Pauses the watches of a slow client. Their events wait in the history.
    case pause([WatchID])
    case resume([WatchID])
    /// Tells the client that a watch was not created, after the answers to its earlier requests.
    case refuse(WatchPlace, reason: String)
    /// Reports the revision when all watches of the stream have received their events up to it.
    case progress(WatchPlace)
}

/// The loop and the stream that a watch belongs to.
package struct WatchPlace: Sendable, Hashable {
    package var loop: Int
    package var stream: UInt64

    package init(loop: Int, stream: UInt64) {
        self.loop = loop
        self.stream = stream
    }
}

/// An output of the watches for an event loop. Clients must get the outputs in their order.
package enum WatchOutput: Sendable {
    case created(token: UInt64, outcome: Result<WatchID, StoreError>, revision: Int64)
    case refused(stream: UInt64, reason: String, revision: Int64)
    case delivery(WatchDelivery)
    /// The watch's caller has lost the right to it.
    case ended(EndedWatch, revision: Int64)
    /// A periodic progress notice for a watch that had no events.
    case quiet(WatchID, revision: Int64)
    case progress(stream: UInt64, revision: Int64)
}
