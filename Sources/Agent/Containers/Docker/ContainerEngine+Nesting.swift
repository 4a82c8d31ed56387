import Foundation

/// A container that runs an engine of its own. It may mount and make namespaces, but has neither the machine's devices nor
/// raw sockets.
package struct NestingSettings: Sendable {
    /// A range of user and group ids inside, and the machine's first id for it.
    package struct IDRange: Encodable, Sendable {
        enum CodingKeys: String, CodingKey {
            case inside = "container_id"
            case outside = "host_id"
            case count = "size"
        }
        var inside, outside, count: UInt32

        package init(inside: UInt32, outside: UInt32, count: UInt32) {
            (self.inside, self.outside, self.count) = (inside, outside, count)
        }
    }

    package var image: String
    package var command: [String]
    package var labels: [String: String] = [:]
    /// The engine's volume for /var/lib/docker.
    package var volume: String
    package var memoryBytes: Int64 = 0
    /// The swap space that it may use beside its memory.
    package var swapBytes: Int64 = 0
    /// The ids of its user namespace; nil for none. Only podman has one for a single container.
    package var ids: IDRange?
    /// It counts only with ``ids``, without which the inner engine could change the machine's network.
    package var sharesNetwork = false
    /// Its address on the engine's bridge; nil for any.
    package var macAddress: String?

    package init(image: String, command: [String], volume: String) {
        (self.image, self.command, self.volume) = (image, command, volume)
    }

    fileprivate static let mostTasks: Int64 = 8_192
    fileprivate static let storage = "/var/lib/docker"
    fileprivate static let capabilities = ["SYS_ADMIN", "NET_ADMIN", "SYS_CHROOT", "MKNOD", "AUDIT_WRITE"]
    fileprivate var totalBytes: Int64 { memoryBytes + swapBytes }
}

extension ContainerEngine {
    /// Whether the engine runs in a user namespace, as an ordinary user's does.
    package func isRootless() async throws -> Bool {
        struct Info: Decodable { var securityOptions: [String]? }
        let info = try await decode(Info.self, from: Request(path: "/info", patience: .minutes(1)))
        return info.securityOptions?.contains("name=rootless") == true
    }

    /// Whether the engine is set to masquerade the containers on its own bridge.
    package func masqueradesOwnBridge() async throws -> Bool {
        struct Network: Decodable {
            var `internal`: Bool?
            var options: [String: String]?
        }
        let name = try await isPodman() ? "podman" : "bridge"
        let network = try await decode(Network.self, from: Request(path: "/networks/\(name)"))
        let setting = network.options?["com.docker.network.bridge.enable_ip_masquerade"]
        return network.internal != true && setting != "false"
    }

    /// Creates a container that is deleted when it ends, and returns its id.
    package func create(_ settings: NestingSettings, named name: String) async throws -> String {
        struct Created: Decodable { var id: String }
        var request = Request(
            method: .POST, path: "/containers/create", query: ["name": name], body: ForDocker(settings),
            patience: .minutes(10))
        if try await isPodman() {
            request.path = "/libpod/containers/create"
            request.body = ForPodman(settings, name: name)
        }
        return try await decode(Created.self, from: request).id
    }

    /// Deletes a volume of the engine, if it exists.
    package func removeVolume(_ name: String) async throws {
        _ = try await unlessMissing {
            try await send(Request(method: .DELETE, path: "/volumes/\(name)", patience: .minutes(10)))
        }
    }
}

private struct ForDocker: Encodable {
    struct Host: Encodable {
        var binds: [String]
        var memory, memorySwap: Int64
        var capAdd = NestingSettings.capabilities
        var capDrop = ["NET_RAW"]
        var securityOpt = ["seccomp=unconfined", "apparmor=unconfined", "label=disable"]
        /// A step can mount a /proc of its own only if nothing covers a part of the builder's.
        var maskedPaths: [String] = []
        var readonlyPaths: [String] = []
        var cgroupnsMode = "private"
        var networkMode = "bridge"
        var tmpfs = ["/run": "exec"]
        var pidsLimit = NestingSettings.mostTasks
        var autoRemove = true
        var logConfig = ["Type": "none"]
    }

    var image: String
    var entrypoint: [String]
    var user = "0:0"
    var labels: [String: String]
    var hostConfig: Host
    /// Docker 25 and later also read it here.
    var macAddress: String?

    init(_ settings: NestingSettings) {
        macAddress = settings.macAddress
        (image, entrypoint, labels) = (settings.image, settings.command, settings.labels)
        hostConfig = Host(
            binds: ["\(settings.volume):\(NestingSettings.storage)"], memory: settings.memoryBytes,
            memorySwap: settings.totalBytes)
    }
}

/// The same in podman's own API, because Docker's cannot name the ids of a user namespace.
private struct ForPodman: Encodable {
    enum CodingKeys: String, CodingKey {
        case name, image, entrypoint, user, labels, volumes, mounts, unmask, remove, cgroupns, netns, userns, idmappings
        case networks
        case capAdd = "cap_add"
        case capDrop = "cap_drop"
        case seccomp = "seccomp_profile_path"
        case apparmor = "apparmor_profile"
        case selinux = "selinux_opts"
        case limits = "resource_limits"
        case log = "log_configuration"
    }

    struct Volume: Encodable {
        var name: String
        var dest = NestingSettings.storage
        var options = ["suid", "exec"]
    }

    struct Run: Encodable {
        var destination = "/run"
        var type = "tmpfs"
        var source = "tmpfs"
        var options = ["exec"]
    }

    var name, image: String
    var entrypoint: [String]
    var user = "0:0"
    var labels: [String: String]
    var volumes: [Volume]
    var mounts = [Run()]
    /// With `ALL`, podman would also let the container write to its control group.
    var unmask = ["/proc/*"]
    var remove = true
    var cgroupns = ["nsmode": "private"]
    var netns = ["nsmode": "bridge"]
    var networks: [String: [String: String]]?
    var userns: [String: String]?
    var idmappings: [String: [NestingSettings.IDRange]]?
    var capAdd = NestingSettings.capabilities
    var capDrop = ["NET_RAW"]
    var seccomp = "unconfined"
    var apparmor = "unconfined"
    var selinux = ["disable"]
    var limits: [String: [String: Int64]]
    var log = ["driver": "none"]

    init(_ settings: NestingSettings, name: String) {
        self.name = name
        (image, entrypoint, labels) = (settings.image, settings.command, settings.labels)
        volumes = [Volume(name: settings.volume)]
        limits = [
            "memory": ["limit": settings.memoryBytes, "swap": settings.totalBytes],
            "pids": ["limit": NestingSettings.mostTasks],
        ]
        networks = settings.macAddress.map { ["default": ["static_mac": $0]] }
        guard let ids = settings.ids else { return }
        userns = ["nsmode": "private"]
        idmappings = ["UIDMap": [ids], "GIDMap": [ids]]
        if settings.sharesNetwork { netns = ["nsmode": "host"] }
    }
}
