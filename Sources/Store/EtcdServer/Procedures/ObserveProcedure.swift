import EtcdAPI
import Replica

/// `Observe`: tells who leads an election, each value that the leader proclaims, and each leader after it.
struct ObserveProcedure: Procedure {
    private let queue: WaitingQueue
    /// The leader's key, which is watched. It is nil while there is no leader and the whole queue is watched.
    private var leader: [UInt8]?

    init(name: [UInt8]) { queue = WaitingQueue(name: name) }

    var standingRequest: AccessRequest? { .range(queue.first) }

    func begin() -> [ProcedureStep] { [look] }

    private var look: ProcedureStep { .read(TransactionCommand(success: [.range(queue.first)])) }

    mutating func received(_ result: CommandResult) -> [ProcedureStep] {
        guard case .transaction(let result) = result else { return [.fail("another question was answered")] }
        guard let record = result.record(at: 0) else {
            leader = nil
            let range = queue.range
            return [
                .watch(
                    WatchRequest(
                        key: range.key, rangeEnd: range.end, startRevision: result.revision + 1, noDelete: true))
            ]
        }
        return follow(record, after: result.revision)
    }

    private mutating func follow(_ record: Mvccpb_KeyValue, after revision: Int64) -> [ProcedureStep] {
        let key = Array(record.key)
        leader = key
        return [
            .send(.leader(record), revision: revision),
            .watch(WatchRequest(key: key, startRevision: revision + 1)),
        ]
    }

    mutating func observed(_ events: [Mvccpb_Event], revision: Int64) -> [ProcedureStep] {
        guard leader != nil else {
            // The first candidate becomes the leader.
            return events.first.map { follow($0.kv, after: $0.kv.modRevision) } ?? [look]
        }
        var steps: [ProcedureStep] = []
        for event in events {
            guard event.type == .put else { return steps + [look] }
            steps.append(.send(.leader(event.kv), revision: revision))
        }
        return events.isEmpty ? [look] : steps
    }
}
