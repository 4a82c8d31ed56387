import Foundation
import Logging

/// Runs a program's work, and cancels it at SIGTERM or SIGINT.
public func runUntilSignal(logger: Logger, _ work: @escaping @Sendable () async throws -> Void) async throws {
    // A program's first log line says that it handles signals, so the work starts after the handlers.
    let (handlers, handlersAreSet) = AsyncStream.makeStream(of: Void.self)
    let running = Task {
        for await _ in handlers {}
        try await work()
    }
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
    handlersAreSet.finish()
    do { try await running.value } catch is CancellationError where running.isCancelled {}
}
