import Bundles
import Containers
import Digests
import Dispatch
import LaunchModel
import LocalNode
import Waiting

/// The agent's side of `Files/session.sh`, which has the protocol, during one build. If this is dropped before
/// ``end()``, the script ends, and with it the build.
///
/// A builder runs its organisation's code, so no answer is trusted further than a step of the Dockerfile would be.
struct BuilderSession: Sendable {
    /// A build that BuildKit has given up.
    struct Failure: Error {
        var isOutOfMemory: Bool
    }

    /// The two places for a session's files.
    enum Place: String {
        /// For secrets, which must reach no disk.
        case memory = "/run/builder/sessions"
        case disk = "/var/lib/docker/sessions"
    }

    private static let mostAnswerBytes = 1 << 20

    private let name = String(UInt64.random(in: 0 ... .max), radix: 16)
    private let connection: BuilderConnection
    private let use: Builders.Use

    private var command: PipedCommand { connection.command }

    /// The image's name, if the builder has to store it.
    var result: String { "result.invalid/\(name)" }

    /// Returns once the builder is ready.
    init(on connection: BuilderConnection, use: Builders.Use, log: BuildLog) async throws {
        self.connection = connection
        self.use = use
        connection.report(to: log)
        _ = try await ask(["begin", name])
    }

    /// Deletes the session's files, and leaves the connection to the next build.
    func end() async throws {
        _ = try await ask(["end"])
        connection.report(to: nil)
        use.keep(connection)
    }

    /// The builder's path of a file of this session.
    func path(_ file: String, on place: Place) -> String { "\(place.rawValue)/\(name)/\(file)" }

    /// Whether the builder has the node's image of this id under a name.
    func has(_ id: String, as image: ImageName) async throws -> Bool {
        try await ask(["has", image.description]) == Array(id.utf8)
    }

    /// Gives the builder a saved image.
    func load(_ archive: OpenFile, id: String, as image: ImageName) async throws {
        _ = try await ask(["load", image.description, id], sending: TarStream([archive]))
    }

    /// Moves a kept folder among the session's files on disk. Returns false if the builder has deleted it.
    func take(_ folder: String) async throws -> Bool { try await !ask(["take", folder]).isEmpty }

    /// Moves a folder from there to the kept ones.
    func keep(_ folder: String) async throws { _ = try await ask(["keep", folder]) }

    /// - Parameter paths: each ends with a zero byte.
    func remove(_ paths: [UInt8], from folder: String) async throws {
        guard !paths.isEmpty else { return }
        try await command.send(Array("remove \(folder) \(paths.count)\n".utf8) + paths)
        _ = try await answer()
    }

    func unpack(_ archive: OpenFile, into folder: String) async throws {
        _ = try await ask(["unpack", folder], sending: TarStream([archive]))
    }

    /// Builds the service `result` of a ``BakeFile``.
    func build(_ file: String) async throws -> ImageManifest {
        let json = try await ask(["build", file])
        guard let manifest = try? ImageManifest(json: json), manifest.isSound else {
            throw AgentError("BuildKit has made no single image")
        }
        return manifest
    }

    /// Appends a layer or the settings of the built image to a file.
    func copy(_ blob: ImageManifest.Blob, to file: OpenFile) async throws {
        try await command.send(Array("blob \(blob.digest) \(blob.size)\n".utf8))
        let hash = SHA256()
        for start in stride(from: 0, to: try await answerBytes(atMost: blob.size), by: OpenFile.chunkBytes) {
            let chunk = try await command.bytes(min(OpenFile.chunkBytes, blob.size - start))
            hash.add(chunk)
            try await DispatchQueue.global().result { try file.append(chunk) }
        }
        guard "sha256:\(hash.finish().hexadecimal)" == blob.digest else {
            throw AgentError("a layer in the builder's cache is damaged; megam builder renew empties the caches")
        }
    }

    private func ask(_ words: [String], sending archive: TarStream? = nil) async throws -> [UInt8] {
        try await command.send(
            Array(((words + (archive.map { ["\($0.bytes)"] } ?? [])).joined(separator: " ") + "\n").utf8))
        while let chunk = try await archive?.next(), !chunk.isEmpty { try await command.send(chunk) }
        return try await answer()
    }

    private func answer() async throws -> [UInt8] {
        try await command.bytes(answerBytes(atMost: Self.mostAnswerBytes))
    }

    private func answerBytes(atMost limit: Int) async throws -> Int {
        let words = try await command.line().split(separator: " ")
        guard words.first == "ok" else { throw Failure(isOutOfMemory: words.first == "out-of-memory") }
        guard let count = words.last.flatMap({ Int($0) }), (0...limit).contains(count) else {
            throw PipedCommand.Ended()
        }
        return count
    }
}
