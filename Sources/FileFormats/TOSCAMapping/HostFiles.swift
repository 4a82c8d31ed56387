import Bundles
import Digests
import TOSCALifecycle
import TOSCAModel

/// Gathers the files that travel with each host.
final class HostFiles {
    private let read: TOSCAMapping.FileReader
    private let findings: Findings
    private var known: [String: (entries: [BundleEntry], digest: String)] = [:]
    private var packed: [String: [String: BundleEntry]] = [:]

    private static let shells: Set<Substring> = ["sh", "bash", "dash"]

    init(read: @escaping TOSCAMapping.FileReader, _ findings: Findings) {
        (self.read, self.findings) = (read, findings)
    }

    func entries(of host: Host) -> [BundleEntry] { (packed[host.name] ?? [:]).values.sorted { $0.path < $1.path } }

    /// Adds an artifact to a host's files, and returns its files and their digest; nil after an error.
    @discardableResult
    func pack(_ artifact: Topology.Artifact, for host: Host) -> (entries: [BundleEntry], digest: String)? {
        do {
            if known[artifact.file] == nil || artifact.checksum != nil { known[artifact.file] = try load(artifact) }
        } catch {
            findings.refuse(artifact.position, "\(artifact.file): \(error)")
            return nil
        }
        for entry in known[artifact.file]?.entries ?? [] { packed[host.name, default: [:]][entry.path] = entry }
        return known[artifact.file]
    }

    /// Packs an operation's implementation, and returns its shell and content; nil if it cannot run. A playbook has no shell.
    func packScript(of operation: Topology.Operation, for host: Host) -> (shell: [String], content: [UInt8])? {
        let artifact = operation.implementation
        var kind = artifact.type.name
        if artifact.type.isA("tosca.artifacts.Implementation.Python") {
            kind = "a Python script"
        } else {
            guard let entries = pack(artifact, for: host)?.entries else { return nil }
            if case .file(let bytes, _)? = entries.first(where: { $0.path == artifact.file })?.content {
                if operation.isPlaybook { return ([], bytes) }
                if let shell = Self.shell(of: bytes, isDeclared: artifact.isBash) { return (shell, bytes) }
                kind =
                    Self.firstLine(of: bytes).map { "a script for \($0.joined(separator: " "))" }
                    ?? "of the type \(kind)"
            }
        }
        findings.refuse(
            artifact.position,
            "\(artifact.file) is \(kind), and only shell scripts and Ansible playbooks run; write \(operation.name) as one"
        )
        return nil
    }

    /// Returns the files of an artifact that are UTF-8, by their paths. It packs nothing and reports nothing.
    func texts(of artifact: Topology.Artifact) -> [String: String] {
        if known[artifact.file] == nil { known[artifact.file] = try? load(artifact) }
        var texts: [String: String] = [:]
        for entry in known[artifact.file]?.entries ?? [] {
            if case .file(let bytes, _) = entry.content { texts[entry.path] = String(validating: bytes, as: UTF8.self) }
        }
        return texts
    }

    private func load(_ artifact: Topology.Artifact) throws -> (entries: [BundleEntry], digest: String) {
        let top = artifact.file.split(separator: "/").first ?? ""
        let obstacles = [
            (artifact.isImage, "gulp boots no machines, and runs an image only for a Container.Application"),
            (artifact.isRemote, "nothing is downloaded; put the file beside the template"),
            (artifact.isMissing, "there is no such file"),
            (top == "..", "it is outside the template's folder; move it there, or launch a CSAR"),
            (top == LifecycleLayout.folder, "the folder \(top) is reserved; rename it"),
        ]
        if let obstacle = obstacles.first(where: \.0) { throw EvaluationError(obstacle.1) }
        var entries = try read(artifact.file).sorted { $0.path < $1.path }
        var listing = ""
        for (index, entry) in entries.enumerated() {
            guard case .file(var bytes, _) = entry.content else { continue }
            if let expected = artifact.checksum {
                let algorithm = artifact.checksumAlgorithm ?? "SHA-256"
                guard let actual = Digest.of(bytes, algorithm: algorithm)?.hexadecimal else {
                    throw EvaluationError("\(algorithm) is unknown; use SHA-256")
                }
                guard actual == expected.lowercased() else {
                    throw EvaluationError("its checksum is \(actual), not \(expected)")
                }
            }
            // A script with NUL has an archive at its end, which must stay as it is.
            if Self.shell(of: bytes, isDeclared: artifact.isBash || entry.path.hasSuffix(".sh")) != nil {
                if !bytes.contains(0) { bytes = Self.withUnixLines(bytes) }
                entries[index].content = .file(bytes, isExecutable: true)
            }
            listing += "\(Digest.sha256(bytes).hexadecimal) \(entry.path)\n"
        }
        return (entries, Digest.sha256(Array(listing.utf8)).hexadecimal)
    }

    private static func withUnixLines(_ bytes: [UInt8]) -> [UInt8] {
        // A list of the lines could take sixty times the memory of the script.
        var result: [UInt8] = []
        for byte in bytes.dropFirst(bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0) {
            if byte == 10, result.last == 13 { result.removeLast() }
            result.append(byte)
        }
        if result.last == 13 { result.removeLast() }
        return result
    }

    /// Returns the words after `#!`.
    private static func firstLine(of bytes: [UInt8]) -> [String]? {
        let line = String(decoding: withUnixLines(Array(bytes.prefix(256))).prefix { $0 != 10 }, as: UTF8.self)
        return line.hasPrefix("#!") ? line.dropFirst(2).split(whereSeparator: \.isWhitespace).map(String.init) : nil
    }

    private static func shell(of bytes: [UInt8], isDeclared: Bool) -> [String]? {
        guard let words = firstLine(of: bytes) else { return isDeclared ? ["/bin/bash"] : nil }
        let program = words.compactMap { $0.split(separator: "/").last }.first { $0 != "env" && $0 != "-S" }
        return shells.contains(program ?? "") ? words.filter { !["-", "--", "-S"].contains($0) } : nil
    }
}

extension Topology.Artifact {
    fileprivate var isBash: Bool { type.isA("tosca.artifacts.Implementation.Bash") || file.hasSuffix(".sh") }
}
