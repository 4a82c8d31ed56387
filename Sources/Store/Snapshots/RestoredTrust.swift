import Certificates
import Foundation
import Trust

/// The place of a restored member in its secure cluster: the keyring, and who stays revoked.
///
/// The initialiser decides and writes nothing. ``install(hosts:)`` writes `DATA/trust`.
package struct RestoredTrust {
    package let stage: Stage
    /// The revocations that came after the snapshot. The restored member writes them into the store again.
    package let laterRevocations: [Revocation]
    /// The machines that the snapshot admits, without those that stay revoked.
    package let admitted: [Machine]
    /// The snapshot's machine of this member's name, if the member has a new key. It is revoked, which frees the name.
    package let replaced: Machine?
    /// Whether the data directory has kept this machine's key, and with it its list of revocations.
    package let isSurvivor: Bool

    private let directory: TrustDirectory
    private let name: String
    private let keyring: Keyring
    private let revocations: [Revocation]

    /// - Parameters:
    ///   - path: the snapshot's, for messages.
    ///   - keyFile: nil if none was given.
    package init(
        of snapshot: SnapshotTrust, at path: String, name: String, in directory: TrustDirectory,
        keyFile: SealingKeyFile?
    )
        throws
    {
        guard let state = snapshot.state, let sealed = snapshot.keyring else {
            throw SnapshotError(
                "\(path) is of a secure cluster, but its records under \(TrustKeys.prefix) are damaged; use another snapshot"
            )
        }
        let survivor = try MachineTrust.open(directory)
        if let survivor { try Self.check(survivor, isVoter: name) }
        let ownKeys = survivor?.keyring?.sealingKeys ?? []
        let keys = ownKeys + (keyFile?.sealingKeys ?? [])
        let opened = keys.lazy.compactMap(sealed.open(with:)).first ?? survivor.flatMap { sealed.open(asVoter: $0.key) }
        guard let opened else {
            throw Self.missingKey(sealed.keyID, of: path, hasFile: keyFile != nil, survivor: survivor)
        }
        // A keyring keeps its first sealing key for ever, so that key identifies the cluster.
        guard survivor == nil || ownKeys.first == opened.sealingKeys.first else {
            throw SnapshotError(
                "\(directory.path) belongs to another cluster than \(path); name another --data-dir, or move that folder away"
            )
        }
        let ownFile = keyFile.flatMap { $0.sealingKeys.first == opened.sealingKeys.first ? $0 : nil }
        guard ownFile != nil || keyFile == nil else {
            throw SnapshotError("--sealing-key has the keys of another cluster than \(path); leave it out")
        }
        var keyring = survivor?.keyring.flatMap { $0.version > opened.version ? $0 : nil } ?? opened
        // Keep the key file's sealing keys too. The gateway's database may be newer than the snapshot, and hold values that
        // were sealed with a later key.
        keyring.remember(ownFile?.sealingKeys ?? [])

        let stored = snapshot.revocations
        var known = Set(stored.map(\.id))
        let atHand = Array((survivor?.revocations ?? [:]).values) + (ownFile?.revocations ?? [])
        let later = atHand.filter { known.insert($0.id).inserted }.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
        if let survivor, known.contains(survivor.machine.id) {
            throw SnapshotError(
                "the machine of \(directory.path) was revoked; move that folder away, and give --sealing-key")
        }
        let machines = snapshot.machines.map(\.machine).filter { !known.contains($0.id) }
        let replaced = machines.first { $0.name == name && $0.id != survivor?.machine.id }
        guard replaced?.role != .worker else {
            throw SnapshotError("--name: \(name) is a worker of that cluster; choose another name")
        }
        self.directory = directory
        self.name = name
        self.keyring = keyring
        self.replaced = replaced
        stage = max(state.stage, survivor?.stage ?? state.stage)
        laterRevocations = later
        admitted = machines.filter { $0 != replaced }
        isSurvivor = survivor != nil
        revocations = stored + later
    }

    /// Writes the machine's key, certificate, keyring and revocations.
    package func install(hosts: [String], at now: Date = Date()) throws {
        let earlier = try MachineTrust.open(directory)?.membership.certificate.hosts ?? []
        let trust = try MachineTrust.found(
            in: directory, name: name, hosts: Set(hosts + earlier).sorted(), keyring: keyring, founding: nil,
            stage: stage, at: now)
        let former = replaced.flatMap { $0.id == trust.machine.id ? nil : $0 }
        try trust.add(revocations + (former.map { [Revocation(id: $0.id, name: name, role: .voter, time: now)] } ?? []))
    }

    private static func check(_ survivor: MachineTrust, isVoter name: String) throws {
        let path = survivor.directory.path
        guard survivor.machine.role == .voter else {
            throw SnapshotError(
                "\(path) belongs to a worker, which never holds the store's data; name another --data-dir")
        }
        guard survivor.machine.name == name else {
            throw SnapshotError(
                "--name is \(name), but \(path) belongs to the machine \(survivor.machine.name); keep that name")
        }
    }

    private static func missingKey(_ id: String, of path: String, hasFile: Bool, survivor: MachineTrust?)
        -> SnapshotError
    {
        let finding =
            hasFile
            ? "--sealing-key does not have it: that file is of another cluster, or was exported before a rotation"
            : survivor.map { "\($0.directory.path) does not have it" } ?? "it was not given"
        return SnapshotError(
            "\(path) is sealed with the key \(id), and \(finding). Give --sealing-key with the file of `gulpctl sealing-key "
                + "export`, or restore in the data directory of one of that cluster's voters. Nothing was changed")
    }
}
