import Certificates
import Foundation
import GulpdFlags
import Snapshots
import Trust

/// The part of `snapshot restore` that concerns secure clusters.
struct SecureRestore {
    static let flags: [CommandFlag] = [
        CommandFlag.string("sealing-key", "", "the file of `sealing-key export`, for a secure cluster's snapshot").path,
        .bool("as-open", "make an open cluster of a secure one's snapshot; the sealed values are lost"),
    ]

    private let path: String
    private let settings: MemberConfiguration
    private let keyFile: SealingKeyFile?
    private let opensCluster: Bool

    init(_ invocation: Invocation, path: String, settings: MemberConfiguration) throws {
        self.path = path
        self.settings = settings
        opensCluster = invocation.flags.bool("as-open")
        let keyPath = try invocation.path("sealing-key")
        guard keyPath == nil || !opensCluster else {
            throw CommandFailure("--sealing-key and --as-open exclude each other; give one", .badArguments)
        }
        do { keyFile = try keyPath.map { try SealingKeyFile(path: $0) } } catch {
            throw CommandFailure("--sealing-key: \(error)", .badArguments)
        }
    }

    /// Returns nil if the restored cluster is open.
    func trust(for snapshot: SnapshotTrust) throws -> RestoredTrust? {
        let directory = TrustDirectory(dataDirectory: settings.dataDirectory)
        if snapshot.isSecure, !opensCluster {
            return try RestoredTrust(of: snapshot, at: path, name: settings.name, in: directory, keyFile: keyFile)
        }
        guard keyFile == nil else {
            throw SnapshotError(
                "\(path) is of an open cluster, and makes an open one; leave --sealing-key out to accept that")
        }
        guard !directory.isAdmitted else {
            throw SnapshotError(
                "this restore makes an open cluster, but \(directory.path) belongs to a secure one; to accept that, move "
                    + "that folder away. `gulpctl secure` makes the cluster secure again")
        }
        return nil
    }

    /// The lines that tell the user who gets into the restored cluster.
    func remarks(on snapshot: SnapshotTrust, _ trust: RestoredTrust?) -> [String] {
        guard snapshot.isSecure else { return [] }
        guard let trust else {
            return [
                "WARNING: the restored cluster is open, and its sealed values cannot be read. Before you launch anything, "
                    + "delete the prefixes \(TrustKeys.prefix), /megam/ and /camp/"
            ]
        }
        var lines: [String] = []
        if !trust.laterRevocations.isEmpty {
            let names = trust.laterRevocations.map { "\($0.role?.rawValue ?? "user") \($0.name)" }
            lines.append(
                "The snapshot would readmit these, which were revoked after it. They stay revoked: "
                    + names.joined(separator: ", "))
        }
        if let replaced = trust.replaced {
            lines.append("This member has a new key, so the former machine \(replaced.name) is revoked")
        }
        let limit =
            trust.isSurvivor
            ? "this machine last heard from the cluster"
            : "the export of the key (\(keyFile?.exported.ISO8601Format() ?? ""))"
        let names = trust.admitted.map { "\($0.role.rawValue) \($0.name)" }
        lines.append(
            "\(trust.isSurvivor ? "Revocations" : "WARNING: revocations") after the snapshot and after \(limit) cannot be "
                + "known here; repeat them by `megam nodes forget` and `gulpctl credentials revoke`. The snapshot admits: "
                + (names.isEmpty ? "no other machine" : names.joined(separator: ", ")))
        if snapshot.state?.stage != .secure {
            lines.append("WARNING: the cluster was still becoming secure; run `gulpctl secure` when the members are up")
        }
        return lines
    }
}
