import Bundles
import Containers
import Digests
import Dispatch
import LaunchModel
import NodeKit
import Waiting

/// The agent's side of `Files/session.sh`, which has the protocol. The build ends when this is dropped.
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

    /// Differs for each session. BuildKit would trust the sizes and times of a folder whose name it has seen before.
    let name = String(UInt64.random(in: 0 ... .max), radix: 16)
    private let command: PipedCommand
    private let use: Builders.Use

    /// The name under which the builder keeps the image.
    var result: String { "result.invalid/\(name)" }

    /// Returns once the builder is ready.
    init(in container: String, of engine: ContainerEngine, use: Builders.Use, log: BuildLog) async throws {
        self.use = use
        command = try await PipedCommand(
            ["/bin/bash", "-c", BuildKit.sessionScript, "session", name], in: container, of: engine
        ) { log.add(bytes: $0) }
        _ = try await answer()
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

    func unpack(_ archive: OpenFile, into folder: String) async throws {
        _ = try await ask(["unpack", folder], sending: TarStream([archive]))
    }

    /// Builds the service `result` of a ``BakeFile``.
    func build(_ file: String) async throws -> ImageManifest {
        let json = try await ask(["build", file, result])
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
