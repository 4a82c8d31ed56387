/// Something that agents or engines of release 0.2 cannot do. Newer ones list its name beside their ``Feature``s.
public struct Capability: Hashable, Sendable {
    /// The program that must have a capability.
    public enum Program: Sendable { case agent, engine }

    public let name: String
    public let program: Program

    /// The engine knows `kind: job` and `update.stable-for`.
    public static let trials = Capability(name: "trials", program: .engine)
    /// The agent reports ``Report/isStable``. Without it a trial ends by the engine's clock alone.
    public static let confirmsTrials = Capability(name: "confirms-trials", program: .agent)
    /// The agent heeds the registry logins that a preview's build may use. Release 0.5 lacks this.
    public static let loginScopes = Capability(name: "login-scopes", program: .agent)
    /// The agent knows ``Preflight/seed``. Without it a restore stops the run before it fetches.
    public static let fetchesFirst = Capability(name: "fetches-first", program: .agent)
    /// The agent notes a ``VolumeRecord/Filling``, and heeds ``VolumeSeed/undoes``.
    public static let undoing = Capability(name: "undoing", program: .agent)
    /// The engine passes these on to the agents, and orders the return after a failed restore.
    public static let undoingInEngine = Capability(name: "undoing", program: .engine)
    /// The agent knows `health.host` and `health.headers`.
    public static let healthHeaders = Capability(name: "health-headers", program: .agent)
    /// The agent answers a ``Preflight``. Without it the engine replaces a run unchecked.
    public static let preflights = Capability(name: "preflights", program: .agent)
    /// The agent answers an ``ImageLookup``, and runs the pinned build of an image.
    public static let pins = Capability(name: "pins", program: .agent)
    /// The engine passes an image's pin on to the agents.
    public static let pinsInEngine = Capability(name: "pins", program: .engine)
    /// The agent heeds ``Assignment/permissions``.
    public static let permissions = Capability(name: "permissions", program: .agent)
    /// The engine heeds ``OrganisationRules``.
    public static let organisations = Capability(name: "organisations", program: .engine)
    /// The engine heeds a ``Reservation``.
    public static let ownMachines = Capability(name: "own-machines", program: .engine)
    /// The engine makes and deletes the machines of pools.
    public static let pools = Capability(name: "pools", program: .engine)
    /// The engine opens the firewall for public doors, and knows a cluster's address and role. Release 0.3 lacks this too.
    public static let publicDoors = Capability(name: "public-doors", program: .engine)
    /// The agent gives ``ComponentSpecification/scriptInputs`` to the runner of scripts.
    public static let scriptInputs = Capability(name: "script-inputs", program: .agent)
    /// The engine passes them on to the agents.
    public static let scriptInputsInEngine = Capability(name: "script-inputs", program: .engine)
    /// The agent's gulpd runs the playbooks of a TOSCA template.
    public static let playbooks = Capability(name: "playbooks", program: .agent)
    /// The agent's gulpd takes part in the workflows of a TOSCA template.
    public static let workflows = Capability(name: "workflows", program: .agent)
    /// The engine keeps ``AssemblySpecification/workflows`` when it rolls back.
    public static let workflowsInEngine = Capability(name: "workflows", program: .engine)
    /// The engine publishes routes, and waits for the doors.
    public static let routes = Capability(name: "routes", program: .engine)
    /// The agent's door heeds wildcards, the rules of routes and trusted proxies.
    public static let routeRules = Capability(name: "route-rules", program: .agent)
    /// The engine passes these on to the doors, and leads routes to exposed ports.
    public static let routeRulesInEngine = Capability(name: "route-rules", program: .engine)
    /// The agent runs a door. Only an agent with the door's label lists this.
    public static let doors = Capability(name: "doors", program: .agent)
    /// The engine knows a count of 0, `megam restart` and `schedule`.
    public static let schedulesInEngine = Capability(name: "schedules", program: .engine)
    /// The agent heeds ``Assignment/scheduled``.
    public static let schedules = Capability(name: "schedules", program: .agent)
    /// The agent knows `names`, references in `env`, and a container's `shm-size`, `mounts`, UDP and `from-image`.
    public static let names = Capability(name: "names", program: .agent)
    /// The engine passes these on to the agents, and publishes ``NameRecord``s.
    public static let namesInEngine = Capability(name: "names", program: .engine)
    /// The agent may change the packet filter and mount files. Only such a node gets a component with names.
    public static let servesNames = Capability(name: "serves-names", program: .agent)
    /// The agent answers a ``BuildOrder``, and loads the images of ``ImageBuild``.
    public static let builds = Capability(name: "builds", program: .agent)
    /// The agent heeds ``BuildOrder/closesMetadata``. Release 0.3 lacks this too.
    public static let walledBuilds = Capability(name: "walled-builds", program: .agent)
    /// The agent builds with BuildKit, and knows ``ImageBuild/newerField`` and a context's modes and links. Release 0.4
    /// lacks this too.
    public static let buildKit = Capability(name: "buildkit", program: .agent)
    /// The engine keeps these fields when it rolls back.
    public static let buildKitInEngine = Capability(name: "buildkit", program: .engine)
    /// The engine passes an ``ImageBuild`` on to the agents.
    public static let buildsInEngine = Capability(name: "builds", program: .engine)
    /// The agent backs up, exports and imports volumes, and heeds ``Assignment/seed``.
    public static let backups = Capability(name: "backups", program: .agent)
    /// The engine passes `backup` and ``MoveOrder/seed`` on to the agents.
    public static let backupsInEngine = Capability(name: "backups", program: .engine)
    /// The agent can bound a process by a cgroup. Only an agent that has cgroup v2, and may use it, lists this.
    public static let limits = Capability(name: "limits", program: .agent)
    /// The engine passes ``ComponentSpecification/processLimits`` on to the agents.
    public static let limitsInEngine = Capability(name: "limits", program: .engine)
    /// The agent pulls with ``Assignment/registryLogin``.
    public static let registries = Capability(name: "registries", program: .agent)
    /// The engine passes ``RegistryLogins`` on to the agents.
    public static let registriesInEngine = Capability(name: "registries", program: .engine)
    /// The agent knows shared and read-only volumes, their content, their `mounts`, and a container's `options`. Release
    /// 0.3 lacks this too.
    public static let composeFields = Capability(name: "compose-fields", program: .agent)
    /// The engine passes these on to the agents, places the users of a volume together, and knows `update.order`.
    public static let composeFieldsInEngine = Capability(name: "compose-fields", program: .engine)

