/// A node as its agent describes it. The record stays when the node is lost.
public struct NodeRecord: Record {
    public var name: String
    /// Where others reach the node's components: a host name or an IP address.
    public var address: String
    /// `HOST:PORT` of the agent's own service (logs).
    public var agentAddress: String
    public var zone: String?
    public var labels: [String: String]
    public var capacity: Resources
    /// The version of gulpd.
    public var version: String
    /// The name and number of the only user as whom the agent can run components; nil: it can run them as any user, or is of an
    /// earlier release, which does not say.
    public var onlyUser: [String]?
    /// The names of the agent's ``Feature``s; nil for the first release.
    public var features: [String]?
    /// In a secure cluster, the gaps that the agent found at its start; nil if there are none.
    public var isolationGaps: [IsolationGap]?
    /// The public ed25519 key of the machine's SSH server, if a pool has made the machine.
    public var sshHostKey: String?
    /// Debian's name for the machine's CPU, such as `amd64`; nil before release 0.4.
    public var architecture: String?
    /// While it is set, the node gets no new instances.
    public var fullDisk: FullDisk?
    /// A disk that has little space left. It is only a warning.
    public var fillingDisk: FullDisk?
    /// The TCP ports that the node's ingress holds, and no instance can have.
    public var doorPorts: [Int]?
    /// The machine's public IPv6 address, while its ingress listens there.
    package var doorIPv6: String?
    /// nil unless its gulpd runs as root from the Debian package, of release 0.4 or later.
    public var system: NodeSystem?
    /// nil while the private network and network isolation are off, or if its gulpd cannot follow them.
    public var network: NetworkReport?
    /// nil unless its gulpd can route containers' addresses, which release 0.4 cannot.
    package var addresses: AddressReport?
    /// The agent's loops that keep failing; nil if there are none.
    package var failingControllers: [ControllerFailure]?
    /// The network paths that its probes find broken; nil while all is well, and from release 0.4.
    package var ways: PathReport?
    /// Its observations of the trials that it runs, by their ids; nil for none.
    package var trials: [String: TrialObservation]?

    public init(
        name: String, address: String, agentAddress: String, zone: String? = nil, labels: [String: String] = [:],
        capacity: Resources, version: String, onlyUser: [String]? = nil
    ) {
        self.name = name
        self.address = address
        self.agentAddress = agentAddress
        self.zone = zone
        self.labels = labels
        self.capacity = capacity
        self.version = version
        self.onlyUser = onlyUser
    }
}

/// A node's agent is there, for as long as this is in the store.
public struct NodePresence: Record {
    /// Since when the node has been registered without interruption.
    public var since: Timestamp
    /// The agent's process.
    public var pid: Int32
    /// A random name of that process. It lets two agents detect that they share one lease because a data directory was copied.
    public var process: String?

    public init(since: Timestamp, pid: Int32, process: String? = nil) {
        self.since = since
        self.pid = pid
        self.process = process
    }
}

/// An agent's report on an instance that is assigned to it.
public struct Report: Record {
    public enum State: String, Codable, Sendable, CaseIterable {
        /// Started, and not yet up for long enough to count as running.
        case starting
        case running
        /// It has ended, and is started again after a while.
        case waiting
        /// It has ended with code 0, and its policy wants no restart.
        case completed
        /// It has ended, or could not be started, and is not tried again.
        case failed
        /// It was asked to stop, and has.
        case stopped
    }

    /// How a run ended.
    public struct End: Record {
        public var time: Timestamp
        /// The exit code. Either it or the signal is set, unless the run never started or was lost.
        public var code: Int32?
        public var signal: Int32?
        /// The end in words.
        public var text: String
        /// The last few lines of the log of a run that failed.
        public var lastLines: [String]?

        public init(time: Timestamp, code: Int32? = nil, signal: Int32? = nil, text: String) {
            self.time = time
            self.code = code
            self.signal = signal
            self.text = text
        }
    }

    /// The revision that created the assignment it is about.
    public var token: Int64
    /// The assignment's ``Assignment/generation`` that it is about.
    public var generation: Int
    public var state: State
    /// When the state began.
    public var since: Timestamp
    public var pid: Int32?
    /// When the present run began, or the last one.
    public var startedAt: Timestamp?
    /// The number of restarts in this generation of the assignment.
    public var restarts: Int
    /// How the last run ended.
    public var lastEnd: End?
    /// Why it failed or waits, and what to do.
    public var reason: String?
    /// The reason as values, if the agent refuses to start the instance.
    public var refusals: [Cause]?
    /// The component's outputs: the lines `NAME=VALUE` of its file MEGAM_OUTPUTS.
    public var outputs: [String: String]
    /// How often in a row it has ended by itself soon after its start; nil: not yet, or an earlier release.
    public var failures: Int?
    /// It has failed, and its policy is to run it only once.
    public var hasFailedForGood: Bool?
    /// The ``Assignment/revision``, ``Assignment/restart`` and ``Assignment/boundVersion`` that the state is about.
    /// They keep their old values for as long as a run that must be replaced is alive.
    public var revision: Int?
    public var restart: Int?
    public var boundVersion: Int?
    /// The numbers of the instance's ports at the node's address, by name.
    public var ports: [String: Int]?
    /// The container's address in its node's subnet; nil if other nodes cannot route to it.
    public var address: String?
    /// Set while the health check fails beyond its threshold and grace: the answer that it got. The state is then
    /// `starting`, because earlier releases know no other state for a live run that does not count as running.
    public var unhealthy: String?
    /// The TCP ports among ``ports`` at which the run's organisation does not listen. No route leads there; nil for none.
    public var closedPorts: [Int]?
    /// The ``closedPorts`` at which somebody else listens; nil for none.
    public var foreignPorts: [Int]?
    /// nil if no run of this revision has crashed, or an earlier release wrote the report.
    public var crashes: Crashes?
    /// The run began while the cluster was open, so it has neither a user nor credentials of its own.
    public var isOpenRun: Bool?
    /// The instance's directory holds the data of its image's `VOLUME`s, so an update should keep it on its node.
    public var hasImageData: Bool?
    /// The run passes its component's check `primary`; nil for false.
    public var isPrimary: Bool?
    /// The run was still healthy when its agent learned that its probation is over; nil for false.
    public var isStable: Bool?
    /// The age of the run at which Docker would have seen it pass its image's `HEALTHCHECK`; nil unless it passes that.
    public var imageProbeAgeMilliseconds: Int64?

    /// Whether the report stays true when the node is lost. Such a report is not under the agent's lease.
    public var isFinal: Bool { state == .completed || (state == .failed && hasFailedForGood == true) }

    /// This many consecutive failures count as a fault that waiting will not solve.
    public static let troublingFailures = 5
    public var isTroubling: Bool { failures ?? 0 >= Self.troublingFailures }

    public init(
        token: Int64, generation: Int, state: State, since: Timestamp, pid: Int32? = nil,
        startedAt: Timestamp? = nil, restarts: Int = 0, lastEnd: End? = nil, reason: String? = nil,
        outputs: [String: String] = [:], failures: Int? = nil, hasFailedForGood: Bool? = nil
    ) {
        self.token = token
        self.generation = generation
        self.state = state
        self.since = since
        self.pid = pid
        self.startedAt = startedAt
        self.restarts = restarts
        self.lastEnd = lastEnd
        self.reason = reason
        self.outputs = outputs
        self.failures = failures
        self.hasFailedForGood = hasFailedForGood
    }
}
