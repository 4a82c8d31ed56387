/// The settings of a container that its engine applies. Each is nil unless the file sets it.
public struct ContainerOptions: Record {
    /// A limit of `setrlimit`, in which -1 stands for none.
    public struct Limit: Record {
        /// Such as `nofile`.
        public var name: String
        public var soft: Int64
        public var hard: Int64

        public init(name: String, soft: Int64, hard: Int64) {
            self.name = name
            self.soft = soft
            self.hard = hard
        }
    }

    public var hostname: String?
    /// The engine's small init is the first process.
    public var hasInit: Bool?
    /// The container's own files cannot be changed.
    public var isReadOnly: Bool?
    /// With ``isReadOnly``, podman's /tmp, /var/tmp and /run are read-only too.
    public var hasNoScratch: Bool?
    /// The options of each file system in memory, by its path.
    public var tmpfs: [String: String]?
    public var ulimits: [Limit]?
    public var pidsLimit: Int?
    /// Its weight when the node's CPUs are busy.
    public var cpuShares: Int?
    /// More groups of its user.
    public var groupAdd: [String]?
    /// Capabilities, in capitals and without `CAP_`.
    public var capDrop: [String]?
    public var capAdd: [String]?
    public var securityOpt: [String]?
    /// More lines of /etc/hosts, each as `NAME:ADDRESS`. The address ``nodeAddress`` is that of the node.
    public var extraHosts: [String]?
    public var dns: [String]?
    public var dnsSearch: [String]?
    public var dnsOpt: [String]?
    public var sysctls: [String: String]?
    /// Each as `PATH[:PATH INSIDE[:rwm]]`.
    public var devices: [String]?
    public var isPrivileged: Bool?
    /// The namespaces that it shares with its node: `pid` and `ipc`.
    public var nodeNamespaces: [String]?
    /// Its standard streams are a terminal.
    public var hasTerminal: Bool?
    /// Its standard input stays open, so a program that reads it waits.
    public var keepsInputOpen: Bool?
    /// The commands that run in it, in order, before it counts as started.
    public var postStart: [ContainerHook]?
    /// The commands that run in it, in order, before it gets its stop signal.
    public var preStop: [ContainerHook]?

    public static let nodeAddress = "host-gateway"
    /// The weights that the kernel takes, and that of a container which sets none.
    public static let cpuShareRange = 2...262_144
    public static let usualCPUShares = 1_024

    public init() {}
}

extension ContainerOptions {
    /// The capabilities that Docker and podman both give by default, but for raw sockets, which could forge an address.
    private static let usualCapabilities: Set = [
        "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "NET_BIND_SERVICE", "SETFCAP", "SETGID", "SETPCAP",
        "SETUID", "SYS_CHROOT",
    ]
    static let restrictions: Set = ["no-new-privileges"]
    static let liberties: Set = ["seccomp=unconfined", "apparmor=unconfined", "label=disable"]

    /// The fields that give the container power, each with the permission that it needs.
    var powers: [(field: String, permission: Permission)] {
        let fields =
            [
                ("privileged", isPrivileged == true), ("devices", devices != nil), ("sysctls", sysctls != nil),
                ("node-namespaces", nodeNamespaces != nil),
                ("cap-add", !Self.usualCapabilities.isSuperset(of: capAdd ?? [])),
                ("security-opt", !Self.restrictions.isSuperset(of: securityOpt ?? [])),
                // With these it could take the node's CPUs from all others.
                ("ulimits", ulimits?.contains { ["rtprio", "nice"].contains($0.name) && $0.hard != 0 } == true),
            ] + hooks.map { ("\($0.field).privileged", $0.hook.isPrivileged == true) }
        return fields.filter(\.1).map { ($0.0, .privileged) } + (capAdd == nil ? [] : [("cap-add", .containerEngine)])
    }
}

extension MountSpecification {
    /// The path at which programs look for the container engine. The agent mounts its own engine's socket for it.
    public static let engineSockets: Set = ["/var/run/docker.sock", "/run/docker.sock"]

    /// Whether it only shows the node's time zone, which needs no permission.
    public var isTimeZone: Bool {
        isWritable != true && ["/etc/localtime", "/etc/timezone"].contains(nodePath ?? "")
    }
}