    /// The agent runs a container's hooks, chooses a port from a range, and opens an exposed port for a route where there
    /// are no names. Release 0.4 lacks this too.
    public static let hooksAndPorts = Capability(name: "hooks-and-ports", program: .agent)
    /// The engine passes these on to the agents.
    public static let hooksAndPortsInEngine = Capability(name: "hooks-and-ports", program: .engine)

    /// The agent runs a container in another one's network, or in none. Release 0.4 lacks this too.
    public static let networkModes = Capability(name: "network-modes", program: .agent)
    /// The engine passes these on to the agents, and places the containers of a network together.
    public static let networkModesInEngine = Capability(name: "network-modes", program: .engine)

    /// The agent backs up to the cluster's bucket, and asks the repository for the newest backup. Release 0.3 lacks this too.
    public static let offsite = Capability(name: "offsite", program: .agent)
    /// The engine carries out rollouts, drains with data, and orders that wait for a node.
    public static let upkeep = Capability(name: "upkeep", program: .engine)
    /// The engine checks the signature of a new cluster's packages. Release 0.4 lacks this too.
    public static let releaseKeys = Capability(name: "release-keys", program: .engine)

    /// The engine opens incidents, and sends their messages.
    public static let incidents = Capability(name: "incidents", program: .engine)

