import EtcdAPI
import Foundation
import Replica

/// `Lock` and `Campaign`: puts a key into the queue under the caller's lease, and answers when all older keys are gone.
/// It watches only the key right before its own, so that each deletion wakes one caller.
struct QueueProcedure: Procedure {
    enum Purpose: Sendable { case lock, campaign }
    private enum Phase { case granting, entering, proclaiming, looking, waiting }

    private let purpose: Purpose
    private let name: [UInt8]
    private let value: [UInt8]
    private let queue: WaitingQueue
    private let grant: LeaseGrantCommand?
    let lease: Int64

    private var phase = Phase.granting
    private var hasOwnLease = false
    private var isFirst = false
    /// The revision at which the caller's key was created; 0 until it is known.
    private var revision: Int64 = 0
    /// The revision of the transaction that entered the queue. A campaign's answer has it in its header.
    private var entryRevision: Int64 = 0

    /// The TTL of the lease that is granted to a caller without one. etcd's sessions use the same.
    static let sessionTTL: Int64 = 60

    /// - Parameters:
    ///   - lease: the caller's lease; 0 if the procedure is to grant one.
    ///   - newLease: a random id for the granted lease.
    init(_ purpose: Purpose, name: [UInt8], value: [UInt8] = [], lease: Int64, newLease: Int64) {
        self.purpose = purpose
        self.name = name
        self.value = value
        self.lease = lease == 0 ? newLease : lease
        queue = WaitingQueue(name: name)
        grant = lease == 0 ? LeaseGrantCommand(id: newLease, ttl: Self.sessionTTL) : nil
    }

    private var key: [UInt8] { queue.key(of: lease) }

    func begin() -> [ProcedureStep] { grant.map { [.propose(.leaseGrant($0))] } ?? [.propose(entry)] }

    /// Enters the queue. A lease has only one place in it, so a repeated request finds the existing key.
    private var entry: StoreCommand {
        let put = PutCommand(key: key, value: value, lease: lease)
        return .transaction(
            TransactionCommand(
                compares: [Compare(key: key, .createRevision(0))], success: [.put(put), .range(queue.first)],
                failure: [.range(RangeQuery(key: key)), .range(queue.first)]))
    }

    var standingRequest: AccessRequest? { .command(entry) }

    private mutating func look() -> [ProcedureStep] {
        phase = .looking
        let own = RangeQuery(key: key)
        return [.read(TransactionCommand(success: [.range(own), .range(queue.last(before: revision))]))]
    }

    mutating func received(_ result: CommandResult) -> [ProcedureStep] {
        switch (phase, result) {
        case (.granting, .leaseGrant):
            hasOwnLease = true
            phase = .entering
            return [.propose(entry)]
        case (.granting, .transaction(let result)), (.entering, .transaction(let result)):
            return entered(result)
        case (.proclaiming, .transaction(let result)):
            guard result.succeeded else { return [.fail("election: not leader")] }
            return isFirst ? [success(at: result.revision)] : look()
        case (.looking, .transaction(let result)):
            return looked(result)
        default: return [.fail("another question was answered")]
        }
    }

    private mutating func entered(_ result: TransactionResult) -> [ProcedureStep] {
        entryRevision = result.revision
        let own = result.succeeded ? nil : result.record(at: 0)
        revision = own?.createRevision ?? result.revision
        isFirst = result.record(at: 1).map { $0.createRevision == revision } ?? true
        if purpose == .campaign, let own, Array(own.value) != value {
            // A candidate that asks again with another value proclaims that.
            phase = .proclaiming
            let put = PutCommand(key: key, value: value, lease: lease)
            return [.propose(WaitingQueue.change(key, createdAt: revision, .put(put)))]
        }
        return isFirst ? [success(at: result.revision)] : look()
    }

    private mutating func looked(_ result: TransactionResult) -> [ProcedureStep] {
        guard result.record(at: 0)?.createRevision == revision else {
            // The lease ended, or somebody took the key away.
            return [.fail(purpose == .lock ? "mutex: session is expired" : "election: session is expired")]
        }
        guard let predecessor = result.record(at: 1) else { return [success(at: result.revision)] }
        phase = .waiting
        return [
            .watch(
                WatchRequest(key: Array(predecessor.key), startRevision: result.revision + 1, noPut: true))
        ]
    }

    private func success(at revision: Int64) -> ProcedureStep {
        switch purpose {
        case .lock: return .respond(.lock(key: key), revision: revision)
        case .campaign:
            let leader = V3electionpb_LeaderKey.with {
                $0.name = Data(name)
                $0.key = Data(key)
                $0.rev = self.revision
                $0.lease = lease
            }
            return .respond(.campaign(leader), revision: entryRevision)
        }
    }

    mutating func observed(_ events: [Mvccpb_Event], revision: Int64) -> [ProcedureStep] { look() }

    var withdrawal: StoreCommand? {
        if hasOwnLease { return .leaseRevoke(LeaseRevokeCommand(id: lease)) }
        guard revision > 0 else { return nil }
        return WaitingQueue.change(key, createdAt: revision, .deleteRange(DeleteRangeCommand(key: key)))
    }
}
