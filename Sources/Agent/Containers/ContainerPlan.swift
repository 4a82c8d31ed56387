import Foundation
import LaunchModel
import LocalNode

/// The attendant's orders. They travel in the environment of the run's specification, which only the agent's user can
/// read. After an upgrade a newer attendant may read an older plan, so new fields must be optional.
struct ContainerPlan: Codable, Sendable {
    var engine: String
    var name: String
    var settings: ContainerSettings
    /// nil for the image's.
    var stopSignal: Int32?
    /// Whether the restart policy depends on how the container has ended.
    var needsExitCode: Bool
    /// Lines for the beginning of the run's log.
    var notices: [String] = []
    /// In a secure cluster, whether it runs as its assembly's user and not as its image's.
    var isConfined: Bool?
    /// Whether it is confined only because it is on the node's network.
    var lacksOnlyBridge: Bool?
    /// Whether the agent needs the container's address and pid in its note; nil for false.
    var hasNames: Bool?
    /// The folder for ``MountPins``.
    var pinFolder: String?
    /// The volumes of which a part is mounted, by their real paths.
    var partlyMounted: [String]?
    /// The paths in the container whose sources are the node's own, or are used by other containers too.
    var nodeTargets, sharedTargets: [String]?
    /// The paths in the container of the volumes that a folder has filled.
    var filledTargets: [String]?
    /// The id of its assembly's user, in a secure cluster.
    var assemblyUser: uid_t?
    /// Whether it needs the permission `privileged`.
    var isPrivileged: Bool?
    /// Set if the attendant answers DNS in the container: the servers that it passes other questions to.
    var nameServers: [String]?
    /// The address at which it does; nil for the usual one.
    var nameServerAddress: String?
    var postStart, preStop: [ContainerHook]?
    /// Whether the engine's pids mean the same processes here; nil for false.
    var sharesPids: Bool?
    /// Whether the attendant must keep the container's input open. podman closes it unless somebody is connected to it.
    var holdsInput: Bool?
    /// The node's files that the container's user must own, because their mode keeps other users out.
    var userFiles: [String]?
    /// Set if the container has no network, or that of another one.
    var specialNetwork: SpecialNetwork?
    /// Whether the container gets a ``PacketLock``, as that of a trial copy does; nil for false.
    var locksPackets: Bool?

    static let filesInside = "/megam/files"
    static let credentialsInside = "/megam/credentials"
    private static let planVariable = "GULP_CONTAINER"
    /// Keeps the container's variables, such as LD_PRELOAD, from acting on the attendant.
    private static let insidePrefix = "GULP_INSIDE_"

    /// Says what would let a confined container run as its image's user.
    var imageUserAdvice: String {
        let bridge = "add `network: bridge` to the component"
        if lacksOnlyBridge == true { return bridge }
        let grant = "ask an admin for the permission \(Permission.containerEngine)"
        return settings.hostConfig.networkMode == "host" ? "\(grant), and \(bridge)" : grant
    }

    /// Reads the result of ``environment()``.
    init(environment: [String: String]) throws {
        self = try JSONDecoder().decode(Self.self, from: Data(environment[Self.planVariable, default: ""].utf8))
        settings.env = environment.filter { $0.key.hasPrefix(Self.insidePrefix) }.values.sorted()
    }

    /// Each of the container's variables gets one of its own, because Linux limits a variable to 128 KiB.
    func environment() throws -> [String: String] {
        var plan = self
        plan.settings.env = []
        var all = [Self.planVariable: String(decoding: try JSONEncoder().encode(plan), as: UTF8.self)]
        for (index, variable) in settings.env.enumerated() { all["\(Self.insidePrefix)\(index)"] = variable }
        return all
    }

    /// Translates a run: paths, ports and addresses become those that the container sees.
    init(
        _ run: PreparedRun, _ container: ContainerSpecification, engine: String, name: String, bridge: Bridge,
        mounts: [FileMounts.Source] = []
    ) {
        let component = run.component
        self.engine = engine
        self.name = name
        stopSignal = component.stopSignal.flatMap(StopSignal.number)
        needsExitCode = component.restart.when != .always
        settings = ContainerSettings(image: container.build)
        var inside = run
        // The node's files are not in the container. Mounting one that the operator replaces by a rename would go stale.
        inside.storeAuthorities = nil
        mountDirectories(of: &inside)
        for (source, mount) in mounts { settings.mount(source, at: mount.path, readOnly: mount.isWritable != true) }
        describe(mounts, of: run)
        settings.hostConfig.shmSize = container.sharedMemoryBytes
        hasNames = component.hasNames
        addHostNames(of: run)
        notices = run.notices
        if container.network == .bridge { notices += bridge.connect(&inside, &settings) }
        settings.entrypoint = component.command.isEmpty ? nil : [component.command]
        settings.cmd = component.arguments.isEmpty ? nil : component.arguments
        // An image's own entry point expects the image's directory, and so does a container whose files have their places.
        let startsInFiles =
            !component.command.isEmpty && !mounts.contains { $0.mount.file != nil && $0.mount.volume == nil }
        settings.workingDir = component.workingDirectory ?? (startsInFiles ? inside.files : nil)
        settings.user = component.user
        settings.env = inside.environment.map { "\($0)=\($1)" }
        settings.limit(millicores: container.limits.millicores, memoryBytes: container.limits.memoryBytes)
        if let limits = run.limits { impose(limits, owner: run.owner) }
        if container.network == .bridge { settings.connect(run) }
    }

