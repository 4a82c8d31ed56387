import Dispatch
import Glibc

/// Reports SIGTERM and SIGINT by name, in place of their default action.
package struct StopSignals {
    private let sources: [any DispatchSourceSignal]

    package init(_ report: @escaping @Sendable (String) -> Void) {
        sources = [(SIGTERM, "SIGTERM"), (SIGINT, "SIGINT")].map { number, name in
            // The default action would end the process before the source is told.
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler { report(name) }
            source.resume()
            return source
        }
    }

    /// Ends the reports. The signals stay ignored.
    package func cancel() { for source in sources { source.cancel() } }
}
