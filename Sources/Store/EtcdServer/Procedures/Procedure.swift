import EtcdAPI
import GRPC
import Replica

/// A lock or election call, which makes several requests to the store and may wait for a change between them. The
/// procedure chooses each step from the last result, and ``ProcedureRunner`` performs it. A procedure uses no clock,
/// random number or socket.
protocol Procedure: Sendable {
    /// A lease that has to live for as long as the call waits; 0 for none.
    var lease: Int64 { get }
    mutating func begin() -> [ProcedureStep]
    /// Returns the steps that follow the result of a proposal or a read.
    mutating func received(_ result: CommandResult) -> [ProcedureStep]
    /// Returns the steps that follow the watch's events. `events` is empty if the watch has ended.
    /// - Parameter revision: the store's revision when the events were delivered.
    mutating func observed(_ events: [Mvccpb_Event], revision: Int64) -> [ProcedureStep]
    /// The command that undoes the work of a call that ends early; nil if there is nothing to undo.
    var withdrawal: StoreCommand? { get }
    /// The request that the caller must be allowed for as long as the call runs.
    var standingRequest: AccessRequest? { get }
}

extension Procedure {
    var lease: Int64 { 0 }
    mutating func observed(_ events: [Mvccpb_Event], revision: Int64) -> [ProcedureStep] { [] }
    var withdrawal: StoreCommand? { nil }
}

enum ProcedureStep: Sendable, Equatable {
    case propose(StoreCommand)
    /// A linearizable read of a transaction that writes nothing.
    case read(TransactionCommand)
    /// Starts a watch, which replaces the previous one.
    case watch(WatchRequest)
    /// Sends one message of a stream.
    case send(ProcedureAnswer, revision: Int64)
    /// Sends the answer and ends the call.
    case respond(ProcedureAnswer, revision: Int64)
    case fail(String)
}

/// The content of an answer, without its header.
enum ProcedureAnswer: Sendable, Equatable {
    case nothing
    case lock(key: [UInt8])
    case campaign(V3electionpb_LeaderKey)
    case leader(Mvccpb_KeyValue)
}

/// A procedure of one request.
struct SingleRequest: Procedure {
    private let request: ProcedureStep
    private let conclude: @Sendable (CommandResult) -> ProcedureStep

    init(_ request: ProcedureStep, conclude: @escaping @Sendable (CommandResult) -> ProcedureStep) {
        self.request = request
        self.conclude = conclude
    }

    var standingRequest: AccessRequest? {
        switch request {
        case .propose(let command): .command(command)
        case .read(let transaction): .command(.transaction(transaction))
        default: nil
        }
    }

    func begin() -> [ProcedureStep] { [request] }
    func received(_ result: CommandResult) -> [ProcedureStep] { [conclude(result)] }
}

/// The queue for a lock or an election: the keys `NAME/LEASE-in-hex`, of which the oldest wins. etcd's clients make the
/// same keys, so they share the queue with these services.
struct WaitingQueue: Sendable, Equatable {
    private let prefix: [UInt8]

    init(name: [UInt8]) { prefix = name + [UInt8(ascii: "/")] }

    func key(of lease: Int64) -> [UInt8] { prefix + Array(String(lease, radix: 16).utf8) }

    /// The whole queue, for a watch.
    var range: (key: [UInt8], end: [UInt8]) { (prefix, prefix.dropLast() + [UInt8(ascii: "/") + 1]) }

    /// The query for the oldest key, which holds the lock or leads.
    var first: RangeQuery {
        RangeQuery(key: range.key, rangeEnd: range.end, limit: 1, sortOrder: .ascend, sortTarget: .createRevision)
    }

    /// Returns the query for the key right before the one that was created at `revision`.
    func last(before revision: Int64) -> RangeQuery {
        RangeQuery(
            key: range.key, rangeEnd: range.end, limit: 1, sortOrder: .descend, sortTarget: .createRevision,
            maxCreateRevision: revision - 1)
    }

    /// Does something with a key if it is still the one that was created at `revision`.
    static func change(_ key: [UInt8], createdAt revision: Int64, _ operation: Operation) -> StoreCommand {
        .transaction(
            TransactionCommand(compares: [Compare(key: key, .createRevision(revision))], success: [operation]))
    }
}

extension TransactionResult {
    /// The first record that its operation at `index` read.
    func record(at index: Int) -> Mvccpb_KeyValue? {
        guard index < responses.count, case .range(let range) = responses[index] else { return nil }
        return range.kvs.first.flatMap { try? Mvccpb_KeyValue(serializedBytes: $0) }
    }
}
