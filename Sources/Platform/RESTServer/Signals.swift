import Foundation
import Logging

/// Runs a program's work, and cancels it at SIGTERM or SIGINT.
public func runUntilSignal(logger: Logger, _ work: @escaping @Sendable () async throws -> Void) async throws {
    let running = Task(operation: work)
    let sources = [(SIGTERM, "SIGTERM"), (SIGINT, "SIGINT")].map { number, name in
        // The default action would end the process before the source is told.
        signal(number, SIG_IGN)
        let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
        source.setEventHandler {
            logger.info("stopping", metadata: ["signal": "\(name)"])
            running.cancel()
        }
        source.resume()
        return source
    }
    defer { for source in sources { source.cancel() } }
    do { try await running.value } catch is CancellationError {}
}
