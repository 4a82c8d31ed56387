import AtomicFiles
import ChildProcess
import ClusterPlanning
import Foundation
import HostPort
import MachineBoot

/// OpenSSH's programs, with a private folder for their files. Only a jump host and a person's own servers get the user's settings and agent.
package struct SecureShell: Sendable {
    private static let options = [
        "BatchMode=yes", "IdentitiesOnly=yes", "IdentityAgent=none", "UpdateHostKeys=no",
        "GlobalKnownHostsFile=/dev/null", "ConnectTimeout=10", "ServerAliveInterval=15",
        "ServerAliveCountMax=8", "LogLevel=ERROR",
    ]

    /// ssh runs a ProxyCommand by `$SHELL`. The engine's user has none, and a person's may quote differently.
    package static let commandShell = "/bin/sh"

    let folder: String

    let environment: [String: String]

    let connections: SharedConnections

    /// Gets the steps and the warnings of the scripts as they come, with the machine's name.
    package var onNews: @Sendable (String, ShellMessage) -> Void = { _, _ in }

    package init(folder: String, environment: [String: String], connections: SharedConnections = SharedConnections()) {
        self.folder = folder
        self.connections = connections
        self.environment = environment.merging(["SHELL": Self.commandShell]) { _, own in own }
    }

    package func removeFiles() { try? FileManager.default.removeItem(atPath: folder) }

    /// Writes a file into the folder, and returns its path.
    @discardableResult func write(_ text: String, as name: String) throws(BuildProblem) -> String {
        try? FileManager.default.createDirectory(
            atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        do { try AtomicFile.replace("\(folder)/\(name)", with: Array(text.utf8), isDurable: false) } catch {
            throw BuildProblem(.creator, detail: "\(error)")
        }
        return "\(folder)/\(name)"
    }

    func makePair() async throws(BuildProblem) -> ShellKeys.Pair {
        // ssh-keygen needs the folder, and would ask before it overwrites a file.
        let path = try write("", as: "pair")
        unlink(path)
        defer { for file in [path, path + ".pub"] { unlink(file) } }
        let arguments = ["-q", "-t", "ed25519", "-N", "", "-C", "megam", "-f", path]
        let ending = await ChildProcess("ssh-keygen", arguments, environment: environment).run().ending
        guard ending == .exited(0), let secret = try? String(contentsOfFile: path, encoding: .utf8),
            let line = Self.publicKey(in: (try? String(contentsOfFile: path + ".pub", encoding: .utf8)) ?? "")
        else { throw BuildProblem(.creator, detail: "ssh-keygen \(ending); install OpenSSH's client") }
        return ShellKeys.Pair(secret: secret, line: line)
    }

    /// Returns the type and the key of a line such as ssh-keygen writes, without its comment.
    static func publicKey(in text: String) -> String? {
        let words = text.split(whereSeparator: \.isWhitespace).prefix(2).map(String.init)
        guard words.count == 2, words[0] == "ssh-ed25519", Data(base64Encoded: words[1])?.count == 51 else {
            return nil
        }
        return words.joined(separator: " ")
    }

    /// Writes the key files, and returns the arguments of `ssh` that run a command as root, or a shell for nil.
    package func arguments(for target: ShellTarget, running command: String?) throws(BuildProblem) -> [String] {
        guard target.isServer else { return try arguments(for: target) + (command.map { [$0] } ?? []) }
        // A person at a shell may type sudo's password, but a script must not wait for one.
        let asRoot =
            command == nil
            ? #"[ "$(id -u)" = 0 ] || exec sudo -i; exec "$SHELL" -l"#
            : #"[ "$(id -u)" != 0 ] || exec sh -c "$1"; sudo -n true || exit \#(ShellSession.statusWithoutRoot); exec sudo -n sh -c "$1""#
        let words = [asRoot, "sh"] + (command.map { [$0] } ?? [])
        return try (command == nil ? ["-t"] : ["-T", "-o", "BatchMode=yes"]) + arguments(ofServer: target) + [
            "/bin/sh -c " + words.map(ShellSession.quoted).joined(separator: " ")
        ]
    }

    /// Returns the arguments of `ssh` that begin a ``ShellSession`` on a server's shared connection.
    func arguments(ofSessionOn target: ShellTarget) async throws(BuildProblem) -> [String] {
        let server = try arguments(ofServer: target)
        let sharing = await connections.options(for: server, environment: environment)
        return ["-T", "-o", "BatchMode=yes"] + sharing + server + [ShellSession.command]
    }

    /// Returns the IP address to which SSH connects for a server; nil behind a jump host.
    ///
    /// `ssh -G` prints the settings for a destination, and connects to nothing.
    func dialledAddress(of target: ShellTarget) async throws(BuildProblem) -> String? {
        func lines(_ program: String, _ arguments: [String]) async -> [[String]] {
            let output = await ChildProcess(program, arguments, environment: environment).run().output
            return String(decoding: output, as: UTF8.self).split(separator: "\n").map {
                $0.split(separator: " ").map(String.init)
            }
        }
        let settings = await lines("ssh", ["-G"] + (try arguments(ofServer: target)))
        guard !settings.contains(where: { ["proxyjump", "proxycommand"].contains($0.first) }),
            let host = settings.first(where: { $0.first == "hostname" })?.last
        else { return nil }
        if IPNetwork.isAddress(host) { return host }
        let addresses = await lines("getent", ["ahosts", "--", host]).compactMap(\.first)
        return addresses.first { !$0.contains(":") } ?? addresses.first
    }

    /// The person's configuration has the user, the key, the port and jump hosts. It cannot switch the check of the host key off.
    func arguments(ofServer target: ShellTarget) throws(BuildProblem) -> [String] {
        guard ShellTarget.isJump(target.address), target.jump.map(ShellTarget.isJump) != false else {
            throw BuildProblem(.creator, detail: "\(target.address) is no destination of SSH; write [USER@]HOST[:PORT]")
        }
        let options = [
            "StrictHostKeyChecking=yes", "ConnectTimeout=10", "ServerAliveInterval=15", "ServerAliveCountMax=8",
            "LogLevel=ERROR",
            "ForwardAgent=no", "ClearAllForwardings=yes", "RemoteCommand=none", "PermitLocalCommand=no",
        ]
        return (target.jump.map { ["-J", $0] } ?? []) + options.flatMap { ["-o", $0] } + [
            "--", Self.destination(target.address),
        ]
    }

    /// ssh takes a port only in a URL, and an IPv6 address without a port only outside one.
    private static func destination(_ text: String) -> String {
        text.contains("[") || text.count(where: { $0 == ":" }) == 1 ? "ssh://" + text : text
    }

    private func arguments(for target: ShellTarget) throws(BuildProblem) -> [String] {
        guard ShellTarget.isWord(target.machine, with: "._-") else { throw BuildProblem(.neverStarted) }
        let file = "known_hosts.\(target.machine)"
        if !target.hostKeys.isEmpty { try write(target.hostKeys.map { "machine \($0)\n" }.joined(), as: file) }
        let checks = [
            "HostKeyAlias=machine", "StrictHostKeyChecking=\(target.hostKeys.isEmpty ? "accept-new" : "yes")",
            Self.option("UserKnownHostsFile", path: "\(folder)/\(file)"),
        ]
        var before = Self.arguments(ofJump: target.jump)
        if let relay = target.relay { before = try arguments(ofRelay: relay, for: target) }
        return try login(at: target.address, through: before, checks, for: target)
    }

    /// Returns whether a machine at this public address accepts the cluster's key.
    func reaches(_ address: String, for target: ShellTarget) async throws(BuildProblem) -> Bool {
        await logsIn(with: try arguments(ofRelay: address, for: target) + ["true"])
    }

    /// Returns whether the machine itself answers, with its host key.
    func reaches(_ target: ShellTarget) async -> Bool {
        guard let arguments = try? arguments(for: target, running: "true") else { return false }
        return await logsIn(with: arguments)
    }

    private func logsIn(with arguments: [String]) async -> Bool {
        var process = ChildProcess("ssh", arguments, environment: environment)
        process.timeout = .seconds(30)
        return await process.run().ending == .exited(0)
    }

    /// A relay's host key is not checked, because any present or later voter may hold the address. It carries only the
    /// encrypted connection to the machine, whose key is checked.
    private func arguments(ofRelay address: String, for target: ShellTarget) throws(BuildProblem) -> [String] {
        let checks = ["StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null"]
        return try login(at: address, through: Self.arguments(ofJump: target.jump), checks, for: target)
    }

    private static func arguments(ofJump jump: String?) -> [String]? {
        jump.map { ["-o", "BatchMode=yes", "--", destination($0)] }
    }

    private func login(at address: String, through before: [String]?, _ checks: [String], for target: ShellTarget)
        throws(BuildProblem) -> [String]
    {
        // The address comes from the cloud, and goes into a command line, a URL and a file of settings.
        guard ShellTarget.isWord(address, with: ".:-"), let key = target.clientKey else {
            throw BuildProblem(.neverStarted, machine: target.machine)
        }
        var options =
            Self.options + checks + [Self.option("IdentityFile", path: try write(key.secret, as: "key"))]
        if let before {
            let command = (["-W", "[\(address)]:22"] + before).map(\.quotedForShell).joined(separator: " ")
            options.append("ProxyCommand=ssh " + command.replacing("%", with: "%%"))
        }
        return ["-F", "/dev/null", "-l", "root"] + options.flatMap { ["-o", $0] } + ["--", address]
    }

    private static func option(_ name: String, path: String) -> String {
        "\(name)=\"\(path.replacing("%", with: "%%"))\""
    }
}
