import Dispatch
import Glibc
import NodeKit

/// Unpacks a tar archive, plain or compressed by gzip, into `data` of a new folder.
///
/// The directory is empty, so no link in it leads outside. GNU tar drops the `/` of absolute names, refuses names with `..`,
/// and makes the links that could lead outside only after everything else.
struct Unpacking: Sendable {
    /// A tar archive ends with two blocks of zeros.
    private static let endBytes = 1_024

    private let folder: String
    private let user: ComponentUser?
    private var stream: ToolStream?
    private var isCompressed = false
    private var tail: [UInt8] = []

    /// - Parameter user: nil keeps the archive's owners, if the agent is root.
    init(into folder: String, as user: ComponentUser?) throws(AgentError) {
        self.folder = folder
        self.user = user
        try makeDirectory("\(folder)/data", ownedBy: user)
    }

    mutating func write(_ bytes: [UInt8]) async throws {
        if stream == nil {
            isCompressed = bytes.starts(with: [0x1f, 0x8b])
            let words = ["tar", "-xpf", "-", "--numeric-owner", "--xattrs", "--ignore-zeros", "--warning=none"]
            let tool = Tool(words: words + (isCompressed ? ["-z"] : []), directory: "\(folder)/data", user: user)
            stream = try ToolStream(tool, stream: 0)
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
        let search = Tool(words: ["find", "data", "-type", "b,c", "-print", "-quit"], directory: folder)
        // An agent that is not root can neither make devices nor enter every folder.
        guard geteuid() == 0, case let found = try await search.run(), !found.isEmpty else { return }
        let name = String(decoding: found.dropFirst("data/".count).dropLast(), as: UTF8.self)
        throw AgentError("the archive has the device \(name); pack it without devices")
    }

    func cancel() async { await stream?.cancel() }
}

/// Makes a closed directory in which a tool may write.
func makeDirectory(_ path: String, ownedBy user: ComponentUser?) throws(AgentError) {
    try makeDirectory(path, mode: 0o700)
    if let user, chown(path, user.uid, user.gid) != 0 { throw AgentError(cannot: "hand over", path) }
}

/// Runs work that waits for the disk.
func blocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
    try await DispatchQueue.global().result(of: work)
}
