import Synchronization

/// Keeps results that were computed from some records. A ``ClusterSnapshot`` replaces it when one of those records changes.
public final class Memo: Sendable {
    private struct Key: Hashable {
        var type: ObjectIdentifier
        var variant: String
    }

    /// Callers choose some variants, such as the size of a page, so their number needs a limit.
    private let capacity: Int
    private let results = Mutex<[Key: any Sendable]>([:])

    init(capacity: Int = 16) { self.capacity = capacity }

    /// Returns the kept result of this type and variant, or computes it. Two threads may both compute it at first.
    public func value<Value: Sendable>(_ variant: String = "", _ compute: () throws -> Value) rethrows -> Value {
        let key = Key(type: ObjectIdentifier(Value.self), variant: variant)
        if let kept = results.withLock({ $0[key] }), let value = kept as? Value { return value }
        let value = try compute()
        results.withLock {
            if $0.count >= capacity { $0.removeAll() }
            $0[key] = value
        }
        return value
    }
}
