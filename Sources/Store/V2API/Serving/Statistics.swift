import Synchronization

/// The counters of `/v2/stats/store`: the requests that this process has served, and the expiries that it has seen.
final class Statistics: Sendable {
    private static let names: [(action: Action, name: String)] = [
        (.get, "gets"), (.set, "sets"), (.delete, "delete"), (.update, "update"), (.create, "create"),
        (.compareAndSwap, "compareAndSwap"), (.compareAndDelete, "compareAndDelete"),
    ]

    private struct Counts {
        var successes: [Action: Int64] = [:]
        var failures: [Action: Int64] = [:]
        var watchers: Int64 = 0
    }

    let startMilliseconds = wallMilliseconds()
    private let counts = Mutex(Counts())

    func countSuccess(_ action: Action) { counts.withLock { $0.successes[action, default: 0] += 1 } }
    func countFailure(_ action: Action) { counts.withLock { $0.failures[action, default: 0] += 1 } }
    func countExpiry() { countSuccess(.expire) }
    func addWatchers(_ count: Int64) { counts.withLock { $0.watchers += count } }

    var json: JSON {
        let counts = counts.withLock { $0 }
        var fields: [(String, JSON?)] = []
        for (action, name) in Self.names {
            fields.append((name + "Success", .number(counts.successes[action] ?? 0)))
            fields.append((name + "Fail", .number(counts.failures[action] ?? 0)))
        }
        fields.append(("expireCount", .number(counts.successes[.expire] ?? 0)))
        fields.append(("watchers", .number(counts.watchers)))
        return .object(fields)
    }
}
