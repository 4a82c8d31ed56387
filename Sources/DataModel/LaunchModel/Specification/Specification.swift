/// A set of components that a user launches together. The inputs are already substituted into them.
///
/// A value of this type is valid if ``complaint`` finds nothing; a reader of the store checks it before use.
public struct AssemblySpecification: Record {
    public var name: String
    /// The inputs of the launch, including defaults.
    public var inputs: [String: String]
    /// The names of the inputs that a person gave, which an update keeps; nil if an earlier release wrote this.
    public var givenInputs: [String]?
    /// The inputs that the file declares secret or not secret. The name decides for all others.
    public var declaredSecrets: [String: Bool]?
    /// The components, in the order of the file.
    public var components: [ComponentSpecification]
    public var policies: [Policy]?
    /// The outputs of a TOSCA template, each as the JSON of a `Formula`. Only readers such as `megam show` use them.
    public var outputs: [String: String]?
    /// The launch has asked for a machine for every component, and updates keep to that; nil for false.
    public var hasOwnMachines: Bool?
    /// The workflows of a TOSCA template, each as the JSON of a `Workflow`. The engine does not read them.
    public var workflows: [String: String]?
    /// How many of the newest revisions stay when a command writes this one; nil for all.
    public var keepRevisions: Int?
    /// The settings that are merged into this revision, and that the next one keeps; nil for none.
    public var settings: AssemblySettings?
    /// Describes this revision; nil before it is stored, or if an earlier release wrote it.
    public var revision: RevisionNote?

    public init(name: String, inputs: [String: String] = [:], components: [ComponentSpecification]) {
        self.name = name
        self.inputs = inputs
        self.components = components
    }

    /// All instances of all components, in order.
    public var instances: [InstanceID] {
        components.flatMap { component in
            (0..<max(0, component.count)).map {
                InstanceID(assembly: name, component: component.name, index: $0)
            }
        }
    }

    public func component(_ name: String) -> ComponentSpecification? { components.first { $0.name == name } }

    /// The maximum number of instances in an assembly, and so of components.
    public static let maximumInstances = 1_000
}

/// Describes how a component's instances run and what they need.
public struct ComponentSpecification: Record {
    public enum Kind: String, Codable, Sendable, CaseIterable { case process, container }
    public var name: String
    public var kind: Kind
    /// The program: a path, or a name that is looked up in the PATH of ``environment`` (or the usual one).
    /// A container has the empty text here if it keeps its image's entry point.
    public var command: String
    public var arguments: [String]
    public var environment: [String: String]
    /// nil: a directory of the run's own.
    public var workingDirectory: String?
    /// A user's name or number; nil: the agent's own.
    public var user: String?
    /// How many instances run. With 0 none does, and their volumes stay.
    public var count: Int
    public var restart: RestartPolicy
    /// The inputs of a TOSCA host's scripts, if the template has a secret: pieces of one text that only the runner reads.
    /// They are no part of the files, which are not sealed.
    public var scriptInputs: [String]?
    public var requirements: Requirements
    /// Components that must run before this one starts.
    public var dependsOn: [String]
    /// The components of ``dependsOn`` that need only have started. Their health is awaited for a short time.
    public var awaitsStartOf: [String]?
    public var onDisconnect: OnDisconnect
    /// How long an instance must have been up to count as running.
    public var readyAfterMilliseconds: Int64
    /// How long after its stop signal an instance is killed.
    public var stopGraceMilliseconds: Int64
    /// The name of the signal that asks an instance to end; nil: SIGTERM, or its image's. See ``StopSignal``.
    public var stopSignal: String?
    /// Set if and only if the kind is `container`.
    public var container: ContainerSpecification?
    /// The most that all processes of an instance may use together; nil for no limit. A container has its own.
    public var processLimits: Resources?
    public var health: HealthCheck?
    /// Set if one instance at a time is the primary, and the others are its replicas.
    public var primary: PrimaryRule?
    /// The terms on which other assemblies bind it.
    public var offer: Offer?
    public var volumes: [VolumeSpecification]?
    public var backup: BackupSpecification?
    /// `backup: none`: the cluster adds no backup of its own accord; nil for false.
    public var declinesBackup: Bool?
    /// The ``PlatformValues`` that its new runs get, by their variables; nil for none. A change replaces no run.
    public var platformValues: [String: String]?
    /// Set if the component backs itself up.
    public var archive: ArchiveRule?
    /// The files that travel with the component. `MEGAM_FILES` has their path.
    public var files: FileBundle?
    public var secrets: [SecretReference]?
    public var ports: [PortSpecification]?
    public var binds: [Binding]?
    /// The addresses of its ports at the ingress nodes. A change of them restarts nothing.
    public var routes: [RouteSpecification]?
    /// nil for the defaults.
    public var update: UpdateRule?
    /// The process is the agent's own gulpd, which follows a plan among the files. See ``LifecycleContract``.
    public var runsLifecycle: Bool?
    /// The plan of ``runsLifecycle`` has Ansible playbooks.
    public var runsPlaybooks: Bool?
    /// The plan of ``runsLifecycle`` takes part in workflows.
    public var runsWorkflows: Bool?
    /// `kind: job`: an instance is ready only when it has ended with exit code 0. ``kind`` says how it runs.
    public var isJob: Bool?
    /// The assembly has `names: true`: this component reaches others by name, and they reach it. See ``NameRecord``.
    public var hasNames: Bool?
    /// More names by which the assembly's components reach this one.
    public var aliases: [String]?
    /// The assembly's containers that share one of these reach all ports of this one, and the others none. With nil, as in
    /// release 0.4, all reach its declared ports.
    public var networks: [String]?
    /// The file's `cross-networks`: whether containers that share no network reach its declared ports; nil for false.
    public var crossesNetworks: Bool?
    /// The file's `own-addresses`: whether the container finds its own address under its name; nil for false.
    public var findsOwnAddress: Bool?
    /// The variables of ``environment`` whose values refer to bindings or secrets, as in `${db.host}`, sorted.
    public var templatedVariables: [String]?
    /// The times at which a job runs; nil for a job that runs once for each revision that changes it.
    public var schedule: JobSchedule?
    /// The revision of the component's last `megam restart`. No file has it, and later revisions carry it on.
    public var restartedByRevision: Int?

