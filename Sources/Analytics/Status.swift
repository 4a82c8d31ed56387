import Logging
import Synchronization

/// Keeps the counts and the present troubles for /metrics and /health. It logs a trouble once, and its end.
final class Status: Sendable {
    enum Duty: CaseIterable { case lines, samples, retention, announcement }

    let logger: Logger
    private let troubles = Mutex<[Duty: String]>([.announcement: "it has not reached the store yet"])
    private let counted = Mutex((lines: 0, gaps: 0))

    init(logger: Logger) { self.logger = logger }

    var counts: (lines: Int, gaps: Int) { counted.withLock { $0 } }

    /// The gravest trouble; nil if all is well.
    var complaint: String? { troubles.withLock { all in Duty.allCases.compactMap { all[$0] }.first } }

    func count(lines: Int, gaps: Int) { counted.withLock { $0 = ($0.lines + lines, $0.gaps + gaps) } }

    func setTrouble(_ text: String?, of duty: Duty, level: Logger.Level = .error) {
        guard troubles.withLock({ exchange(&$0[duty], with: text) }) != text else { return }
        if let text { return logger.log(level: level, "\(text)") }
        logger.info(duty == .announcement ? "following the agents" : "the archive can be written again")
    }

    /// Runs a write to the archive, and returns whether it has succeeded.
    @discardableResult func attempt(_ duty: Duty, _ write: () async throws -> Void) async -> Bool {
        do { try await write() } catch {
            setTrouble("new lines and samples wait on the nodes: \(error)", of: duty)
            return false
        }
        setTrouble(nil, of: duty)
        return true
    }
}
