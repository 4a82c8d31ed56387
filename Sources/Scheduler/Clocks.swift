import LaunchModel

/// Measures how long conditions of one assembly have held. A clock starts when a round first asks for it, and is
/// dropped by the first round that does not.
struct Clocks: Sendable {
    enum Condition: Sendable, Hashable {
        /// A run's address is withdrawn.
        case withdrawn(InstanceID, token: Int64)
        /// Some ingress node may still send requests to a withdrawn run.
        case undropped(InstanceID, token: Int64)
        /// A withdrawn run still has requests of some ingress node.
        case finishing(InstanceID, token: Int64)
        /// All instances of a component have started, and not all are healthy.
        case started(String)
        /// A run has not become healthy or has not taken over.
        case unready(InstanceID, token: Int64, introduced: Int?, generation: Int)
        /// A new run has been healthy since that time of its report.
        case healthy(InstanceID, token: Int64, since: Timestamp)
        /// A run has passed its check since that time of its report, and Docker would not have probed it yet.
        case passing(InstanceID, token: Int64, since: Timestamp)
        /// A run of a launch has been up since that time of its report, and is not ready.
        case slow(InstanceID, token: Int64, since: Timestamp)
        /// An old run has not yet made way for the one that replaces it in place.
        case ending(InstanceID, token: Int64)
        /// A revision finds no node for an instance.
        case unplaced(InstanceID, revision: Int)
        /// A node has not passed the preflight for an instance's revision.
        case unprepared(InstanceID, revision: Int)
        /// A primary has the order to hand over.
        case handingOver(InstanceID, token: Int64)
        /// The node of an instance whose volumes are copies is lost.
        case lostCopy(InstanceID, token: Int64)
        /// A scheduled run has not ended.
        case running(InstanceID, token: Int64)
    }

    private let uptime: Int64
    private let earlier: [Condition: Int64]
    /// The starts of the clocks that this round has asked for.
    private(set) var starts: [Condition: Int64] = [:]
    /// The next moment at which an answer changes.
    private(set) var wakeAt: Int64?

    init(continuing earlier: [Condition: Int64] = [:], at uptime: Int64) {
        self.earlier = earlier
        self.uptime = uptime
    }

    mutating func hasHeld(_ condition: Condition, for milliseconds: Int64) -> Bool {
        let start = earlier[condition] ?? uptime
        starts[condition] = start
        if uptime - start >= milliseconds { return true }
        wake(after: milliseconds - (uptime - start))
        return false
    }

    /// Asks for another round, within a day at the latest.
    mutating func wake(after milliseconds: Int64) {
        wakeAt = min(wakeAt ?? .max, uptime + min(max(0, milliseconds), 86_400_000))
    }
}
