import Foundation
import GulpctlCommands
import MegamCommands

/// The programs `gulpctl` and `megam`. Each returns its exit code.
enum CommandLines {
    /// Runs before any file is opened.
    static func prepare() {
        // A connection would get the number of a closed standard stream, and the output with it.
        while (0...2).contains(open("/dev/null", O_RDWR)) {}
        // Swift's handler for crashes takes Ctrl-\ for one, and may ask a question.
        signal(SIGQUIT, SIG_DFL)
    }

    static func gulpctl() async -> Int32 {
        // The bytes as they came: `CommandLine.arguments` would repair what is not UTF-8, and keys need not be.
        let arguments: [[UInt8]] = (1..<max(1, Int(CommandLine.argc))).map { index in
            CommandLine.unsafeArgv[index].map { Array(UnsafeRawBufferPointer(start: $0, count: strlen($0))) } ?? []
        }
        return await Gulpctl.run(arguments: arguments, environment: ProcessInfo.processInfo.environment)
    }

    static func megam() async -> Int32 {
        // A closed pipe is an error of the write, and Ctrl-C ends at once: what is under way is the store's and goes on.
        signal(SIGPIPE, SIG_IGN)
        signal(SIGINT) { _ in _exit(130) }
        return await MegamCommands.run(
            arguments: Array(CommandLine.arguments.dropFirst()), environment: ProcessInfo.processInfo.environment)
    }
}
