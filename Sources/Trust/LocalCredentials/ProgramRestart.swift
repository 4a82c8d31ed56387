import Foundation
import StandardLog

/// Starts the program again in the same process, so that no service manager is needed for that.
package enum ProgramRestart {
    /// Returns only by an error.
    package static func perform() throws {
        // An upgrade may have replaced the program's file.
        let link = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let path = link.replacingOccurrences(of: " (deleted)", with: "", options: [.anchored, .backwards])
        // An inherited descriptor would keep its lock or its port.
        for name in try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd") {
            if let descriptor = CInt(name), descriptor > 2 { _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC) }
        }
        StandardLog.flush()
        // Reset the signals, because `execv` keeps their state: the threads of Swift's tasks block signals, and the program
        // ignores SIGTERM and SIGINT in favour of its handlers.
        var none = sigset_t()
        sigemptyset(&none)
        for number in [SIGTERM, SIGINT] { signal(number, SIG_DFL) }
        pthread_sigmask(SIG_SETMASK, &none, nil)
        execv(path, CommandLine.unsafeArgv)
        throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .ENOEXEC)
    }
}
