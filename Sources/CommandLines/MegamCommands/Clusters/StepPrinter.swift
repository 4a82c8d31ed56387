import Synchronization

/// Tells each step of a long work once, with the time since its start.
final class StepPrinter: Sendable {
    private let console: any Console
    private let began = ContinuousClock.now
    private let told = Mutex<Set<String>>([])

    init(_ console: any Console) { self.console = console }

    func tell(_ line: String) {
        guard told.withLock({ $0.insert(line).inserted }) else { return }
        let seconds = "\(began.duration(to: .now).components.seconds)s"
        console.writeError(
            String(repeating: " ", count: max(0, 5 - seconds.count)) + "\(seconds)  \(printable(line))\n")
    }
}
