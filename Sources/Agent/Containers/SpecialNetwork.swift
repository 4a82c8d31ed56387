import AgentCore
import Guard
import LaunchModel
import LocalNode
import Waiting

/// The network of a container without a bridge of its own: none, or that of another instance on this node.
///
/// The plan names the owner's instance and not its container, so a later `megam run` finds the owner's present run.
struct SpecialNetwork: Codable, Sendable {
    /// The running container whose network is joined.
    struct Owner: Sendable {
        var id: String
        /// Its run's directory.
        var path: String
        var settings: ContainerSettings

        var hasEnded: Bool {
            guard let note = ContainerNote.read(in: path), note.end == nil else { return true }
            return (try? RunDirectory(adopting: path))?.isAttendedDead == true
        }
    }

    /// The folder with the directories of the node's instances.
    var runs: String
    var instance: InstanceID
    /// The component that owns the network; nil for no network.
    var owner: String?
    var isPodman = false

    private static let lookInterval = Duration.milliseconds(250)

    /// Returns nil for a container on the node's network or on its own bridge.
    init?(_ container: ContainerSpecification, of instance: InstanceID, runs: String, isPodman: Bool = false) {
        guard container.network == .bridge, !container.hasOwnBridge else { return nil }
        self.runs = runs
        self.instance = instance
        self.isPodman = isPodman
        owner = container.networkOwner
    }

    private var ownerInstance: InstanceID? { owner.map(instance.sibling) }

    /// Returns the owner's container if it has started and not ended. It goes by files that only the agent writes.
    func findOwner() -> Owner? {
        func record(of instance: InstanceID) -> InstanceRecord? {
            (try? readSmallFile("\(runs)/\(instance)/state")).flatMap { try? InstanceRecord(json: $0) }
        }
        // A former launch of this name may have been another organisation's.
        guard let other = ownerInstance, let theirs = record(of: other), let own = record(of: instance),
            let launch = own.assignment?.launch, theirs.assignment?.launch == launch, theirs.cluster == own.cluster,
            theirs.startedAt != nil
        else { return nil }
        let path = "\(runs)/\(other)/\(RunKey(other, token: theirs.token, attempt: theirs.attempt).directoryName)"
        // Check the plan of the owner's actual run. During an update that run may still be of a revision with `network:
        // host`, and then has no network of its own to share.
        guard let id = ContainerNote.read(in: path)?.id, let run = try? RunDirectory(adopting: path),
            let plan = try? ContainerPlan(environment: run.specification.environment), plan.specialNetwork == nil,
            plan.settings.hostConfig.networkMode != "host"
        else { return nil }
        let found = Owner(id: id, path: path, settings: plan.settings)
        return found.hasEnded ? nil : found
    }

    /// Returns once the owner runs, or at once if there is none.
    func awaitOwner(progress: PreparedRun.Progress) async throws {
        guard let other = ownerInstance, findOwner() == nil else { return }
        progress("waits for \(other) to run on this node, because it shares that network")
        try await poll(every: Self.lookInterval) { findOwner() != nil }
    }

    /// Stops a sharer's run when its owner has ended. The agent restarts a stopped run under every restart policy, and
    /// counts no failure.
    static func stopRun(at path: String, after owner: Owner) async {
        guard (try? await poll(every: lookInterval, until: { owner.hasEnded })) != nil else { return }
        do {
            guard ContainerNote.read(in: path)?.end == nil else { return }
            RunLog.say("the container whose network this one shares has ended, so this one stops too")
            try RunDirectory(adopting: path).requestStop()
        } catch { RunLog.say("\(error)") }
    }

    /// Changes the settings of a container on a bridge into those of this network. Returns the owner, if there is one.
    ///
    /// - Parameter reachesMetadata: whether the container may call the metadata addresses.
    func connect(_ settings: inout ContainerSettings, on engine: ContainerEngine, reachesMetadata: Bool) async throws
        -> Owner?
    {
        settings.leaveBridge()
        guard let other = ownerInstance else { return nil }
        guard let found = findOwner(), let network = try await engine.network(of: found.id) else {
            throw AgentError("\(other), whose network it shares, is not running on this node")
        }
        // The isolation rules identify a shared network by its owner's MAC address.
        guard reachesMetadata || found.settings.macPrefix != .metadata else {
            throw AgentError("\(other) still has the network of the revoked permission metadata; restart it")
        }
        settings.join(found, isPodman ? network : nil)
        return found
    }
}

extension ContainerPlan {
    /// Notes a special network, as the last step of the plan. The MAC address stays, because it records how the run is
    /// isolated.
    mutating func use(_ network: SpecialNetwork?, options: ContainerOptions?) {
        guard let network else { return }
        specialNetwork = network
        settings.hostConfig.networkMode = "none"
        // The owner's attendant answers DNS in a shared network.
        nameServers = nil
        settings.hostConfig.dns = options?.dns
        settings.hostConfig.dnsSearch = options?.dnsSearch
    }
}

extension ContainerSettings {
    mutating func leaveBridge() {
        hostConfig.networkMode = "none"
        hostConfig.portBindings = [:]
        exposedPorts = [:]
        macAddress = nil
        networkingConfig = nil
    }

    /// Puts the container into the owner's network, with the owner's host name, hosts file and resolver.
    ///
    /// - Parameter network: the owner's files on podman; nil on Docker, which shares them by itself.
    mutating func join(_ owner: SpecialNetwork.Owner, _ network: NetworkFiles?) {
        // Docker refuses these beside `container:`.
        hostname = nil
        hostConfig.extraHosts = nil
        (hostConfig.dns, hostConfig.dnsSearch, hostConfig.dnsOptions) = (nil, nil, nil)
        hostConfig.networkMode = "container:\(owner.id)"
        guard let network else { return }
        // podman would not remove the owner of a `container:`. Unlike a pid, this path is random and ends with the owner.
        hostConfig.networkMode = "ns:\(network.namespace)"
        hostname = owner.settings.hostname
        // A VPN writes its own name server into the resolver's file.
        for (target, source) in [("/etc/hosts", network.hosts), ("/etc/resolv.conf", network.resolver)]
        where !source.isEmpty && !hostConfig.mounts.contains(where: { $0.target == target }) {
            mount(source, at: target, readOnly: hostConfig.readonlyRootfs == true)
        }
        // Our defaults would undo the owner's own values.
        for name in ["net.ipv4.ip_unprivileged_port_start", "net.ipv4.ping_group_range"] {
            if let value = owner.settings.hostConfig.sysctls?[name] { hostConfig.sysctls?[name] = value }
        }
    }
}

/// The files that make up a running container's network, by the engine's paths. A missing one has the empty text.
struct NetworkFiles: Sendable {
    var namespace: String
    var hosts: String
    var resolver: String
}

extension ContainerEngine {
    /// Returns nil unless the container runs in a network of its own.
    fileprivate func network(of id: String) async throws -> NetworkFiles? {
        struct Settings: Decodable { var sandboxKey: String? }
        struct Container: Decodable {
            var state: ContainerState
            var networkSettings: Settings?
            var hostsPath, resolvConfPath: String?
        }
        let container = try await unlessMissing {
            try await decode(Container.self, from: Request(path: "/containers/\(id)/json"))
        }
        guard let container, container.state.running, let namespace = container.networkSettings?.sandboxKey,
            !namespace.isEmpty
        else { return nil }
        return NetworkFiles(
            namespace: namespace, hosts: container.hostsPath ?? "", resolver: container.resolvConfPath ?? "")
    }
}
