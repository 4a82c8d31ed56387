import Foundation
import GulpctlCommands

// The bytes as they came: `CommandLine.arguments` would repair what is not UTF-8, and keys need not be.
let arguments = (1..<max(1, Int(CommandLine.argc))).map { index in
    CommandLine.unsafeArgv[index].map { Array(UnsafeRawBufferPointer(start: $0, count: strlen($0))) } ?? []
}
// A connection would get the number of a closed standard stream, and the output with it.
while (0...2).contains(open("/dev/null", O_RDWR)) {}
// Swift's handler for crashes takes Ctrl-\ for one, and may ask a question.
signal(SIGQUIT, SIG_DFL)
let status = await Gulpctl.run(arguments: arguments, environment: ProcessInfo.processInfo.environment)
exit(status)
