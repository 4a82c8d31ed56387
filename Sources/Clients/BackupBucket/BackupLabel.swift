import Certificates
import CloudModel
import LaunchRecords

/// Describes one backup of a cluster. It is written last, so a backup with a label is complete.
package struct BackupLabel: Record {
    /// The name of a label in the bucket. The numbers give the backups their order, so no clock matters.
    package struct Name: Hashable, Sendable, Comparable, CustomStringConvertible {
        /// The newest `period` backups are all kept. An older one is kept only if its number is a multiple of `period`, and
        /// only for `keptPeriods` periods.
        package static let period = 24
        private static let keptPeriods = 30

        package var number: Int
        /// The id of restic's snapshot.
        package var snapshot: String

        package init(number: Int, snapshot: String) {
            self.number = number
            self.snapshot = snapshot
        }

        package init?(_ text: String) {
            let parts = text.split(separator: "-")
            guard parts.count == 2, let number = UInt32(parts[0]), parts[1].allSatisfy({ $0.isASCII && $0.isHexDigit })
            else { return nil }
            self.init(number: Int(number), snapshot: String(parts[1]))
            guard description == text else { return nil }
        }

        package var description: String { "\(number)-\(snapshot)" }
        package static func < (a: Self, b: Self) -> Bool { (a.number, a.snapshot) < (b.number, b.snapshot) }

        package func isKept(beside newest: Int) -> Bool {
            let age = newest - number
            return age < Self.period || (number.isMultiple(of: Self.period) && age < Self.period * Self.keptPeriods)
        }
    }

    /// The folder of the cluster's own repository.
    package static let repository = "cluster"
    fileprivate static let folder = "backups"

    /// By the clock of the voter that made it; only for people.
    package var time: Timestamp
    package var release: String
    /// The certificates of the cluster's authority, as PEM.
    package var authority: String
    /// These describe the cluster in its cloud, if it has one.
    package var owner: CloudOwner?
    package var cloud: Cloud?
    package var voters: Pool?
    /// The addresses of its web UI.
    package var addresses: [String] = []
    package var hasAccounts = true

    package init(time: Timestamp, release: String, authority: String) {
        self.time = time
        self.release = release
        self.authority = authority
    }
}

extension Bucket {
    /// Lists the backups, the oldest first.
    package func backups() async throws -> [BackupLabel.Name] {
        try await list(BackupLabel.folder).compactMap { BackupLabel.Name($0.name) }.sorted()
    }

    /// Lists and reads the backups, and writes and deletes a file. Returns the newest backup, if there is one.
    ///
    /// - Throws: if one of these fails, or the newest backup is another cluster's.
    @discardableResult
    package func test(key: SecretKey) async throws -> BackupLabel.Name? {
        let newest = try await backups().last
        if let newest { _ = try await label(newest, key: key) }
        try await write([0], as: "probe")
        try await delete("probe")
        return newest
    }

    /// Throws if the key does not open it. The name is sealed with it, so an old label cannot pose as a new one.
    package func label(_ name: BackupLabel.Name, key: SecretKey) async throws -> BackupLabel {
        let sealed = try await read("\(BackupLabel.folder)/\(name)") ?? []
        guard let json = key.derived(for: BackupLabel.folder).open(sealed, context: Array(name.description.utf8)) else {
            throw OffsiteError(
                "the recovery key does not open backup \(name.number); check the key, and that the prefix is this cluster's"
            )
        }
        return try BackupLabel(json: json)
    }

    package func write(_ label: BackupLabel, as name: BackupLabel.Name, key: SecretKey) async throws {
        let sealed = key.derived(for: BackupLabel.folder).seal(label.json, context: Array(name.description.utf8))
        try await write(sealed, as: "\(BackupLabel.folder)/\(name)")
    }

    package func delete(label name: BackupLabel.Name) async throws { try await delete("\(BackupLabel.folder)/\(name)") }
}
