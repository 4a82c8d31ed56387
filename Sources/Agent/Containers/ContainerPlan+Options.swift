import Glibc
import LaunchModel
import LocalNode
import NIOCore

/// Passes a component's `options` on to the engine.
extension ContainerPlan {
    /// Call it after the confinement is imposed, to which it only adds.
    mutating func apply(_ options: ContainerOptions, to run: PreparedRun, nodeAddress: String, engine: EngineTraits) {
        let needed = run.component.neededPermissions(assembly: run.key.instance.assembly)
        isPrivileged = needed.contains { $0.permission == .privileged }
        var host = settings.hostConfig
        let isOnBridge = host.networkMode != "host"
        // A program may keep its data under the host's name, so the name must not change with each run.
        let usual = "\(run.key.instance.component.prefix(56))-\(run.key.instance.index)"
        settings.hostname = options.hostname ?? (isOnBridge ? usual : nil)
        host.`init` = options.hasInit
        host.readonlyRootfs = options.isReadOnly
        host.tmpfs = options.tmpfs
        if engine.isPodman, options.hasNoScratch == true { host.closeScratchFolders() }
        host.weigh(cpuShares: options.cpuShares, isConfined: isConfined)
        host.ulimits = options.ulimits
        host.pidsLimit = options.pidsLimit
        host.groupAdd = options.groupAdd
        host.securityOpt = Self.joined(host.securityOpt, options.securityOpt)
        host.capDrop = Self.joined(host.capDrop, options.capDrop).map { $0.contains("ALL") ? ["ALL"] : $0 }
        let hosts = options.extraHosts?.map {
            $0.replacing(":" + ContainerOptions.nodeAddress, with: ":" + Self.address(of: nodeAddress))
        }
        host.extraHosts = Self.joined(hosts, host.extraHosts)
        if isOnBridge { host.extraHosts = Self.joined(host.extraHosts, Self.ownName(of: run, options)) }
        (host.dns, host.dnsSearch, host.dnsOptions) = (options.dns, options.dnsSearch, options.dnsOpt)
        if run.key.instance.trial != nil {
            // Without a server of its own, the engine may ask the node's resolver on the container's behalf.
            if !run.isPreviewWithInternet { host.dns = [TrialContract.nameServer] }
            // When memory runs out, the kernel kills a copy before any of production.
            host.oomScoreAdj = 1_000
        }
        // The agent's plan refuses these options without their permission. Leaving them out here is a second safeguard.
        if isConfined != true {
            host.capAdd = options.capAdd
            host.sysctls = options.sysctls
            host.privileged = options.isPrivileged
            host.devices = options.devices?.map(ContainerSettings.Device.init)
            if options.nodeNamespaces?.contains("pid") == true { host.pidMode = "host" }
            if options.nodeNamespaces?.contains("ipc") == true { host.ipcMode = "host" }
        }
        if run.key.instance.trial != nil, run.component.container?.hasOwnBridge == true {
            // The TTL of 1 isolates the copy until its `PacketLock` is loaded: the node forwards such a packet only if the
            // isolation rules raise its TTL.
            locksPackets = true
            var sysctls: [String: String] = host.sysctls ?? [:]
            sysctls["net.ipv4.ip_default_ttl"] = "1"
            host.sysctls = sysctls
        }
        settings.hostConfig = host
        settings.tty = options.hasTerminal
        settings.openStdin = options.keepsInputOpen
        settings.addDockersDefaults(on: engine, isConfined: isConfined)
        if engine.isPodman {
            settings.addDockersProcess(
                imageUser: run.imageUser, imageVariables: run.imageVariables, isConfined: isConfined)
        }
        holdsInput = engine.isPodman && options.keepsInputOpen == true && options.hasTerminal != true
        sharesPids = engine.sharesPids
        postStart = options.postStart?.map(confined)
        preStop = options.preStop?.map(confined)
        if isOnBridge, hasNames == true, geteuid() == 0 { answerNames(of: run, on: engine) }
    }

    /// A hook has no more privileges than its container. The agent's plan refuses such a hook, and this is a second
    /// safeguard.
    private func confined(_ hook: ContainerHook) -> ContainerHook {
        var hook = hook
        if isConfined == true { (hook.user, hook.isPrivileged) = (nil, nil) }
        return hook
    }

    /// Returns the line of /etc/hosts by which the only service of a compose file calls itself. It has no names otherwise.
    private static func ownName(of run: PreparedRun, _ options: ContainerOptions) -> [String]? {
        let name = run.key.instance.component
        guard run.component.hasNames != true, run.component.followsCompose, options.hostname != name,
            options.extraHosts?.contains(where: { $0.hasPrefix(name + ":") }) != true
        else { return nil }
        return ["\(name):127.0.0.1"]
    }

    private mutating func answerNames(of run: PreparedRun, on engine: EngineTraits) {
        // The attendant serves no DNS in a container that declares port 53, because the container's own DNS server needs
        // that port.
        let ports = (run.component.ports ?? []).compactMap { $0.inside ?? $0.number } + run.exposedPorts.map(\.number)
        guard !ports.contains(53) else { return }
        let ofNode = ResolverFile.ofNode()
        let servers = (settings.hostConfig.dns ?? ofNode.servers).filter { !NameServer.addresses.contains($0) }
        nameServers = servers
        if run.seat?.address != nil, !engine.isPodman { nameServerAddress = NameServer.addressBehindDocker }
        // Without known upstream servers, leave the container's DNS settings to the engine, which then chooses its own.
        guard !servers.isEmpty else { return }
        settings.hostConfig.dns = [nameServerAddress ?? NameServer.address] + servers
        settings.hostConfig.dnsSearch = settings.hostConfig.dnsSearch ?? ofNode.domains
    }

    private static func joined(_ first: [String]?, _ second: [String]?) -> [String]? {
        var seen: Set<String> = []
        let all = ((first ?? []) + (second ?? [])).filter { seen.insert($0).inserted }
        return all.isEmpty ? nil : all
    }

    private static func address(of host: String) -> String {
        (try? SocketAddress.makeAddressResolvingHost(host, port: 0))?.ipAddress ?? host
    }
}
