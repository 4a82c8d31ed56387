import CGuard
import Containers
import Foundation
import LifecycleRunner
import MemberProcess
import StandardLog

ServiceProcess.prepare()
LifecycleProgram.runIfAsked()
SelfRestart.prepare()
// A client's connection is an open file, and so is each table of the store. Without more than was given it serves fewer.
_ = cguard_raise_open_files()
Task.detached {
    if let code = await Containers.attendantMain(CommandLine.arguments) { exit(code) }
    if let code = await ProxyProgram.main() { exit(code) }
    MemberProgram.exit(
        await MemberProgram.main(check: AgentProgram.check) {
            try await AgentProgram.run($0, isBesideProxy: $1, logger: $2)
        })
}
// An asynchronous `main` would end this thread, and valgrind, which counts for Tests/Counts, cannot follow that.
while true { pause() }
