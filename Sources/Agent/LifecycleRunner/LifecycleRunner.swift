import CGuard
import Foundation
import LaunchModel
import LocalNode
import TOSCALifecycle

/// # LifecycleRunner: the process of a TOSCA host
///
/// `gulpd run-lifecycle` is an ordinary component under a guard, so it outlives the agent that started it. It performs
/// the actions of a `HostMachine`. As a subreaper it inherits the services that scripts leave in the background.
/// It speaks to its agent through its outputs and its exit code (`LifecycleContract`).
///
/// One thread does the work and waits in `poll`. Only ``PeerExchange`` runs beside it.
public enum LifecycleProgram {
    /// The argument that makes a runner delete all nodes, in place of following its plan.
    static let deleteArgument = "delete"

    /// Runs the subcommand and exits, if the command line names it. Call it on the main thread before any other thread
    /// exists, because they must inherit its blocked signals.
    public static func runIfAsked() {
        let arguments = CommandLine.arguments.dropFirst()
        guard arguments.first == LifecycleContract.subcommand else { return }
        do {
            let surroundings = try Surroundings(ProcessInfo.processInfo.environment)
            let runner = try Runner(surroundings, deletes: arguments.last == deleteArgument)
            _exit(try runner.run())
        } catch {
            say("\(error)")
            writeOutputs([LifecycleContract.failureOutput: "\(error)"])
            _exit(1)
        }
    }
}

/// Writes a line to the instance's log.
func say(_ text: String) {
    let line = "\(LifecycleContract.logPrefix)\(text)\n"
    _ = write(STDOUT_FILENO, line, line.utf8.count)
}

/// Replaces the run's outputs, which the agent reads.
func writeOutputs(_ outputs: [String: String]) {
    guard let path = ProcessInfo.processInfo.environment["MEGAM_OUTPUTS"] else { return }
    let lines = outputs.sorted { $0.key < $1.key }.flatMap { name, text in
        "\(name)=\(text.prefix(600))".utf8.map { max($0, UInt8(ascii: " ")) } + [UInt8(ascii: "\n")]
    }
    do { try replaceFile(path, lines, mode: 0o644) } catch { say("\(error)") }
}
