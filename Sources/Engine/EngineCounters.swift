import Synchronization

/// Counts the load that an engine has put on the store since its start.
public struct EngineCounters: Sendable, Hashable {
    /// The transactions that were executed, and those that failed or got no answer.
    public var commits = 0
    public var failedCommits = 0
    /// The keys put and spans deleted by executed transactions.
    public var keysWritten = 0
    /// The changes that the watch delivered, including the engine's own.
    public var watchEvents = 0
    /// How often everything was read: at each election, and when the watch had been compacted.
    public var reads = 0
    /// How often it planned.
    public var plans = 0
    /// How often it looked at a single assembly.
    public var rounds = 0
    /// How often it was elected.
    public var elections = 0

    public init() {}
}

/// The counters, shared by the engine and its leader loops.
final class CounterBoard: Sendable {
    private let counters = Mutex(EngineCounters())

    var snapshot: EngineCounters { counters.withLock { $0 } }

    func change(_ body: (inout EngineCounters) -> Void) { counters.withLock { body(&$0) } }
}
