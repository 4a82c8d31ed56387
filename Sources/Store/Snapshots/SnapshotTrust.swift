import StateMachine
import Trust

/// The records of a secure cluster's authority, as they are at a snapshot's revision.
package struct SnapshotTrust: Equatable, Sendable {
    private static let prefix = Array(TrustKeys.prefix.utf8)

    private var values: [String: [UInt8]] = [:]

    /// Whether the snapshot is of a secure cluster, or of one that was becoming secure.
    package var isSecure: Bool { values[TrustKeys.state] != nil || values[TrustKeys.keyring] != nil }

    /// Nil if the record is missing or damaged.
    package var state: TrustState? { record(TrustKeys.state) }
    package var keyring: SealedKeyring? { record(TrustKeys.keyring) }
    package var machines: [MachineRecord] { records(below: TrustKeys.machines) }
    package var revocations: [Revocation] { records(below: TrustKeys.revoked) }

    /// The warning that nobody may have this snapshot's key; nil if it was exported, or if the cluster is open.
    package var reminder: String? { state.flatMap { KeyExport.reminder(for: $0, last: record(KeyExport.key)) } }

    /// Applies the snapshot's next event.
    mutating func apply(_ record: KeyValueRecord, tombstone: Bool) {
        guard record.key.starts(with: Self.prefix) else { return }
        values[String(decoding: record.key, as: UTF8.self)] = tombstone ? nil : record.value
    }

    private func record<Record: Decodable>(_ key: String) -> Record? {
        values[key].flatMap { try? TrustJSON.value(Record.self, from: $0) }
    }

    private func records<Record: Decodable>(below prefix: String) -> [Record] {
        values.keys.filter { $0.hasPrefix(prefix) }.sorted().compactMap { record($0) }
    }
}