    /// The agent knows `primary`, `offer`, and bindings to other assemblies. Release 0.3 lacks this too.
    public static let primaries = Capability(name: "primaries", program: .agent)
    /// The engine heeds these, and volumes that are copies.
    public static let primariesInEngine = Capability(name: "primaries", program: .engine)

    /// The agent leads to the archives in the cluster's bucket, and heeds a ``VolumeSeed/Replay``. Release 0.4 lacks this too.
    public static let archives = Capability(name: "archives", program: .agent)
    /// The engine passes `archive` on to the agents, and ends all runs before a restore from it.
    public static let archivesInEngine = Capability(name: "archives", program: .engine)
    /// The agent connects a person to a port of a run. Release 0.4 lacks this too.
    public static let forwards = Capability(name: "forwards", program: .agent)
    /// The agent tests the ways of its traffic, also on request. Release 0.4 lacks this too.
    public static let probes = Capability(name: "probes", program: .agent)
    /// The engine drives deployments, and keeps an assembly's settings when it rolls back. Release 0.4 lacks this too.
    public static let deployments = Capability(name: "deployments", program: .engine)
    /// The agent heeds ``BuildOrder/seenLines`` and ``BuildOrder/isCancelled``. Release 0.4 lacks this too.
    public static let buildControl = Capability(name: "build-control", program: .agent)
    /// The engine drives trials, and keeps their copies from production. Release 0.4 lacks this too.
    public static let trialCopiesInEngine = Capability(name: "trial-copies", program: .engine)
    /// The agent measures its backups, and lets a copy's node read the original's. Release 0.4 lacks this too.
    public static let trialCopies = Capability(name: "trial-copies", program: .agent)
    /// The agent can isolate a copy. Only an agent that is root in a secure cluster, with a packet filter that works, lists this.
    public static let trialWalls = Capability(name: "trial-walls", program: .agent)

    /// The engine follows git sources, and deploys previews. Release 0.4 lacks this too.
    public static let gitInEngine = Capability(name: "git", program: .engine)
    /// The agent runs git, calls forges, and knows the builds and the walls of previews. Release 0.4 lacks this too.
    public static let git = Capability(name: "git", program: .agent)

    /// The engine keeps a setting within its `env_file`. Release 0.5 lacks this.
    public static let scopedSettings = Capability(name: "scoped-settings", program: .engine)
    /// The engine reads a compose project whose `COMPOSE_FILE` begins in a subfolder. Release 0.5 lacks this too.
    public static let listedFolders = Capability(name: "listed-folders", program: .engine)

    private static let all = [
        scopedSettings, listedFolders,
        git, gitInEngine,
        trialCopies, trialCopiesInEngine,
        deployments, buildControl,
        archives, archivesInEngine, forwards, probes,
        primaries, primariesInEngine,
        offsite, upkeep, releaseKeys, incidents,
        composeFields, composeFieldsInEngine,
        hooksAndPorts, hooksAndPortsInEngine,
        networkModes, networkModesInEngine,
        limits, limitsInEngine,
        registries, registriesInEngine,
        backups, backupsInEngine,
        builds, buildsInEngine, walledBuilds, buildKit, buildKitInEngine,
        schedules, schedulesInEngine,
        routes, routeRules, routeRulesInEngine,
        confirmsTrials, loginScopes, fetchesFirst, undoing, undoingInEngine,
        trials, healthHeaders, playbooks, workflows, workflowsInEngine, preflights, pins, pinsInEngine, permissions,
        organisations, ownMachines, pools, publicDoors,
        scriptInputs, scriptInputsInEngine, names, namesInEngine, servesNames,
    ]

    /// The names that a program of this release lists.
    public static func names(of program: Program) -> [String] { all.filter { $0.program == program }.map(\.name) }
}

extension NodeRecord {
    /// Whether the node's agent has a capability.
    public func has(_ capability: Capability) -> Bool { features?.contains(capability.name) ?? false }
}
