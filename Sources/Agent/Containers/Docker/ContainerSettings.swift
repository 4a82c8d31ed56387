import LaunchModel
import LocalNode

/// The request to create a container, with the API's names.
package struct ContainerSettings: Codable, Sendable {
    /// A directory of the machine that the container sees.
    package struct Mount: Codable, Sendable {
        var type = "bind"
        package var source: String
        package var target: String
        package var readOnly: Bool

        /// podman joins a mount's fields by commas and parses them again, so `/x,source=/etc` would mount the node's /etc.
        static func isSafe(_ path: String) -> Bool { !path.utf8.contains(where: ",\"\r\n".utf8.contains) }
    }

    /// A device of the machine that the container may use.
    struct Device: Codable, Sendable {
        var pathOnHost, pathInContainer, cgroupPermissions: String

        /// Reads `PATH[:PATH INSIDE[:rwm]]`.
        init(_ text: String) {
            let parts = text.split(separator: ":").map(String.init)
            pathOnHost = parts.first ?? ""
            pathInContainer = parts.dropFirst().first ?? pathOnHost
            cgroupPermissions = parts.dropFirst(2).first ?? "rwm"
        }
    }

    /// The settings that concern the machine. A limit of 0 is none.
    package struct Host: Codable, Sendable {
        package var networkMode = "host"
        package var mounts: [Mount] = []
        package var memory: Int64 = 0
        /// The capabilities to take away; nil for none.
        package var capDrop: [String]?
        package var securityOpt: [String]?
        /// The size of /dev/shm; nil for the engine's default.
        package var shmSize: Int64?
        /// More lines for /etc/hosts, each as `NAME:ADDRESS`.
        package var extraHosts: [String]?
        /// Whether the engine's own small init is the first process.
        package var `init`: Bool?
        var readonlyRootfs, privileged: Bool?
        var tmpfs, sysctls: [String: String]?
        var ulimits: [ContainerOptions.Limit]?
        var pidsLimit: Int?
        var groupAdd, capAdd, dns, dnsSearch, dnsOptions: [String]?
        var devices: [Device]?
        var pidMode, ipcMode: String?
        var memorySwap: Int64 = 0
        var cpuShares: Int?
        var oomScoreAdj: Int?
        var cpuPeriod: Int64 = 0
        var cpuQuota: Int64 = 0
        var portBindings: [String: [[String: String]]] = [:]
        /// The engine's own log would be a second copy that grows without a limit.
        var logConfig = ["Type": "none"]
    }

    package var image: String
    /// nil keeps the image's, as in the next three fields.
    package var entrypoint: [String]?
    package var cmd: [String]?
    package var user: String?
    package var workingDir: String?
    package var env: [String] = []
    package var labels: [String: String] = [:]
    package var hostConfig = Host()
    var exposedPorts: [String: [String: String]] = [:]
    var hostname: String?
    /// The default variables to leave out. Only podman knows this field.
    var unsetEnv: [String]?
    var tty: Bool?
    var openStdin: Bool?
    var stdinOnce: Bool?
    var attachStdin: Bool?
    var macAddress: String?
    var networkingConfig: [String: [String: Endpoint]]?

    package init(image: ImageName) { self.image = image.description }

    /// Shows a directory of the machine at `target`.
    package mutating func mount(_ source: String, at target: String, readOnly: Bool = false) {
        hostConfig.mounts.append(Mount(source: source, target: target, readOnly: readOnly))
    }

    /// Forwards a port of the machine to the container. An empty address stands for all.
    package mutating func publish(_ inside: Int, at address: String, port: Int, isUDP: Bool = false) {
        let name = "\(inside)/\(isUDP ? "udp" : "tcp")"
        exposedPorts[name] = [:]
        hostConfig.portBindings[name, default: []].append(["HostIp": address, "HostPort": "\(port)"])
    }

    /// Gives the container a standard input, and takes its ports and its addresses, which a run may be using.
    package mutating func makeInteractive(hasTerminal: Bool) {
        tty = hasTerminal
        openStdin = true
        stdinOnce = true
        attachStdin = true
        exposedPorts = [:]
        hostConfig.portBindings = [:]
        macAddress = nil
        networkingConfig = nil
        if hostConfig.networkMode.hasPrefix(ContainerSubnet.bridgePrefix) { hostConfig.networkMode = "default" }
    }

    /// Limits CPU time, and memory together with swap.
    package mutating func limit(millicores: Int64, memoryBytes: Int64) {
        hostConfig.memory = memoryBytes
        hostConfig.memorySwap = memoryBytes
        guard millicores > 0 else { return }
        // Docker refuses `NanoCpus` above the machine's cores, but takes any quota.
        hostConfig.cpuPeriod = 100_000
        hostConfig.cpuQuota = min(millicores, 1_000_000_000) * 100
    }
}
