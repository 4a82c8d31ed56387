import ComponentFiles
import Glibc
import Isolation
import LocalNode

/// Unpacks a tar archive, plain or compressed by gzip, into `data` of a new folder.
///
/// The directory is empty, so no link in it leads outside. GNU tar drops the `/` of absolute names, refuses names with `..`,
/// and makes the links that could lead outside only after everything else.
struct Unpacking: Sendable {
    /// A tar archive ends with two blocks of zeros.
    private static let endBytes = 1_024

    private let folder: String
    private let limits: ToolLimits
    private var stream: ToolStream?
    private var isCompressed = false
    private var tail: [UInt8] = []

    /// - Parameter limits: without a user, the archive's owners stay, if the agent is root.
    init(into folder: String, under limits: ToolLimits) throws {
        self.folder = folder
        self.limits = limits
        try limits.makeDirectory("\(folder)/data")
    }

    mutating func write(_ bytes: [UInt8]) async throws {
        if stream == nil {
            isCompressed = bytes.starts(with: [0x1f, 0x8b])
            let words = ["tar", "-xpf", "-", "--numeric-owner", "--xattrs", "--ignore-zeros", "--warning=none"]
            let tool = Tool(words: words + (isCompressed ? ["-z"] : []), directory: "\(folder)/data", limits: limits)
            stream = try ToolStream(tool, streams: [0])
        }
        tail = (tail + bytes.suffix(Self.endBytes)).suffix(Self.endBytes)
        try await stream?.write(bytes)
    }

    /// Returns when all of a sound archive is unpacked.
    func finish() async throws {
        try await stream?.finish()
        // tar does not notice a cut between two files.
        guard isCompressed || tail == [UInt8](repeating: 0, count: Self.endBytes) else {
            throw AgentError("the archive is cut off, or is no tar file")
        }
        try await blocking { [folder, limits] in try limits.accept("\(folder)/data") }
    }

    func cancel() async { await stream?.cancel() }
}

extension ToolLimits {
    /// Makes a closed directory in which the tool may write.
    func makeDirectory(_ path: String) throws {
        try LocalNode.makeDirectory(path, mode: 0o700)
        if let user { try ComponentFile(path).give(to: user.uid, user.gid) }
    }

    /// Checks the files that the tool has made, and gives them their user's group in place of the tool's. It blocks.
    func accept(_ top: String, allowsDevices: Bool = false) throws {
        // An agent that is not root can neither make devices nor enter every folder.
        guard geteuid() == 0 else { return }
        let content = try ComponentFile(top)
        if !allowsDevices, let name = try content.findDevice() {
            throw AgentError("the archive has the device \(name); pack it without devices")
        }
        if let user, let group { try content.replaceGroup(group, by: user.gid) }
    }
}
