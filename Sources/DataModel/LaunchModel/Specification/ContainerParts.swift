/// A port number with its protocol, written `5432/tcp` or `53/udp`.
public struct NetworkPort: Record, Comparable, CustomStringConvertible {
    public var number: Int
    public var isUDP: Bool

    public init(_ number: Int, isUDP: Bool = false) {
        self.number = number
        self.isUDP = isUDP
    }

    /// Parses `5432`, `5432/tcp` or `53/udp`; nil for any other text.
    public init?(_ text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard let number = parts.first.flatMap({ UInt16($0) }), number > 0,
            parts.count == 1 || (parts.count == 2 && ["tcp", "udp"].contains(parts[1]))
        else { return nil }
        self.init(Int(number), isUDP: parts.last == "udp")
    }

    public var protocolName: String { isUDP ? "udp" : "tcp" }
    public var description: String { "\(number)/\(protocolName)" }

    public static func < (a: Self, b: Self) -> Bool { (a.number, a.protocolName) < (b.number, b.protocolName) }
}

/// A file or folder that a container sees at a chosen path. Its source is a ``file``, a ``variable``, a
/// ``volume`` or a ``nodePath``.
public struct MountSpecification: Record {
    /// The absolute path inside the container.
    public var path: String
    /// A path among the component's ``ComponentSpecification/files``; `.` for all of them. With ``volume``, a folder in that.
    public var file: String?
    /// A variable of `env` or `secrets`. Its value becomes a read-only file, and leaves the environment.
    public var variable: String?
    /// The name of one of the component's volumes.
    public var volume: String?
    /// An absolute path of the node.
    public var nodePath: String?
    /// The container may change the source; nil for false. Of `files` it changes its instance's copy.
    public var isWritable: Bool?
    /// The permission bits of a ``variable``'s file; nil for 0444.
    public var mode: Int?
    /// The owner of that file; nil for root, or for the container's user if the ``mode`` would keep that one out.
    public var uid: Int?
    public var gid: Int?

    public init(path: String, file: String? = nil, variable: String? = nil, isWritable: Bool? = nil) {
        self.path = path
        self.file = file
        self.variable = variable
        self.isWritable = isWritable
    }
}

extension ComponentSpecification {
    /// The first field of a container that release 0.2 would drop.
    var newerContainerField: String? {
        if container?.sharedMemoryBytes != nil { return "shm-size" }
        if container?.mounts != nil { return "mounts" }
        if ports?.contains(where: { $0.isUDP == true }) == true { return "ports" }
        return volumes?.contains { $0.isFilledFromImage == true } == true ? "volumes" : nil
    }

    func checkContainerParts() throws(SpecificationComplaint) {
        try require(
            container?.sharedMemoryBytes.map { ((64 << 10)...(1 << 50)).contains($0) } ?? true, "shm-size",
            "must be between 64KiB and 1024TiB; a number without a unit counts bytes")
        for volume in volumes ?? [] where volume.isFilledFromImage == true {
            try require(
                volume.path != nil, "volumes.\(volume.name).from-image",
                "needs a container, and the `path` at which its image has the files")
        }
        try checkOptions()
        try checkHooks()
        let mounts = container?.mounts ?? []
        try requireDistinct(mounts.map(\.path), "mounts")
        for mount in mounts { try check(mount) }
    }

    private func check(_ mount: MountSpecification) throws(SpecificationComplaint) {
        func isPlain(_ path: some StringProtocol) -> Bool {
            let parts = path.split(separator: "/", omittingEmptySubsequences: false)
            return !path.utf8.contains(0) && parts.allSatisfy { !["", ".", ".."].contains($0) }
        }
        let field = "mounts.\(mount.path)"
        try require(
            mount.path.hasPrefix("/") && isPlain(mount.path.dropFirst()), field,
            "must be an absolute path below /, without `..` or a slash at its end")
        try require(
            !(mount.path + "/").hasPrefix("/megam/"), field, "/megam is the agent's; choose another path")
        try require(
            volumes?.contains { $0.path == mount.path } != true, field, "is also the path of a volume; remove one")
        try require(
            hasNames != true || !["/etc", "/etc/hosts"].contains(mount.path), field,
            "would hide the names of the other components; choose another path")
        try require(
            [mount.volume ?? mount.file, mount.variable, mount.nodePath].count { $0 != nil } == 1, field,
            "needs exactly one of `file`, `variable`, `volume` and `node`")
        try require(
            mount.variable != nil || (mount.mode ?? mount.uid ?? mount.gid) == nil, field,
            "only the file of a `variable` takes `mode`, `uid` and `gid`")
        try require((0...0o777).contains(mount.mode ?? 0), field, "its `mode` must be between 0000 and 0777")
        try require(
            [mount.uid, mount.gid].allSatisfy { (0...Int(Int32.max)).contains($0 ?? 0) }, field,
            "its `uid` and `gid` must be between 0 and \(Int32.max)")
        if let volume = mount.volume {
            try require(volumes?.contains { $0.name == volume } == true, field, "\(volume) is none of the `volumes`")
            try require(
                mount.file.map(isPlain) ?? true, field, "its `file` must be a path within the volume, without `..`")
        } else if let path = mount.nodePath {
            try require(
                path == "/" || (path.hasPrefix("/") && isPlain(path.dropFirst())), field,
                "its `node` must be an absolute path, without `..` or a slash at its end")
        } else if let file = mount.file {
            try require(files != nil, field, "needs `files`, the folder that has \(file)")
            try require(file == "." || isPlain(file), field, "\"\(file)\" must be a path within `files`, without `..`")
        } else if let variable = mount.variable {
            try require(
                environment[variable] != nil || secrets?.contains { $0.variable == variable } == true, field,
                "there is no variable \(variable) in `env` or `secrets`")
            try require(mount.isWritable != true, field, "the file of a variable is read-only; remove `writable`")
        }
    }
}