extension ComponentSpecification {
    private static let limitNames: Set = [
        "core", "cpu", "data", "fsize", "locks", "memlock", "msgqueue", "nice", "nofile", "nproc", "rss", "rtprio",
        "rttime", "sigpending", "stack",
    ]
    private static let tmpfsOptions: Set<Substring> = [
        "size", "mode", "uid", "gid", "nr_inodes", "rw", "ro", "exec", "noexec", "suid", "nosuid", "nodev", "noatime",
    ]

    func checkOptions() throws(SpecificationComplaint) {
        guard let options = container?.options else { return }
        func check(_ field: String, _ texts: [String]?, _ example: String, _ isSound: (String) -> Bool)
            throws(SpecificationComplaint)
        {
            let field = "options.\(field)"
            try requireDistinct(texts ?? [], field)
            for text in texts ?? [] {
                try require(text.utf8.count <= 256 && isSound(text), field, "\"\(text.shortened)\" must be \(example)")
            }
        }
        func isWord(_ text: String) -> Bool { text.consists(ofLettersDigitsAnd: "._-") }
        func isAddress(_ text: String) -> Bool {
            text.allSatisfy { ".:".contains($0) || ($0.isASCII && $0.isHexDigit) }
                && text.contains { ".:".contains($0) }
        }
        func isPath(_ text: some StringProtocol) -> Bool {
            text.hasPrefix("/") && text != "/" && !text.utf8.contains(0)
        }

        try check("hostname", options.hostname.map { [$0] }, "a host name of at most 64 characters") {
            isWord($0) && $0.utf8.count <= 64
        }
        try check("tmpfs", options.tmpfs?.keys.sorted(), "an absolute path below /, without `:` or `,`") {
            isPath($0) && !$0.contains { ":,".contains($0) }
        }
        for (path, text) in (options.tmpfs ?? [:]).sorted(by: <) {
            try check("tmpfs.\(path)", text.split(separator: ",").map(String.init), "an option such as size=64m") {
                Self.tmpfsOptions.contains($0.prefix { $0 != "=" }) && $0.consists(ofLettersDigitsAnd: "=_%")
            }
        }
        try check(
            "ulimits", options.ulimits?.map(\.name), "a limit such as nofile or memlock", Self.limitNames.contains)
        for limit in options.ulimits ?? [] {
            try require(
                limit.hard == -1 ? limit.soft >= -1 : limit.soft >= 0 && limit.soft <= limit.hard,
                "options.ulimits.\(limit.name)", "its soft limit must not exceed the hard one; -1 stands for none")
        }
        try require(
            (1...4_194_304).contains(options.pidsLimit ?? 1), "options.pids-limit", "must be between 1 and 4194304")
        try require(
            ContainerOptions.cpuShareRange.contains(options.cpuShares ?? ContainerOptions.usualCPUShares),
            "options.cpu-shares", "must be between 2 and 262144")
        try check("group-add", options.groupAdd, "the name or number of a group", isWord)
        try check("cap-drop", options.capDrop, "a capability such as NET_RAW, or ALL", isWord)
        try check("cap-add", options.capAdd, "a capability such as NET_ADMIN", isWord)
        let known = ContainerOptions.restrictions.union(ContainerOptions.liberties)
        try check(
            "security-opt", options.securityOpt, "one of \(known.sorted().joined(separator: ", "))", known.contains)
        try check("extra-hosts", options.extraHosts, "NAME:ADDRESS") { line in
            let parts = line.split(separator: ":", maxSplits: 1).map(String.init)
            return parts.count == 2 && isWord(parts[0])
                && (isAddress(parts[1]) || parts[1] == ContainerOptions.nodeAddress)
        }
        try check("dns", options.dns, "an IP address", isAddress)
        try check("dns-search", options.dnsSearch, "a domain", isWord)
        try check("dns-opt", options.dnsOpt, "an option such as ndots:2") { $0.consists(ofLettersDigitsAnd: ":-") }
        try check("sysctls", options.sysctls?.map { "\($0)=\($1)" }.sorted(), "NAME=VALUE") {
            $0.consists(ofLettersDigitsAnd: "._-= ,")
        }
        try check("devices", options.devices, "PATH, or PATH:PATH with an optional :rwm") { text in
            let parts = text.split(separator: ":", omittingEmptySubsequences: false)
            return parts.count <= 3 && parts.prefix(2).allSatisfy(isPath)
                && parts.dropFirst(2).joined().allSatisfy("rwm".contains)
        }
        try check("node-namespaces", options.nodeNamespaces, "pid or ipc", ["pid", "ipc"].contains)
    }
}