    /// The plan must fit into one variable. The agent adds the rest of the names when the container runs.
    private mutating func addHostNames(of run: PreparedRun) {
        var bytesLeft = 48 << 10
        let own = run.component.container?.options?.hostname
        let lines = run.hostNames.filter { $0.name != own }.map { "\($0.name):\($0.address)" }.prefix { line in
            bytesLeft -= line.utf8.count + 3
            return bytesLeft > 0
        }
        settings.hostConfig.extraHosts = lines.isEmpty ? nil : Array(lines)
    }

    private mutating func describe(_ mounts: [FileMounts.Source], of run: PreparedRun) {
        func targets(where isMeant: (VolumeSpecification) -> Bool) -> [String] {
            (run.component.volumes ?? []).filter(isMeant).flatMap { volume in
                [volume.path ?? "/volumes/\(volume.name)"]
                    + mounts.filter { $0.mount.volume == volume.name }.map(\.mount.path)
            }
        }
        nodeTargets = mounts.filter { $0.mount.nodePath != nil }.map(\.mount.path)
        userFiles = mounts.compactMap { source, mount in
            guard mount.variable != nil, mount.uid == nil, let mode = mount.mode else { return nil }
            return mode & 0o004 == 0 ? source : nil
        }
        sharedTargets = targets(where: \.isShared)
        filledTargets = targets { $0.content != nil }
        partlyMounted = mounts.compactMap { source, mount in
            mount.volume == nil
                ? nil : mount.file.map { String(decoding: source.utf8.dropLast($0.utf8.count + 1), as: UTF8.self) }
        }
    }

    private mutating func impose(_ limits: PreparedRun.Limits, owner: ComponentUser?) {
        isConfined = limits.isConfined
        lacksOnlyBridge = limits.lacksOnlyBridge
        pinFolder = limits.pinFolder
        assemblyUser = limits.assemblyUser?.uid
        if limits.isConfined {
            settings.user = "\(owner?.uid ?? geteuid()):\(owner?.gid ?? getegid())"
            settings.hostConfig.capDrop = ["ALL"]
            settings.hostConfig.securityOpt = ["no-new-privileges"]
        } else if !limits.reachesMetadata {
            // With raw sockets it could forge the MAC address that the packet filter lets through.
            settings.hostConfig.capDrop = ["NET_RAW"]
        }
    }

    private mutating func mountDirectories(of run: inout PreparedRun) {
        run.outputs = mountDirectory(of: run.outputs, at: "/megam/outputs", readOnly: false)
        run.bindings = run.bindings.map { mountDirectory(of: $0, at: "/megam/bindings", readOnly: true) }
        if let socket = run.variables["MEGAM_METRICS"] {
            run.variables["MEGAM_METRICS"] = mountDirectory(of: socket, at: "/megam/metrics", readOnly: true)
        }
        if let credentials = run.credentials {
            settings.mount(credentials, at: Self.credentialsInside, readOnly: true)
            run.credentials = Self.credentialsInside
        }
        run.files = run.files.map { mount($0, at: Self.filesInside) }
        for volume in run.component.volumes ?? [] {
            guard let source = run.volumes.removeValue(forKey: volume.name), run.component.isMountedWhole(volume) else {
                continue
            }
            let target = volume.path ?? "/volumes/\(volume.name)"
            settings.mount(source, at: target, readOnly: volume.isReadOnly == true)
            run.volumes[volume.name] = target
        }
        for (target, source) in run.imageData.sorted(by: <) { settings.mount(source, at: target) }
    }

    private mutating func mount(_ directory: String, at target: String) -> String {
        settings.mount(directory, at: target)
        return target
    }

    /// Returns the file's path inside. A mount of the file itself would not follow its replacement.
    private mutating func mountDirectory(of file: String, at target: String, readOnly: Bool) -> String {
        let slash = file.lastIndex(of: "/") ?? file.startIndex
        settings.mount(String(file[..<slash]), at: target, readOnly: readOnly)
        return target + file[slash...]
    }
}
