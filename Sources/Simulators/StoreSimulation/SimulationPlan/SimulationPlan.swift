/// Draws a simulated run from a seed: its settings (``Swarm``), its faults (``FaultSchedule``) and its clients' requests
/// (``Workload``). ``Census`` counts which of them really happened. ``SimulatedCluster`` carries the run out.

@_exported import Replica

/// The options that determine a run.
public struct SimulationOptions: Sendable {
    public var seed: UInt64
    /// How long faults last and clients work; the cluster is then healed and must come to rest.
    public var virtualSeconds: Int
    /// Voters that the cluster begins with; 1 to 7.
    public var members: Int
    /// The kinds of faults that may happen; nil: about half of them, drawn by the seed.
    public var faults: [FaultKind]?
    /// If set, only these faults of the schedule happen. Leaving out the others does not change them, so a failure can be
    /// narrowed down.
    public var onlyFaults: Set<FaultReference>?
    /// Users and roles change meanwhile, and requests have callers. A seed gives another run with this than without.
    public var logins: Bool

    public init(
        seed: UInt64, virtualSeconds: Int = 60, members: Int = 3, faults: [FaultKind]? = nil,
        onlyFaults: Set<FaultReference>? = nil, logins: Bool = false
    ) {
        precondition((1...7).contains(members) && virtualSeconds > 0, "1 to 7 members and at least a second")
        self.seed = seed
        self.virtualSeconds = virtualSeconds
        self.members = members
        self.faults = faults
        self.onlyFaults = onlyFaults
        self.logins = logins
    }
}
