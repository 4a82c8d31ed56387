/// Something that not every agent or engine can do. Each lists the names of its capabilities beside its ``Feature``s.
public struct Capability: Hashable, Sendable {
    /// The program that must have a capability.
    public enum Program: Sendable { case agent, engine }

    public let name: String
    public let program: Program

    // Release 0.5 lacks these, so they are checked during an upgrade.

    /// The agent reports ``Report/isStable``. Without it a run's probation ends by the engine's clock alone.
    public static let confirmsTrials = Capability(name: "confirms-trials", program: .agent)
    /// The agent heeds the registry logins that a preview's build may use.
    public static let loginScopes = Capability(name: "login-scopes", program: .agent)
    /// The agent knows ``Preflight/seed``. Without it a restore stops the run before it fetches.
    public static let fetchesFirst = Capability(name: "fetches-first", program: .agent)
    /// The agent notes a ``VolumeRecord/Filling``, and heeds ``VolumeSeed/undoes``.
    public static let undoing = Capability(name: "undoing", program: .agent)
    /// The engine passes ``VolumeSeed/undoes`` on to the agents, and orders the return to the former data after a failed
    /// restore.
    public static let undoingInEngine = Capability(name: "undoing", program: .engine)
    /// The engine keeps a setting within its `env_file`.
    public static let scopedSettings = Capability(name: "scoped-settings", program: .engine)
    /// The engine reads a compose project whose `COMPOSE_FILE` begins in a subfolder.
    public static let listedFolders = Capability(name: "listed-folders", program: .engine)

    // These depend on the agent's machine and flags.

    /// The agent runs the ingress. Only an agent with the label `door=true` lists this.
    public static let doors = Capability(name: "doors", program: .agent)
    /// The agent may change the packet filter and mount files. Only such a node gets a component with names.
    public static let servesNames = Capability(name: "serves-names", program: .agent)
    /// The agent can bound a process by a cgroup. Only an agent that has cgroup v2, and may use it, lists this.
    public static let limits = Capability(name: "limits", program: .agent)
    /// The agent tests its network paths, also on request.
    public static let probes = Capability(name: "probes", program: .agent)
    /// The agent can isolate a copy. Only an agent that is root in a secure cluster, with a packet filter that works, lists this.
    public static let trialWalls = Capability(name: "trial-walls", program: .agent)

    /// The agent adds `doors` and `trialWalls` if it has them, and removes those that its machine lacks.
    private static let all: [Capability] =
        [
            confirmsTrials, loginScopes, fetchesFirst, undoing, undoingInEngine, scopedSettings, listedFolders,
            servesNames, limits, probes,
        ] + ofRelease05

    /// The names that a program of this release lists.
    public static func names(of program: Program) -> [String] { all.filter { $0.program == program }.map(\.name) }
}

extension NodeRecord {
    /// Whether the node's agent has a capability.
    public func has(_ capability: Capability) -> Bool { features?.contains(capability.name) ?? false }
}
