import ArgumentParser
import Foundation
import StandardLog

/// In top-level code the compiler would choose the synchronous `run` for both kinds of command.
func runCommand() async throws {
    var command = try MegamGateway.parseAsRoot()
    if var command = command as? any AsyncParsableCommand { try await command.run() } else { try command.run() }
}

ServiceProcess.prepare()
do {
    try await runCommand()
    exit(0)
} catch {
    switch MegamGateway.exitCode(for: error) {
    case .success: exit(ServiceProcess.show(MegamGateway.fullMessage(for: error) + "\n"))
    case let code:
        StandardLog.print("megam-gateway: \(MegamGateway.message(for: error))")
        exit(code == .validationFailure ? 2 : 1)
    }
}
