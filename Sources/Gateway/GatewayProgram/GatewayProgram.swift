import ArgumentParser
import Foundation
import StandardLog

/// The program `megam-gateway`. This module has its flags, its commands and its startup.
package enum GatewayProgram {
    /// Returns the exit code.
    package static func main() async -> Int32 {
        do {
            var command = try MegamGateway.parseAsRoot()
            if var command = command as? any AsyncParsableCommand { try await command.run() } else { try command.run() }
            return 0
        } catch {
            let code = MegamGateway.exitCode(for: error)
            if code == .success { return ServiceProcess.show(MegamGateway.fullMessage(for: error) + "\n") }
            StandardLog.print("megam-gateway: \(MegamGateway.message(for: error))")
            return code == .validationFailure ? 2 : 1
        }
    }
}
