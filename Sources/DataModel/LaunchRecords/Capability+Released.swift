/// Every agent and engine of release 0.5 or later has these capabilities, so this release does not check them. It still lists
/// their names, because the programs of 0.5 check them during an upgrade.
extension Capability {
    public static let trials = Capability(name: "trials", program: .engine)
    public static let healthHeaders = Capability(name: "health-headers", program: .agent)
    public static let preflights = Capability(name: "preflights", program: .agent)
    public static let pins = Capability(name: "pins", program: .agent)
    public static let pinsInEngine = Capability(name: "pins", program: .engine)
    public static let permissions = Capability(name: "permissions", program: .agent)
    public static let organisations = Capability(name: "organisations", program: .engine)
    public static let ownMachines = Capability(name: "own-machines", program: .engine)
    public static let pools = Capability(name: "pools", program: .engine)
    public static let publicDoors = Capability(name: "public-doors", program: .engine)
    public static let scriptInputs = Capability(name: "script-inputs", program: .agent)
    public static let scriptInputsInEngine = Capability(name: "script-inputs", program: .engine)
    public static let playbooks = Capability(name: "playbooks", program: .agent)
    public static let workflows = Capability(name: "workflows", program: .agent)
    public static let workflowsInEngine = Capability(name: "workflows", program: .engine)
    public static let routes = Capability(name: "routes", program: .engine)
    public static let routeRules = Capability(name: "route-rules", program: .agent)
    public static let routeRulesInEngine = Capability(name: "route-rules", program: .engine)
    public static let schedulesInEngine = Capability(name: "schedules", program: .engine)
    public static let schedules = Capability(name: "schedules", program: .agent)
    public static let names = Capability(name: "names", program: .agent)
    public static let namesInEngine = Capability(name: "names", program: .engine)
    public static let builds = Capability(name: "builds", program: .agent)
    public static let walledBuilds = Capability(name: "walled-builds", program: .agent)
    public static let buildKit = Capability(name: "buildkit", program: .agent)
    public static let buildKitInEngine = Capability(name: "buildkit", program: .engine)
    public static let buildsInEngine = Capability(name: "builds", program: .engine)
    public static let backups = Capability(name: "backups", program: .agent)
    public static let backupsInEngine = Capability(name: "backups", program: .engine)
    public static let limitsInEngine = Capability(name: "limits", program: .engine)
    public static let registries = Capability(name: "registries", program: .agent)
    public static let registriesInEngine = Capability(name: "registries", program: .engine)
    public static let composeFields = Capability(name: "compose-fields", program: .agent)
    public static let composeFieldsInEngine = Capability(name: "compose-fields", program: .engine)
    public static let hooksAndPorts = Capability(name: "hooks-and-ports", program: .agent)
    public static let hooksAndPortsInEngine = Capability(name: "hooks-and-ports", program: .engine)
    public static let networkModes = Capability(name: "network-modes", program: .agent)
    public static let networkModesInEngine = Capability(name: "network-modes", program: .engine)
    public static let offsite = Capability(name: "offsite", program: .agent)
    public static let upkeep = Capability(name: "upkeep", program: .engine)
    public static let releaseKeys = Capability(name: "release-keys", program: .engine)
    public static let incidents = Capability(name: "incidents", program: .engine)
    public static let primaries = Capability(name: "primaries", program: .agent)
    public static let primariesInEngine = Capability(name: "primaries", program: .engine)
    public static let archives = Capability(name: "archives", program: .agent)
    public static let archivesInEngine = Capability(name: "archives", program: .engine)
    public static let forwards = Capability(name: "forwards", program: .agent)
    public static let deployments = Capability(name: "deployments", program: .engine)
    public static let buildControl = Capability(name: "build-control", program: .agent)
    public static let trialCopiesInEngine = Capability(name: "trial-copies", program: .engine)
    public static let trialCopies = Capability(name: "trial-copies", program: .agent)
    public static let gitInEngine = Capability(name: "git", program: .engine)
    public static let git = Capability(name: "git", program: .agent)

    static let ofRelease05: [Capability] = [
        trials, healthHeaders, preflights, pins, pinsInEngine, permissions, organisations, ownMachines, pools,
        publicDoors, scriptInputs, scriptInputsInEngine, playbooks, workflows, workflowsInEngine, routes, routeRules,
        routeRulesInEngine, schedulesInEngine, schedules, names, namesInEngine, builds, walledBuilds, buildKit,
        buildKitInEngine, buildsInEngine, backups, backupsInEngine, limitsInEngine, registries, registriesInEngine,
        composeFields, composeFieldsInEngine, hooksAndPorts, hooksAndPortsInEngine, networkModes, networkModesInEngine,
        offsite, upkeep, releaseKeys, incidents, primaries, primariesInEngine, archives, archivesInEngine, forwards,
        deployments, buildControl, trialCopiesInEngine, trialCopies, gitInEngine, git,
    ]
}
