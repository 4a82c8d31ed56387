import LaunchModel
import Retry
import RunModel

/// Decides when the node's preflights are attempted and when their results are written. It does no I/O.
///
/// It is apart from ``NodePlan`` because a preflight must not touch any run. It saves nothing: an attempt can be repeated,
/// and the store has the results.
package struct PreflightPlan: Sendable {
    /// A preflight's key as it is in the store.
    package struct Order: Hashable, Sendable {
        package var preflight: Preflight
        package var createRevision: Int64
        package var modRevision: Int64

        package init(_ preflight: Preflight, createRevision: Int64, modRevision: Int64) {
            self.preflight = preflight
            self.createRevision = createRevision
            self.modRevision = modRevision
        }

        /// Whether both orders ask for the same preflight, ignoring their results.
        fileprivate func asksLike(_ other: Order) -> Bool {
            var asked = other.preflight
            asked.result = preflight.result
            return createRevision == other.createRevision && asked == preflight
        }
    }

    package enum Event: Sendable {
        /// All orders of the node. There are none while it is not registered.
        case orders([InstanceID: Order])
        /// An order has changed; nil means that it was deleted.
        case changed(InstanceID, Order?)
        case step(attempt: Int, String)
        /// An attempt has ended; nil means that it has passed.
        case ended(attempt: Int, Preflight.Failure?)
        case tick
    }

    package enum Effect: Hashable, Sendable {
        /// `ended` follows, unless the attempt is cancelled.
        case begin(attempt: Int, InstanceID, Preflight)
        case cancel(attempt: Int)
        /// Replace the key if it still has this revision. The plan learns of a success from the changed order.
        case write(InstanceID, Preflight, modRevision: Int64)
    }

    fileprivate struct Entry {
        var order: Order
        var result: Preflight.Result?
        var attempt: Int?
        var pauses = BackOff(first: .seconds(1), longest: .seconds(15))
        var attemptAt: BootTime
        var writeAt: BootTime

        var awaitsAttempt: Bool { attempt == nil && result?.hasPassed != true }
        var awaitsWrite: Bool { result != order.preflight.result }
    }

    private var entries: [InstanceID: Entry] = [:]
    private var attempts = 0

    /// A write is repeated if the store has not shown it after this time.
    private static let writePause: Duration = .seconds(2)

    package init() {}

    /// The next moment at which a `tick` is due.
    package var nextWake: BootTime? {
        entries.values.flatMap { ($0.awaitsAttempt ? [$0.attemptAt] : []) + ($0.awaitsWrite ? [$0.writeAt] : []) }.min()
    }

    package mutating func handle(_ events: [Event], _ now: BootTime) -> [Effect] {
        var effects: [Effect] = []
        for event in events {
            switch event {
            case .orders(let all):
                for instance in Set(entries.keys).union(all.keys).sorted() {
                    effects += follow(all[instance], of: instance, now)
                }
            case .changed(let instance, let order): effects += follow(order, of: instance, now)
            case .step(let attempt, let words): change(attempt) { $0.begin(step: words) }
            case .ended(let attempt, let failure): change(attempt) { $0.end(with: failure, now) }
            case .tick: break
            }
        }
        for instance in entries.keys.sorted() { effects += settle(instance, now) }
        return effects
    }

    private mutating func follow(_ order: Order?, of instance: InstanceID, _ now: BootTime) -> [Effect] {
        if let order, var entry = entries[instance], entry.order.asksLike(order) {
            if order.modRevision != entry.order.modRevision { entry.writeAt = now }
            entry.order = order
            entries[instance] = entry
            return []
        }
        let outdated = entries[instance]?.attempt
        entries[instance] = order.map { Entry(order: $0, result: $0.preflight.result, attemptAt: now, writeAt: now) }
        return outdated.map { [.cancel(attempt: $0)] } ?? []
    }

    /// Changes the entry that has this attempt. News of a cancelled attempt finds none.
    private mutating func change(_ attempt: Int, _ change: (inout Entry) -> Void) {
        guard let index = entries.firstIndex(where: { $0.value.attempt == attempt }) else { return }
        change(&entries.values[index])
    }

    private mutating func settle(_ instance: InstanceID, _ now: BootTime) -> [Effect] {
        guard var entry = entries[instance] else { return [] }
        defer { entries[instance] = entry }
        var effects: [Effect] = []
        if entry.awaitsAttempt, entry.attemptAt <= now {
            attempts += 1
            entry.attempt = attempts
            effects.append(.begin(attempt: attempts, instance, entry.order.preflight))
        }
        if entry.awaitsWrite, entry.writeAt <= now {
            entry.writeAt = now + Self.writePause
            var answered = entry.order.preflight
            answered.result = entry.result
            effects.append(.write(instance, answered, modRevision: entry.order.modRevision))
        }
        return effects
    }
}

extension PreflightPlan.Entry {
    /// The last failure stays in the result during a retry, so that a lasting failure causes no further writes to the store.
    fileprivate mutating func begin(step: String) {
        guard result?.failure == nil else { return }
        result = Preflight.Result()
        result?.step = step
    }

    fileprivate mutating func end(with failure: Preflight.Failure?, _ now: BootTime) {
        attempt = nil
        attemptAt = now + pauses.next()
        // The words of one lasting failure may differ each time, for example by a socket's address.
        if let failure, let last = result?.lastingFailure, last.kind == failure.kind, last.subject == failure.subject {
            return
        }
        var next = Preflight.Result()
        next.hasPassed = failure == nil
        next.failure = failure
        if failure != nil { next.failures = min(result?.failures ?? 0, Preflight.attempts - 1) + 1 }
        result = next
    }
}
