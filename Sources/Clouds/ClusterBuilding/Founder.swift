import CloudModel
import ClusterPlanning
import Foundation
import LaunchModel
import MachineBoot
import Offsite

/// The first machine of a cluster, as its creator reaches it. Each command may be repeated, also beside an orphan of itself.
package struct Founder: Sendable {
    private static let ownHostKey = "/etc/ssh/megam_host_key"
    static let gatewaySettings = "/etc/default/megam-gateway"

    private let entry: ClusterEntry
    private let shell: SecureShell
    let remote: RemoteShell

    package init(_ entry: ClusterEntry, shell: SecureShell) {
        self.entry = entry
        self.shell = shell
        remote = RemoteShell(ShellTarget(entry), shell)
    }

    /// Returns the user data, whose only secret is the first host key.
    static func userData(name: String, client: ShellKeys.Pair, host: ShellKeys.Pair) -> String {
        """
        #cloud-config
        hostname: \(name.quotedForYAML)
        locale: false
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
        let script = """
            for _ in $(seq 100); do [ -e /var/lib/cloud/instance/boot-finished ] || sleep 0.5; done
            [ -e /var/lib/cloud/instance/boot-finished ] || { echo cloud-init has not finished >&2; exit 255; }
            [ -s \(Self.ownHostKey).pub ] || { rm -f \(Self.ownHostKey); ssh-keygen -q -t ed25519 -N '' -f \(Self.ownHostKey); }
            cat \(Self.ownHostKey).pub
            """
        guard let line = SecureShell.publicKey(in: try await remote.run("make a host key", script)) else {
            throw BuildProblem(.command, machine: entry.machine, detail: "print its host key")
        }
        return line
    }

    func switchHostKey() async throws(BuildProblem) {
        let script = """
            cd /etc/ssh
            for ending in .pub ''; do
                cp -p \(Self.ownHostKey)$ending megam_draft
                mv megam_draft ssh_host_ed25519_key$ending
            done
            sync ssh_host_ed25519_key .
            systemctl try-reload-or-restart ssh.service
            """
        try await remote.run("replace its host key", script)
    }

    /// Returns the commands that put a backup's store and bundles in place. `ClusterBackup` has the names of its files.
    private func restoring(_ backup: ClusterRecord.Restoration) -> String {
        let address = entry.servers?.first.map { " --address " + $0.address.quotedForShell } ?? ""
        let variables = [
            "RESTIC_REPOSITORY": "\(backup.bucket.to)/\(BackupLabel.repository)", "RESTIC_PASSWORD": backup.recoveryKey,
            "AWS_ACCESS_KEY_ID": backup.bucket.accessKey, "AWS_SECRET_ACCESS_KEY": backup.bucket.secretKey,
            "AWS_DEFAULT_REGION": backup.bucket.region ?? "",
        ].map { "\($0)=\($1.quotedForShell)" }.sorted().joined(separator: " ")
        let name = entry.machine.quotedForShell
        return """
            data=/var/lib/gulpd fetched=/var/lib/gulpd-restore
            if [ ! -e $data/member ]; then
                rm -rf $fetched $data/unfinished-restore
                mkdir -m 700 $fetched
                restic='megam clusters restic --'
                # The packages may be those of 0.4, whose megam has no relay.
                \(variables) $restic version >/dev/null 2>&1 || restic=restic
                said=$(\(variables) $restic --cache-dir $fetched/cache --no-lock --quiet restore \(backup.snapshot.quotedForShell) --verify --target $fetched 2>&1) ||
                    fail "cannot fetch the backup: $said"
                peer=$(gulp-join --found --name \(name)\(address) --print | sed -n 's/^GULPD_INITIAL_ADVERTISE_PEER_URLS=//p')
                said=$(gulpctl snapshot restore $fetched/data/store.db --sealing-key $fetched/data/sealing-key.json --data-dir $data \\
                    --name \(name) --initial-advertise-peer-urls "$peer" --initial-cluster \(name)="$peer" --initial-cluster-token \(name) \\
                    --bump-revision 1000000000 --mark-compacted 2>&1) || fail "cannot restore the store: $said"
            fi
            if [ -e $fetched/data/files ]; then
                mkdir -p -m 711 $data/agent
                mv -T $fetched/data/files $data/agent/files
                sync -f $data
            fi
            rm -rf $fetched
            """
    }

    /// No engine may see the lost cluster's machines, and they must not get in again.
    private func reviving(voters: Int) -> String {
        """
        said=$(\(RemoteShell.megam) revive --machine \(entry.machine.quotedForShell) 2>&1 && gulpctl member voters \(voters) 2>&1) ||
            fail "cannot remove the lost machines from the store: $said"
        """
    }

    /// Returns the commands that set up the first gateway.
    private func gatewaySettings(behindDoors: Bool) -> String {
        let alone = [
            "LISTEN=\(entry.host.contains(":") ? "[::]" : "0.0.0.0"):443", "CLUSTER_CERTIFICATE=\(entry.host)",
        ]
        let lines =
            (["PUBLIC_URL=\(entry.url)"]
            + (behindDoors ? ["BEHIND_DOORS=true", "SHARE_DATABASE=start"] : alone))
            .map { "MEGAM_GATEWAY_\($0)".quotedForShell }
        return """
            grep -q ^MEGAM_GATEWAY_PUBLIC_URL= \(Self.gatewaySettings) ||
                printf '%s\\n' '' \(lines.joined(separator: " ")) >>\(Self.gatewaySettings)
            """
    }

    /// Does for a person's own server what ``found(_:_:onlyFetches:)`` does for a cloud's machine.
    func found(_ record: ClusterRecord, on server: Server) async throws(BuildProblem) {
        let handover = String(decoding: ServerHandover(record, advertising: server).json, as: UTF8.self)
        let steps = [
            gatewaySettings(behindDoors: true),
            record.restoration == nil ? "" : reviving(voters: record.order.voterCount),
            #"said=$(printf %s \#(handover.quotedForShell) | \#(RemoteShell.megam) advertise 2>&1) || fail "cannot store the settings: $said""#,
        ]
        let script: String
        do {
            script = try ServerBoot(server, in: record).founding(
                voters: record.order.voterCount, restoring: record.restoration.map(restoring),
                beforeServices: steps.joined(separator: "\n"))
        } catch { throw BuildProblem(.creator, detail: "\(error)") }
        try await remote.boot(script)
    }

    /// Installs the packages, founds or restores the store, and starts the engine, the gateway and the analytics.
    ///
    /// - Parameter onlyFetches: it ends when the backup is in place, before gulpd starts.
    func found(_ record: ClusterRecord, _ handover: Handover, onlyFetches: Bool = false) async throws(BuildProblem) {
        let settings = gatewaySettings(behindDoors: record.plan?.hasDoors == true)
        var template = handover.founder.template
        template.services = [.engine, .gateway, .analytics]
        let script: String
        do {
            script = try MachineBoot.foundingScript(
                name: entry.machine, pool: handover.founder.pool, zone: handover.founder.zone, template: template,
                voters: record.order.voterCount, cloud: record.cloud.kind,
                restoring: record.restoration.map { restoring($0) + (onlyFetches ? "\nexit 0" : "") },
                beforeServices: settings
                    + (record.restoration == nil ? "" : "\n" + reviving(voters: record.order.voterCount)))
        } catch { throw BuildProblem(.creator, detail: "\(error)") }
        try await remote.boot(script)
    }
}
