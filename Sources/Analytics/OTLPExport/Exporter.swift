import AnalyticsModel
import LaunchModel
import Logging
import Synchronization

/// Sends one signal's rows from the archive, moves the cursor, and accounts for every row that does not arrive.
final class Exporter: Sendable {
    struct Figures {
        var sent: Int64 = 0
        var refused: Int64 = 0
        var deleted: Int64 = 0
        var failures: Int64 = 0
        var waiting: Int64 = 0
        var lagSeconds: Int64 = 0
        var isAtRisk = false
    }

    private enum Trouble: CaseIterable { case request, risk, reading, cursor }

    private struct State {
        var plan = SendPlan()
        var figures = Figures()
        var troubles: [Trouble: String] = [:]
        var nextRow: Timestamp?
        var lastLoss: ContinuousClock.Instant?
        var lastAdvice = ""
    }

    /// Rows gather for this long when the export has caught up.
    static let interval: Duration = .seconds(1)
    private static let lossIsShownFor: Duration = .seconds(3_600)

    let signal: Signal
    private let archive: AnalyticsArchive
    private let logger: Logger
    private let send: @Sendable ([QueuedRow]) async -> Outcome
    private let state = Mutex(State())

    init(
        _ signal: Signal, archive: AnalyticsArchive, logger: Logger,
        send: @escaping @Sendable ([QueuedRow]) async -> Outcome
    ) {
        self.signal = signal
        self.archive = archive
        self.logger = logger
        self.send = send
    }

    var figures: Figures {
        var (figures, next) = state.withLock { ($0.figures, $0.nextRow) }
        (figures.waiting, figures.isAtRisk) = archive.backlog(of: signal.kind)
        if let next { figures.lagSeconds = max(0, Timestamp.now.milliseconds - next.milliseconds) / 1_000 }
        return figures
    }

    var complaints: [String] {
        let (figures, kind) = (figures, signal.kind)
        let (troubles, lastLoss) = state.withLock { ($0.troubles, $0.lastLoss) }
        var parts = Trouble.allCases.compactMap { troubles[$0] }
        if !parts.isEmpty { parts.append("\(figures.waiting) \(kind) wait, the next for \(figures.lagSeconds) s") }
        if let lastLoss, lastLoss.duration(to: .now) < Self.lossIsShownFor {
            parts.append(
                "\(figures.refused) \(kind) were refused, and \(figures.deleted) deleted before they were sent")
        }
        return parts.isEmpty ? [] : ["OTLP export of \(signal): " + parts.joined(separator: "; ")]
    }

    func run() async {
        logger.info("exporting by OTLP")
        while !Task.isCancelled { try? await Task.sleep(for: step()) }
    }

    /// Makes at most one request, and returns the pause before the next step.
    func step() async -> Duration {
        let backlog = archive.backlog(of: signal.kind)
        let risk = "retention will delete unsent \(signal.kind); raise --keep-size or --keep-age, or fix the receiver"
        setTrouble(.risk, backlog.isAtRisk ? risk : nil)
        guard backlog.count > 0 else { return Self.interval }
        let plan = state.withLock { $0.plan }
        let unsent: Unsent
        do {
            unsent = try await archive.unsent(signal.kind, count: (plan.probe ?? 0) + plan.rows, bytes: plan.bytes)
        } catch {
            setTrouble(.reading, "the archive cannot be read", reason: "\(error)")
            return .seconds(5)
        }
        setTrouble(.reading, nil)
        switch unsent {
        case .nothing: return Self.interval
        case .hole(let through, let deleted):
            if deleted > 0 { recordLoss(deleted, as: \.deleted, "left the archive before they were exported") }
            await advance(through: through)
            return .zero
        case .rows(let rows):
            state.withLock { $0.nextRow = rows.first?.time }
            let pause = await deliver(plan.probe == nil ? rows : rows.suffix(1))
            return pause ?? (Int64(rows.count) < backlog.count ? .zero : Self.interval)
        }
    }

    /// Returns nil if the cursor has passed the rows, or else the pause before the next attempt.
    private func deliver(_ rows: [QueuedRow]) async -> Duration? {
        let outcome = await send(rows)
        guard let last = rows.last, outcome.status != nil || !Task.isCancelled else { return .zero }
        let size = rows.reduce(0) { $0 + $1.bytes }
        let verdict = state.withLock { state in
            if case .accepted = outcome.kind {} else { state.figures.failures += 1 }
            return state.plan.judge(outcome.kind, count: rows.count, size: size, jitter: .random(in: 0...1))
        }
        switch verdict {
        case .retry(after: .zero): return .zero
        case .retry(let pause):
            let what = outcome.status.map { "the receiver answers HTTP \($0)" } ?? "requests get no answer"
            setTrouble(.request, what, reason: outcome.message)
            return pause
        case .giveUp: recordRefusal(Int64(rows.count), among: rows, outcome)
        case .sent: recordSuccess(rows, outcome)
        }
        setTrouble(.request, nil)
        await advance(through: last.position)
        return nil
    }

    private func recordSuccess(_ rows: [QueuedRow], _ outcome: Outcome) {
        state.withLock { $0.figures.sent += Int64(rows.count) }
        if case .accepted(let rejected) = outcome.kind, rejected > 0 {
            // The receiver counts rejected data points, and one row can have several, so cap the count at the number of
            // rows.
            recordRefusal(min(rejected, Int64(rows.count)), among: rows, outcome)
        } else if !outcome.message.isEmpty,
            state.withLock({ exchange(&$0.lastAdvice, with: outcome.message) }) != outcome.message
        {
            logger.warning("the OTLP receiver gives a warning", metadata: ["reason": "\(outcome.message)"])
        }
    }

    /// The details let an admin find the rows in the archive.
    private func recordRefusal(_ count: Int64, among rows: [QueuedRow], _ outcome: Outcome) {
        let times = rows.map(\.time)
        let sources = Set(rows.map { $0.source.instance?.description ?? $0.source.node }).sorted()
        let details: Logger.Metadata = [
            "status": "\(outcome.status ?? 0)", "reason": "\(outcome.message)", "since": "\(times.min() ?? .now)",
            "until": "\(times.max() ?? .now)", "sources": "\(sources.prefix(10).joined(separator: " "))",
        ]
        recordLoss(count, as: \.refused, "were refused by the OTLP receiver, and are not sent again", details)
    }

    private func recordLoss(
        _ count: Int64, as figure: WritableKeyPath<Figures, Int64>, _ what: String, _ details: Logger.Metadata = [:]
    ) {
        state.withLock {
            $0.figures[keyPath: figure] += count
            $0.lastLoss = .now
        }
        var details = details
        details["count"] = "\(count)"
        logger.error("\(signal.kind) \(what)", metadata: details)
    }

    private func advance(through position: Int64) async {
        do {
            try await archive.markSent(signal.kind, through: position)
            setTrouble(.cursor, nil)
        } catch { setTrouble(.cursor, "the cursor cannot be saved, so a restart sends again", reason: "\(error)") }
        if archive.backlog(of: signal.kind).count == 0 { state.withLock { $0.nextRow = nil } }
    }

    /// Sets or clears a problem, and logs it only when its text changes. Recovery is logged only for failed requests.
    private func setTrouble(_ trouble: Trouble, _ text: String?, reason: String = "") {
        guard state.withLock({ exchange(&$0.troubles[trouble], with: text) }) != text else { return }
        if let text {
            logger.warning("OTLP export: \(text)", metadata: reason.isEmpty ? nil : ["reason": "\(reason)"])
        } else if trouble == .request {
            logger.info("the OTLP export goes on")
        }
    }
}
