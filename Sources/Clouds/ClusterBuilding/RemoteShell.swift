import ChildProcess
import CloudModel
import ClusterPlanning
import LaunchModel
import MachineBoot
import Synchronization

/// Runs the creator's commands as root on one machine.
package struct RemoteShell: Sendable {
    /// A login that root has saved would lead megam to a gateway.
    private static let localMegam = "XDG_CONFIG_HOME=/nonexistent megam"
    static let megam = localMegam + " clusters inside"

    /// Collects the standard error of one command.
    private final class Listener: Sendable {
        let transcript = Mutex(ShellTranscript())
    }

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

    /// Lets all nodes check themselves, and returns the JSON that `megam doctor` judges.
    package func facts() async throws(BuildProblem) -> String {
        try await run("check the nodes", "\(Self.megam) facts")
    }

    func roster() async throws(BuildProblem) -> NodeRoster {
        try read(await run("list the nodes", "\(Self.localMegam) nodes -o json"))
    }

    /// Asks for the key whose packages the cluster takes.
    package func releaseKey() async throws(BuildProblem) -> ReleaseKeyReport {
        try read(await run("name its release key", "\(Self.localMegam) upgrade -o json"))
    }

    /// Runs `megam nodes forget`, which refuses a node that runs, and a voter that the quorum needs.
    func forget(node: String) async throws(BuildProblem) {
        try await run("forget the node \(node)", "\(Self.localMegam) nodes forget \(node.quotedForShell)")
    }

    /// Lets DNS and the web UI name a server that has joined.
    func advertise(_ handover: ServerHandover) async throws(BuildProblem) {
        try await run("advertise \(handover.server.name)", "\(Self.megam) advertise", input: handover.json)
    }

    /// Runs a boot script. It travels on standard input, because it has secrets.
    func boot(_ script: String) async throws(BuildProblem) {
        try await run("install and start the packages", "sh -s >&2", input: Array(script.utf8), seconds: 1_800)
    }

    /// Puts the packages into the machine's folder, unless they are there.
    func upload(_ files: [PackageSource.File]) async throws(BuildProblem) {
        for file in files { try await upload(file) }
    }

    private func upload(_ file: PackageSource.File) async throws(BuildProblem) {
        guard try await run("look for \(file.name)", Script.finding(file).text).isEmpty else { return }
        let bytes = try file.read()
        if target.isServer, PackageFile(name: file.name) != nil {
            shell.onNews(target.machine, .step("sending \(file.name)"))
        }
        try await run("store \(file.name)", Script.storing(file).text, input: bytes, seconds: 3_600)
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
        var process = ChildProcess("ssh", environment: shell.environment)
        if target.isServer {
            process.arguments = try await shell.arguments(ofSessionOn: target)
            process.input = ShellSession.input(running: script, with: input, mark: target.mark)
        } else {
            // The lock makes a command wait for the one that a killed creator has left running.
            let command = "flock --close /run/megam-clusters.lock sh -ec \(script.quotedForShell)"
            process.arguments = try shell.arguments(for: target, running: command)
            process.input = input
        }
        process.timeout = .seconds(seconds)
        let listener = Listener()
        process.onErrors = { bytes in
            for news in listener.transcript.withLock({ $0.add(bytes) }) { shell.onNews(target.machine, news) }
        }
        let outcome = await process.run()
        let transcript = listener.transcript.withLock { $0 }
        var (ending, output) = (outcome.ending, String(decoding: outcome.output, as: UTF8.self))
        if target.isServer, case .exited = ending {
            let answer = try answer(in: outcome, transcript)
            (ending, output) = (.exited(answer.status), answer.output)
        }
        // Each ssh on the way adds lines after the one with the cause.
        let lines = transcript.lines.suffix(target.relay == nil && target.jump == nil ? 1 : 5)
        let lastError = lines.isEmpty ? "ssh \(ending)" : lines.joined(separator: "; ")
        switch ending {
        case .exited(0): return output
        case .notStarted: throw BuildProblem(.creator, detail: "ssh \(ending); install OpenSSH's client")
        // megam exits with 5 while the store elects a leader.
        case .exited(5) where script.hasPrefix(Self.localMegam), .exited(255), .timedOut, .cancelled, .signalled:
            let detail =
                target.isServer
                ? "it has failed to \(task)\(ending == .timedOut ? " in time" : "") (\(lastError))" : lastError
            throw BuildProblem(.unreachable, machine: target.machine, detail: detail)
        default:
            throw BuildProblem(.command, machine: target.machine, detail: task)
                .showing(([output] + transcript.lines).joined(separator: "\n"))
        }
    }

    /// Returns the script's own result from a session on a server, or throws the reason why the script has none.
    private func answer(in outcome: ChildProcess.Outcome, _ transcript: ShellTranscript) throws(BuildProblem)
        -> ShellTranscript.Answer
    {
        var said = transcript.lines
        let failure: ShellFailure
        if let answer = ShellTranscript.Answer(framedIn: outcome.output) {
            guard answer.status == ShellSession.statusWithoutMark, target.mark != nil else { return answer }
            failure = .unmarked
        } else if outcome.ending == .exited(255) || transcript.hasBegun {
            failure = ShellFailure(transcript)
        } else if outcome.ending == .exited(ShellSession.statusWithoutRoot) {
            failure = .withoutRoot
        } else {
            failure = .diverted
            // A forced command speaks on standard output, as that of a cloud's image for root does.
            said += String(decoding: outcome.output.suffix(300), as: UTF8.self).split(whereSeparator: \.isNewline).map(
                String.init)
        }
        throw BuildProblem(failure, machine: target.machine, said: said.suffix(3).joined(separator: "; "))
    }
}
