import CGuard
import Containers
import Foundation
import LifecycleRunner
import MemberProcess
import StandardLog

/// The program `gulpd`: a member or a proxy with an agent, or one of the agent's helper processes.
enum Gulpd {
    /// Runs on the main thread, before there is another.
    static func prepare() {
        ServiceProcess.prepare()
        LifecycleProgram.runIfAsked()
        SelfRestart.prepare()
        // A client's connection is an open file, and so is each table of the store. Without more than was given it serves fewer.
        _ = cguard_raise_open_files()
    }

    /// Returns the exit code.
    static func main() async -> Int32 {
        if let code = await Containers.attendantMain(CommandLine.arguments) { return code }
        ProgramName.gulpd.loadLibraries()
        if let code = await ProxyProgram.main() { return code }
        MemberProgram.exit(
            await MemberProgram.main(check: AgentProgram.check) {
                try await AgentProgram.run($0, isBesideProxy: $1, logger: $2)
            })
    }
}
