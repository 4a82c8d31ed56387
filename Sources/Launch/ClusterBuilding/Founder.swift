import ChildProcess
import CloudModel
import ClusterPlanning
import Foundation
import GatewayClient
import LaunchModel
import MachineBoot

/// The first machine of a cluster, as its creator reaches it. Each command may be repeated, also beside an orphan of itself.
package struct Founder: Sendable {
    /// A login that has worked.
    package struct Visit: Sendable {
        package var session: String
        /// An unused link. Its twin has opened the session.
        package var link: String
        /// The certificates of the cluster's authority, as PEM.
        package var authority: String
    }

    static let publicPorts = [22, 443]
    private static let ownHostKey = "/etc/ssh/megam_host_key"
    private static let gatewaySettings = "/etc/default/megam-gateway"
    /// A login that root has saved would lead megam to a gateway.
    private static let megam = "XDG_CONFIG_HOME=/nonexistent megam clusters inside"

    private let entry: ClusterEntry
    private let shell: SecureShell

    package init(_ entry: ClusterEntry, shell: SecureShell) {
        self.entry = entry
        self.shell = shell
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
        guard let line = SecureShell.publicKey(in: try await run("make a host key", script)) else {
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
        try await run("replace its host key", script)
    }

    func upload(_ file: PackageSource.File) async throws(BuildProblem) {
        let folder = MachineBoot.standardFolder
        let target = "\(folder)/\(file.name)".quotedForShell
        let matches = { (path: String) in "[ \"$(sha256sum <\(path))\" = '\(file.sha256)  -' ]" }
        let probe = "if [ -f \(target) ] && \(matches(target)); then echo present; fi"
        guard try await run("look for \(file.name)", probe).isEmpty else { return }
        let script = """
            umask 022
            mkdir -p \(folder)
            cat >\(folder)/.draft
            \(matches("\(folder)/.draft")) || { echo the file has changed on its way >&2; exit 1; }
            mv \(folder)/.draft \(target)
            """
        try await run("store \(file.name)", script, input: file.read(), seconds: 3_600)
    }

    /// Installs the packages, founds the store, and starts the engine, the gateway and the analytics.
    func found(_ record: ClusterRecord, _ handover: Handover) async throws(BuildProblem) {
        let settings = """
            grep -q ^MEGAM_GATEWAY_CLUSTER_CERTIFICATE= \(Self.gatewaySettings) || printf '%s\\n' '' \\
                'MEGAM_GATEWAY_LISTEN=\(entry.host.contains(":") ? "[::]" : "0.0.0.0"):443' \\
                \("MEGAM_GATEWAY_PUBLIC_URL=\(entry.url)".quotedForShell) \\
                \("MEGAM_GATEWAY_CLUSTER_CERTIFICATE=\(entry.host)".quotedForShell) >>\(Self.gatewaySettings)
            """
        var template = handover.founder.template
        template.services = [.engine, .gateway, .analytics]
        let script: String
        do {
            script = try MachineBoot.foundingScript(
                name: entry.machine, pool: handover.founder.pool, zone: handover.founder.zone, template: template,
                voters: record.order.voterCount, beforeServices: settings)
        } catch { throw BuildProblem(.creator, detail: "\(error)") }
        try await run("install and start the packages", "sh -s 2>&1", input: Array(script.utf8), seconds: 1_800)
    }

    /// The report's problem says if the machine cannot use the cloud. It has then stored nothing.
    func takeOver(_ handover: Handover) async throws(BuildProblem) -> GrowthReport {
        try read(await run("take the cluster over", "\(Self.megam) take-over", input: handover.json))
    }

    func report() async throws(BuildProblem) -> GrowthReport {
        try read(await run("report on the cluster", "\(Self.megam) report"))
    }

    func standDown() async throws(BuildProblem) {
        try await run("stop the pools", "\(Self.megam) stand-down", seconds: 40)
    }

    private func read(_ text: String) throws(BuildProblem) -> GrowthReport {
        do { return try GrowthReport(json: Array(text.utf8)) } catch {
            throw BuildProblem(.packages, detail: "their megam answers in another form: \(error)")
        }
    }

    /// Gets two links and the authority by SSH, and logs in by the first link over HTTPS.
    package func visit() async throws(BuildProblem) -> Visit {
        struct Session: Decodable { var token: String }
        let script = """
            set -a
            . \(Self.gatewaySettings)
            cd /
            [ -e "$MEGAM_GATEWAY_DATABASE" ] || [ "${MEGAM_GATEWAY_DATABASE#/}" = "$MEGAM_GATEWAY_DATABASE" ] ||
                { echo the gateway has not started >&2; exit 255; }
            for _ in 1 2; do runuser -u megam-gateway -- megam-gateway login-link; done
            cat /var/lib/gulpd/credentials/ca.crt
            """
        let parts = try await run("make a login link", script).split(separator: "\n", maxSplits: 2).map(String.init)
        let start = "\(entry.url)/#/login?token="
        let isLink = { (text: String) in text.hasPrefix(start) && text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f } }
        guard parts.count == 3, parts.prefix(2).allSatisfy(isLink), let address = GatewayAddress(entry.url) else {
            throw BuildProblem(.creator, detail: "the gateway is not at \(entry.url) any more; use megam login URL")
        }
        let authorities = try shell.write(parts[2], as: "ca.crt")
        let gateway = GatewayClient(address, token: nil, authorities: authorities, timeout: .seconds(10))
        do {
            let proof = ["token": String(parts[0].dropFirst(start.count))]
            let session: Session = try await gateway.send(.post, ["session"], body: proof)
            return Visit(session: session.token, link: parts[1], authority: parts[2])
        } catch { throw BuildProblem(.gateway, detail: "\(error)") }
    }

    /// Returns the standard output of a script.
    ///
    /// - Parameter task: completes "has failed to".
    @discardableResult
    private func run(_ task: String, _ script: String, input: [UInt8] = [], seconds: Int = 120)
        async throws(BuildProblem) -> String
    {
        // The lock makes a command wait for the one that a killed creator has left running.
        let command = "flock --close /run/megam-clusters.lock sh -ec \(script.quotedForShell)"
        var process = ChildProcess("ssh", try shell.arguments(for: entry) + [command], environment: shell.environment)
        process.input = input
        process.timeout = .seconds(seconds)
        let outcome = await process.run()
        let output = String(decoding: outcome.output, as: UTF8.self)
        let errors = String(decoding: outcome.errors, as: UTF8.self)
        let lastError = errors.split(whereSeparator: \.isNewline).last.map(String.init) ?? "ssh \(outcome.ending)"
        switch outcome.ending {
        case .exited(0): return output
        case .notStarted: throw BuildProblem(.creator, detail: "ssh \(outcome.ending); install OpenSSH's client")
        // megam exits with 5 while the store elects a leader.
        case .exited(5) where script.hasPrefix(Self.megam), .exited(255), .timedOut, .cancelled, .signalled:
            throw BuildProblem(.unreachable, machine: entry.machine, detail: lastError)
        default: throw BuildProblem(.command, machine: entry.machine, detail: task).showing(output + "\n" + errors)
        }
    }
}
