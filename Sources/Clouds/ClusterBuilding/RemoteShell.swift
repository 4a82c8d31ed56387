import ChildProcess
import CloudModel
import ClusterPlanning
import LaunchModel
import MachineBoot

/// Runs the creator's commands as root on one machine.
package struct RemoteShell: Sendable {
    /// A login that root has saved would lead megam to a gateway.
    static let megam = "XDG_CONFIG_HOME=/nonexistent megam clusters inside"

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
        // The lock makes a command wait for the one that a killed creator has left running.
        let command = "flock --close /run/megam-clusters.lock sh -ec \(script.quotedForShell)"
        var process = ChildProcess("ssh", try shell.arguments(for: target) + [command], environment: shell.environment)
        process.input = input
        process.timeout = .seconds(seconds)
        let outcome = await process.run()
        let output = String(decoding: outcome.output, as: UTF8.self)
        let errors = String(decoding: outcome.errors, as: UTF8.self)
        // Each ssh on the way adds lines after the one with the cause.
        let lines = errors.split(whereSeparator: \.isNewline).suffix(target.relay == nil && target.jump == nil ? 1 : 5)
        let lastError = lines.isEmpty ? "ssh \(outcome.ending)" : lines.joined(separator: "; ")
        switch outcome.ending {
        case .exited(0): return output
        case .notStarted: throw BuildProblem(.creator, detail: "ssh \(outcome.ending); install OpenSSH's client")
        // megam exits with 5 while the store elects a leader.
        case .exited(5) where script.hasPrefix(Self.megam), .exited(255), .timedOut, .cancelled, .signalled:
            throw BuildProblem(.unreachable, machine: target.machine, detail: lastError)
        default: throw BuildProblem(.command, machine: target.machine, detail: task).showing(output + "\n" + errors)
        }
    }
}
