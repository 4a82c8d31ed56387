import ChildProcess
import CloudModel
import ClusterPlanning
import LaunchModel
import MachineBoot

/// Runs the creator's commands as root on one machine.
package struct RemoteShell: Sendable {
    /// A login that root has saved would lead megam to a gateway.
    static let megam = "XDG_CONFIG_HOME=/nonexistent megam clusters inside"

    /// A login script on a person's own server may print words before this line.
    private static let beginning = "megam-answer"

    private let target: ShellTarget
    private let shell: SecureShell

    package init(_ target: ShellTarget, _ shell: SecureShell) {
        self.target = target
        self.shell = shell
    }

    /// The report's problem says if the machine cannot use the cloud. It has then stored nothing.
    func takeOver(_ handover: Handover) async throws(BuildProblem) -> GrowthReport {
        try read(await run("take the cluster over", "\(Self.megam) take-over", input: handover.json))
    }

    func report() async throws(BuildProblem) -> GrowthReport {
        try read(await run("report on the cluster", "\(Self.megam) report"))
    }

    /// Lets DNS and the page name a server that has joined.
    func advertise(_ handover: ServerHandover) async throws(BuildProblem) {
        try await run("advertise \(handover.server.name)", "\(Self.megam) advertise", input: handover.json)
    }

    /// Runs a boot script. It travels on standard input, because it has secrets.
    func boot(_ script: String) async throws(BuildProblem) {
        try await run("install and start the packages", "sh -s 2>&1", input: Array(script.utf8), seconds: 1_800)
    }

    /// Puts the packages into the machine's folder, unless they are there.
    func upload(_ packages: PackageSource) async throws(BuildProblem) {
        for file in packages.files { try await upload(file) }
    }

    private func upload(_ file: PackageSource.File) async throws(BuildProblem) {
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

    /// Returns the id in the cluster's store; nil from release 0.3.
    func standDown() async throws(BuildProblem) -> CloudOwner? {
        let said = try await run("stop the pools", "\(Self.megam) stand-down", seconds: 40)
        return (try? CloudOwner(json: Array(said.utf8))).flatMap { $0.isSound ? $0 : nil }
    }

    /// Leaves the creator's record with the cluster, and returns the recovery key.
    package func enrol(_ record: ClusterRecord) async throws(BuildProblem) -> String {
        let said = try await run("keep its record", "\(Self.megam) enrol", input: record.json)
        return String(said.filter(\.isHexDigit).prefix(64))
    }

    /// Orders the restore of each volume whose machine is lost, unless it is ordered already.
    package func refill() async throws(BuildProblem) -> RefillReport {
        try read(await run("restore the volumes", "\(Self.megam) refill"))
    }

    private func read<Report: Record>(_ text: String) throws(BuildProblem) -> Report {
        do { return try Report(json: Array(text.utf8)) } catch {
            throw BuildProblem(.packages, detail: "their megam answers in another form: \(error)")
        }
    }

    /// Returns the standard output of a script.
    ///
    /// - Parameter task: completes "has failed to".
    @discardableResult
    func run(_ task: String, _ script: String, input: [UInt8] = [], seconds: Int = 120)
        async throws(BuildProblem) -> String
    {
        let isServer = target.clientKey == nil
        let whole =
            (isServer ? "echo \(Self.beginning)\n" : "") + (target.mark.map(ServerScripts.requiring) ?? "") + script
        // The lock makes a command wait for the one that a killed creator has left running.
        let command = "flock --close /run/megam-clusters.lock sh -ec \(whole.quotedForShell)"
        var process = ChildProcess(
            "ssh", try shell.arguments(for: target, running: command), environment: shell.environment)
        process.input = input
        process.timeout = .seconds(seconds)
        let outcome = await process.run()
        var output = String(decoding: outcome.output, as: UTF8.self)
        if isServer, let mark = output.firstRange(of: Self.beginning + "\n") {
            output = String(output[mark.upperBound...])
        }
        let errors = String(decoding: outcome.errors, as: UTF8.self)
        // Each ssh on the way adds lines after the one with the cause.
        let lines = errors.split(whereSeparator: \.isNewline).suffix(
            target.relay == nil && target.jump == nil && !isServer ? 1 : 5)
        let lastError = lines.isEmpty ? "ssh \(outcome.ending)" : lines.joined(separator: "; ")
        switch outcome.ending {
        case .exited(0): return output
        case .notStarted: throw BuildProblem(.creator, detail: "ssh \(outcome.ending); install OpenSSH's client")
        case .exited(SecureShell.statusWithoutRoot) where isServer:
            throw BuildProblem(
                .creator, machine: target.machine,
                detail: "its user cannot become root (\(lastError)); log in as root, or allow sudo without a password")
        // megam exits with 5 while the store elects a leader.
        case .exited(5) where script.hasPrefix(Self.megam), .exited(255), .timedOut, .cancelled, .signalled:
            throw BuildProblem(.unreachable, machine: target.machine, detail: lastError)
        default: throw BuildProblem(.command, machine: target.machine, detail: task).showing(output + "\n" + errors)
        }
    }
}