    /// The limits of its container or of its processes, in which 0 stands for none.
    public var limits: Resources { container?.limits ?? processLimits ?? Resources() }

    public init(
        name: String, kind: Kind = .process, command: String, arguments: [String] = [],
        environment: [String: String] = [:], workingDirectory: String? = nil, user: String? = nil, count: Int = 1,
        restart: RestartPolicy = RestartPolicy(), requirements: Requirements = Requirements(),
        dependsOn: [String] = [], onDisconnect: OnDisconnect = .keep, readyAfterMilliseconds: Int64 = 1_000,
        stopGraceMilliseconds: Int64 = 10_000, stopSignal: String? = nil
    ) {
        self.name = name
        self.kind = kind
        self.command = command
        self.arguments = arguments
        self.environment = environment
        self.workingDirectory = workingDirectory
        self.user = user
        self.count = count
        self.restart = restart
        self.requirements = requirements
        self.dependsOn = dependsOn
        self.onDisconnect = onDisconnect
        self.readyAfterMilliseconds = readyAfterMilliseconds
        self.stopGraceMilliseconds = stopGraceMilliseconds
        self.stopSignal = stopSignal
    }
}

/// Says what happens to an instance while its node cannot reach the store.
public enum OnDisconnect: String, Codable, Sendable, CaseIterable {
    /// It runs on. After the node's lease has expired another may run elsewhere, until the node is back.
    case keep
    /// It is stopped before the node's lease can expire, so two copies never run at once.
    case stop
}

/// Says what happens when an instance ends by itself.
public struct RestartPolicy: Record {
    public enum When: String, Codable, Sendable, CaseIterable {
        case always, never
        /// After an exit code other than 0, or a signal.
        case onFailure = "on-failure"
    }
    public var when: When
    /// Restarts in a row, with less than a minute up between them, after which the instance has failed. See ``limit``.
    public var attempts: Int
    /// The pause before the first restart. It doubles each time, up to fifteen seconds for an instance that is
    /// restarted for ever, and otherwise up to five minutes.
    public var backoffMilliseconds: Int64
    /// The user has set ``attempts``. nil: nobody has, or an earlier release wrote this.
    public var hasOwnLimit: Bool?

    /// The number of attempts that is stored if the user sets none.
    public static let usualAttempts = 5

    /// After how many restarts in a row the instance has failed; nil: never.
    ///
    /// `always` gives up only if the user has said when. An earlier release stored its default of five without a mark.
    public var limit: Int? {
        when == .always && hasOwnLimit != true && attempts == Self.usualAttempts ? nil : attempts
    }

    /// - Parameter attempts: nil for the usual number, which `always` does not heed.
    public init(when: When = .always, attempts: Int? = nil, backoffMilliseconds: Int64 = 1_000) {
        self.when = when
        self.attempts = attempts ?? Self.usualAttempts
        self.backoffMilliseconds = backoffMilliseconds
        hasOwnLimit = attempts == nil ? nil : true
    }
}

/// The conditions that a node must meet to get an instance.
public struct Requirements: Record {
    public var resources: Resources
    /// nil: any zone.
    public var zone: String?
    /// Labels that the node must have, with these values.
    public var labels: [String: String]
    /// The name of a machine that only this assembly uses; nil for a share of any node. See ``Reservation``.
    public var machine: String?

    public init(resources: Resources = Resources(), zone: String? = nil, labels: [String: String] = [:]) {
        self.resources = resources
        self.zone = zone
        self.labels = labels
    }
}
