import BackupBucket
import CloudModel
import ClusterPlanning
import Foundation
import LaunchModel
import MachineBoot

/// The first machine of a cluster, as its creator reaches it. Each command may be repeated, also beside an orphan of itself.
package struct Founder: Sendable {
    private let entry: ClusterEntry
    private let shell: SecureShell
    let remote: RemoteShell

    package init(_ entry: ClusterEntry, shell: SecureShell) {
        self.entry = entry
        self.shell = shell
        remote = RemoteShell(ShellTarget(entry), shell)
    }

    /// Returns the user data, whose only secret is the first host key.
    ///
    /// The schema of Debian 12's cloud-init wants a string for `locale`. The string "false" skips that module too.
    static func userData(name: String, client: ShellKeys.Pair, host: ShellKeys.Pair) -> String {
        """
        #cloud-config
        hostname: \(name.quotedForYAML)
        locale: "false"
        ssh_pwauth: false
        disable_root: false
        users: [{name: root, ssh_authorized_keys: [\(client.line.quotedForYAML)]}]
        ssh_keys:
          ed25519_private: \(host.secret.quotedForYAML)
          ed25519_public: \(host.line.quotedForYAML)

        """
    }

    /// Waits for cloud-init, and returns the public half of a host key that the machine has made.
    ///
    /// The first key is not safe for secrets, because the machine's programs and the cloud's users can read user data.
    func makeHostKey() async throws(BuildProblem) -> String {
        let script = ShellFile.hostKey.text(with: ["task": "make"])
        guard let line = SecureShell.publicKey(in: try await remote.run("make a host key", script)) else {
            throw BuildProblem(.command, machine: entry.machine, detail: "print its host key")
        }
        return line
    }

    func switchHostKey() async throws(BuildProblem) {
        try await remote.run("replace its host key", ShellFile.hostKey.text(with: ["task": "switch"]))
    }

    private func founding(_ record: ClusterRecord, behindDoors: Bool) -> Founding {
        var founding = Founding(voters: record.order.voterCount)
        founding.backup = record.restoration.map {
            Founding.Backup(
                repository: "\($0.bucket.to)/\(BackupLabel.repository)", snapshot: $0.snapshot,
                recoveryKey: $0.recoveryKey, accessKey: $0.bucket.accessKey, secretKey: $0.bucket.secretKey,
                region: $0.bucket.region)
        }
        let alone = [
            "LISTEN=\(entry.host.contains(":") ? "[::]" : "0.0.0.0"):443", "CLUSTER_CERTIFICATE=\(entry.host)",
        ]
        let settings =
            ["PUBLIC_URL=\(entry.url)"] + (behindDoors ? ["BEHIND_DOORS=true", "SHARE_DATABASE=start"] : alone)
        founding.gatewaySettings = settings.map { "MEGAM_GATEWAY_\($0)" }
        return founding
    }

    /// Does for a person's own server what ``found(_:_:onlyFetches:)`` does for a cloud's machine.
    func found(_ record: ClusterRecord, on server: Server) async throws(BuildProblem) {
        var founding = founding(record, behindDoors: true)
        founding.handover = String(decoding: ServerHandover(record, advertising: server).json, as: UTF8.self)
        let script: String
        do {
            script = try ServerBoot(server, in: record).founding(founding)
        } catch { throw BuildProblem(.creator, detail: "\(error)") }
        try await remote.boot(script)
    }

    /// Installs the packages, founds or restores the store, and starts the engine, the gateway and the analytics.
    ///
    /// - Parameter onlyFetches: it ends when the backup is in place, before gulpd starts.
    func found(_ record: ClusterRecord, _ handover: Handover, onlyFetches: Bool = false) async throws(BuildProblem) {
        var founding = founding(record, behindDoors: record.plan?.hasDoors == true)
        founding.onlyFetches = onlyFetches
        var template = handover.founder.template
        template.services = [.engine, .gateway, .analytics]
        let script: String
        do {
            script = try MachineBoot.foundingScript(
                name: entry.machine, pool: handover.founder.pool, zone: handover.founder.zone, template: template,
                cloud: record.cloud.kind, founding: founding)
        } catch { throw BuildProblem(.creator, detail: "\(error)") }
        try await remote.boot(script)
    }
}
