import ArgumentParser
import Foundation
import StandardLog

ServiceProcess.prepare()
do {
    var command = try MegamGateway.parseAsRoot()
    if var command = command as? any AsyncParsableCommand { try await command.run() } else { try command.run() }
    exit(0)
} catch {
    switch MegamGateway.exitCode(for: error) {
    case .success: exit(ServiceProcess.show(MegamGateway.fullMessage(for: error) + "\n"))
    case let code:
        StandardLog.print("megam-gateway: \(MegamGateway.message(for: error))")
        exit(code == .validationFailure ? 2 : 1)
    }
}
