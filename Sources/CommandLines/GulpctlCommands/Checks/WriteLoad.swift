import EtcdClient
import Foundation
import Synchronization
import TextParsing
import Waiting

/// Many clients that put new keys of one size under a prefix, each one at a time over a connection of its own.
struct WriteLoad: Sendable {
    /// When a write may begin, and how many there are.
    final class Pace: Sendable {
        private let state: Mutex<(next: ContinuousClock.Instant, left: Int)>
        private let interval: Duration
        private let end: ContinuousClock.Instant?

        /// - Parameters:
        ///   - perSecond: a writer that comes late does not make up for it; nil: as fast as it goes.
        ///   - duration: from now on; nil: until there have been `count`.
        init(perSecond: Int?, for duration: Duration?, count: Int = .max) {
            let now = ContinuousClock.now
            interval = perSecond.map { .seconds(1) / $0 } ?? .zero
            end = duration.map { now + $0 }
            state = Mutex((now, count))
        }

        /// nil: there are no more writes.
        func next() -> ContinuousClock.Instant? {
            state.withLock { state in
                let due = max(state.next, .now)
                guard state.left > 0, end.map({ due < $0 }) ?? true else { return nil }
                state.left -= 1
                state.next = due + interval
                return due
            }
        }
    }

    /// The results of the writes. Times are in seconds.
    struct Outcome: Sendable, Equatable {
        var times: [Double] = []
        /// How many failed, by what was said.
        var failures: [String: Int] = [:]
        /// From the first write to the last answer.
        var duration = 0.0

        var perSecond: Double { duration > 0 ? Double(times.count) / duration : 0 }
        var slowest: Double { times.max() ?? 0 }
        var standardDeviation: Double {
            guard !times.isEmpty else { return 0 }
            let mean = times.reduce(0, +) / Double(times.count)
            return (times.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Double(times.count)).squareRoot()
        }

        mutating func add(_ other: Outcome) {
            times += other.times
            failures.merge(other.failures, uniquingKeysWith: +)
        }

        /// The lines that say which writes failed.
        var failureLines: String {
            guard !failures.isEmpty else { return "" }
            let lines = failures.sorted { $0.key < $1.key }.map { "FAIL: ERROR(\($0.key)) -> \($0.value)\n" }
            return "FAIL: too many errors\n" + lines.joined()
        }
    }

    let prefix: String
    /// Beyond the prefix.
    let keyBytes: Int
    let valueBytes: Int

    /// - Parameter progress: counts the writes that have ended.
    func run(_ clients: [EtcdClient], _ pace: Pace, progress: ProgressMeter? = nil) async -> Outcome {
        let begun = ContinuousClock.now
        var outcome = await withTaskGroup(of: Outcome.self) { group in
            for client in clients { group.addTask { await write(with: client, pace, progress) } }
            return await group.reduce(into: Outcome()) { $0.add($1) }
        }
        outcome.duration = (ContinuousClock.now - begun) / .seconds(1)
        return outcome
    }

    private func write(with client: EtcdClient, _ pace: Pace, _ progress: ProgressMeter?) async -> Outcome {
        var outcome = Outcome()
        let value = [UInt8](repeating: 0, count: valueBytes)
        while let due = pace.next() {
            if due > .now { try? await Task.sleep(until: due, clock: .continuous) }
            let begun = ContinuousClock.now
            do {
                try await client.put(key(), value)
                outcome.times.append((ContinuousClock.now - begun) / .seconds(1))
            } catch { outcome.failures[CommandFailure(error).text, default: 0] += 1 }
            progress?.add()
        }
        return outcome
    }

    private func key() -> String {
        let number = String(UInt64.random(in: 0...UInt64.max), radix: 16)
        return prefix + number + String(repeating: "-", count: max(0, keyBytes - number.count))
    }
}

/// A line on standard output that says how far something is, written over itself until it is done.
final class ProgressMeter: Sendable {
    private let total: Int
    private let console: any Console
    private let done = Atomic(0)
    private let begun = ContinuousClock.now

    init(of total: Int, _ console: any Console) {
        self.total = total
        self.console = console
    }

    func add() { done.add(1, ordering: .relaxed) }

    /// Shows it while `body` runs, and then that it is done.
    func shown<Value: Sendable>(while body: () async -> Value) async -> Value {
        let showing = Task {
            show()
            for await _ in Ticks(every: .milliseconds(200)) { show() }
        }
        let value = await body()
        showing.cancel()
        await showing.value
        done.store(total, ordering: .relaxed)
        let seconds = ((ContinuousClock.now - begun) / .seconds(1)).rounded()
        show(end: " \(GoDuration.text(of: .seconds(Int64(seconds))))\n")
        return value
    }

    private func show(end: String = "") {
        let done = min(done.load(ordering: .relaxed), total)
        let share = String(format: "%6.2f", Double(done) * 100 / Double(max(total, 1)))
        console.write("\r \(done) / \(total)  \(share)%\(end)")
    }
}
