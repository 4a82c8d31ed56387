// All programs but the guard are this one file under several names, so that a machine holds their code once, on its disk and in its
// memory. docs/contributing/decisions/packages.md has the reasons.

import AnalyticsProgram
import EngineProgram
import Foundation
import GatewayProgram
import StandardLog

/// An asynchronous `main` would end this thread, and valgrind, which counts for Tests/Counts, cannot follow that.
func runAndExit(_ program: @escaping @Sendable () async -> Int32) -> Never {
    Task.detached { exit(await program()) }
    // The other threads block signals, and the parent may have left them blocked for this one.
    var noSignals = sigset_t()
    sigemptyset(&noSignals)
    while true { sigsuspend(&noSignals) }
}

func runService(_ name: ProgramName, _ service: @escaping @Sendable () async -> Int32) -> Never {
    ServiceProcess.prepare()
    name.loadLibraries()
    runAndExit(service)
}

switch ProgramName.own {
case .gulpd:
    Gulpd.prepare()
    runAndExit(Gulpd.main)
case .gulpctl:
    CommandLines.prepare()
    runAndExit(CommandLines.gulpctl)
case .megam:
    CommandLines.prepare()
    runAndExit(CommandLines.megam)
case .engine: runService(.engine, EngineProgram.main)
case .gateway: runService(.gateway, GatewayProgram.main)
case .analytics: runService(.analytics, AnalyticsProgram.main)
case nil:
    let names = ProgramName.allCases.map(\.rawValue).joined(separator: ", ")
    StandardLog.print("this file is several programs; give it a name that contains one of: \(names)")
    exit(2)
}
