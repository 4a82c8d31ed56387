import ClusterPlanning
import EtcdClient
import LaunchModel
import Synchronization
import Waiting

/// Writes one cluster's record to a platform's store. It fails once somebody else has changed the record.
final class ClusterRecordWriter: Sendable {
    private struct RecordChanged: Error {}

    private let client: EtcdClient
    private let key: String
    /// The builder and the machine's steps write at the same time.
    private let turns = KeyedLock<String>()
    private let latest: Mutex<(record: ClusterRecord, revision: Int64)>

    init(_ record: ClusterRecord, at key: String, revision: Int64, by client: EtcdClient) {
        self.client = client
        self.key = key
        latest = Mutex((record: record, revision: revision))
    }

    /// Replaces the record, or deletes that of a destroyed cluster.
    func save(_ record: ClusterRecord) async throws {
        try await turns.withLock([key]) { try await write(record) }
    }

    /// Puts each step into the record while the first machine installs, so that a caller sees why it waits.
    func noteFounderSteps(_ steps: AsyncStream<String>) async {
        for await step in steps {
            // The next save meets the same failure, and reports it.
            try? await turns.withLock([key]) {
                var record = latest.withLock { $0.record }
                guard record.step == .installing else { return }
                record.founderStep = step.printable(limit: 600)
                try await write(record)
            }
        }
    }

    private func write(_ record: ClusterRecord) async throws {
        let answer = try await client.commit(
            Transaction.if(.modRevision(.key(key), .equal, latest.withLock { $0.revision }))
                .then(record.step == .destroyed ? .delete(.key(key)) : .put(key, record.json)))
        guard answer.succeeded else { throw RecordChanged() }
        latest.withLock { $0 = (record: record, revision: answer.header.revision) }
    }
}
