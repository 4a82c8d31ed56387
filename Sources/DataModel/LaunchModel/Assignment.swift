/// The engine's order to a node to hold an instance. The revision that created its key is the **token** of its runs.
/// The token grows with each new assignment on any node, so a service that remembers the highest token can refuse a
/// stale run.
public struct Assignment: Record {
    public var instance: InstanceID
    /// The revision that created the assembly's specification.
    public var launch: Int64
    /// An increase tells the agent to forget past failures and try again.
    public var generation: Int
    /// false: keep the place and the logs, but run nothing.
    public var run: Bool
    @Boxed public var component: ComponentSpecification
    /// The assembly's revision that last changed how the component runs; nil for 1. When it changes, the agent ends the
    /// old run, forgets its failures or completion, and starts a new one in the same directory.
    public var revision: Int?
    /// An increase tells the agent to end the run, forget its failures and start it again; nil for 0.
    public var restart: Int?
    /// The variables of each bound component. When they change, the agent reacts as the ``Binding`` says.
    public var bound: [String: [String: String]]?
    /// Increases with each change of ``bound``; nil for 0.
    public var boundVersion: Int?
    /// The secret inputs that the component uses. The agent keeps them out of its own log.
    public var secretValues: [String]?
    /// The assembly's organisation; nil in an open cluster.
    public var organisation: String?
    /// The permissions of that organisation; nil in an open cluster. The engine keeps them up to date. A change
    /// restarts nothing, and counts from the next start. An agent of a secure cluster reads nil as none.
    public var permissions: Permissions?
    /// The organisation's login for the component's image. The engine keeps it up to date, which restarts nothing.
    public var registryLogin: RegistryCredentials?
    /// Set if the assignment is one run of a scheduled job.
    public var scheduled: ScheduledStart?
    /// The content that its volumes get before the first run. The engine clears this field when the volumes are filled.
    public var seed: VolumeSeed?
    /// The run is the primary, and is to run its command `hand-over`; nil for false.
    public var handsOver: Bool?
    /// The other organisations that bind the component. The engine keeps them up to date, which restarts nothing.
    public var guests: Guests?
    /// The image's `HEALTHCHECK` may be meant for another component, so it counts only once the run has passed it; nil for
    /// false. The engine keeps this up to date, which restarts nothing.
    public var doubtsImageCheck: Bool?
    /// The run is on probation in an update, so each port with a route must accept a connection before its own check counts;
    /// nil for false. The engine keeps this up to date, which restarts nothing.
    public var provesRoutes: Bool?
    public var notes: Notes?

    public init(instance: InstanceID, launch: Int64, generation: Int, run: Bool, component: ComponentSpecification) {
        self.instance = instance
        self.launch = launch
        self.generation = generation
        self.run = run
        self.component = component
    }
}
