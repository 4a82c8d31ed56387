import Bundles
import ChildProcess
import ComponentFiles
import Foundation
import Isolation
import LaunchModel
import LocalNode

/// The work folder of one call, in which git, ssh and git-lfs run as the organisation.
///
/// The agent writes its files before it hands the folder over. Afterwards it reads there only through `ComponentFile`.
struct GitFolder: Sendable {
    /// The list of a commit's entries has 64 bytes for each, and 16 MiB of paths.
    private static let mostOutputBytes = 32 << 20
    /// A small pack can describe objects of any size. git holds two objects in memory to apply a delta.
    private static let mostMemoryBytes = 3 * GitLimits.commitBytes

    /// It has no links.
    let path: String
    private let limits: ToolLimits
    private let hasAuthorities: Bool

    /// The folder of all calls' folders.
    static func parent(in context: NodeContext) -> String { "\(context.data.path)/git" }

    /// - Parameter place: a new folder, which the caller removes. It stays the agent's, and holds the work folder.
    static func make(
        at place: String, for call: GitCall, usesSSH: Bool, _ context: NodeContext, _ isolation: Isolation?
    )
        async throws -> GitFolder
    {
        let authorities: String? = ProcessInfo.processInfo.environment["SSL_CERT_FILE"]
        let real = try await blocking { () throws -> String in
            try makeDirectory(parent(in: context), mode: 0o711)
            try makeDirectory(place, mode: 0o711)
            try makeDirectory("\(place)/work", mode: 0o700)
            // Without a file of this name, ssh would try the keys in its user's home.
            try replaceFile("\(place)/work/key", Array((call.login?.privateKey ?? "").utf8))
            try replaceFile("\(place)/work/known_hosts", Array((call.login?.knownHosts ?? "").utf8))
            // The organisation's user may not be able to read the original.
            if let authorities { try replaceFile("\(place)/work/authorities", readSmallFile(authorities) ?? []) }
            return try ComponentFile.realPath(place)
        }
        var limits = ToolLimits()
        if let isolation { limits = try await isolation.confineGit(of: call.organisation, in: real, usesSSH: usesSSH) }
        let path = "\(real)/work"
        if let user = limits.user {
            try await blocking { () throws -> Void in
                try ComponentFile(path).handOver(to: user.uid, user.gid, takesAll: false)
            }
        }
        return GitFolder(path: path, limits: limits, hasAuthorities: authorities != nil)
    }

    /// Runs git or git-lfs, and returns its output.
    ///
    /// - Parameter output: takes the output instead.
    /// - Throws: ``GitFailure`` or `CancellationError`.
    @discardableResult
    func run(
        _ words: [String], on remote: GitRemote, seconds: Int = GitLimits.fetchSeconds, input: [UInt8] = [],
        output: OpenFile? = nil
    ) async throws -> [UInt8] {
        var bounds: [String] = ["prlimit", "--core=0", "--data=\(Self.mostMemoryBytes)"]
        if output == nil { bounds.append("--fsize=\(GitLimits.commitBytes)") }
        var tool = Tool(words: bounds + words, directory: path, limits: limits)
        tool.variables = remote.variables(home: path)
        if hasAuthorities { tool.variables["GIT_SSL_CAINFO"] = "\(path)/authorities" }
        tool.timeout = Duration.seconds(seconds)
        tool.input = input
        tool.maximumOutputBytes = Self.mostOutputBytes
        var streams: [Int: Int32] = [:]
        streams[1] = output?.descriptor
        defer { withExtendedLifetime(output) {} }
        do throws(Tool.Failure) { return try await tool.run(streams: streams) } catch {
            if error.ending == .cancelled { throw CancellationError() }
            let text = String(decoding: error.errors, as: UTF8.self)
            throw GitFailure(program: words.first ?? "git", ending: error.ending, errors: text, remote: remote)
        }
    }

    /// Finds the commit that is wanted, and learns the key of an SSH host that has none yet.
    func look(at given: GitRemote, for choice: GitChoice) async throws -> GitObservation {
        var remote = given
        remote.learnsHostKey = given.url.scheme == .ssh && (given.login?.knownHosts ?? "").isEmpty
        var observation = GitObservation()
        do {
            let words = RefListing.command(for: choice, at: remote.url)
            let output = try await run(words, on: remote, seconds: GitLimits.lookSeconds)
            observation.head = try await blocking { RefListing(output).head(for: choice) }
            if observation.head == nil { observation.fault = GitFault(lacking: choice) }
        } catch let failure as GitFailure {
            observation.fault = failure.faultOfLook
            if observation.fault?.kind == .busy { throw failure.faultOfLook }
        }
        if remote.learnsHostKey { observation.knownHosts = try await text(of: "known_hosts") }
        return observation
    }

    /// Returns a login with a new deploy key.
    func makeKey() async throws -> GitLogin {
        let words: [String] = ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "megam", "-f", "new"]
        let tool = Tool(words: words, directory: path, limits: limits, timeout: Duration.seconds(GitLimits.lookSeconds))
        do throws(Tool.Failure) { try await tool.run() } catch {
            if error.ending == .exited(127) { throw GitFault(missing: "ssh-keygen", package: "openssh-client") }
            throw error
        }
        var login = GitLogin()
        login.privateKey = try await text(of: "new")
        login.publicKey = try await text(of: "new.pub")?.trimmingCharacters(in: .whitespacesAndNewlines)
        return login
    }

    /// Opens a regular file that a program has written. It blocks.
    func file(at name: String) throws -> OpenFile {
        guard let descriptor = try ComponentFile(path, name).open() else { throw BundleError("\(name) is no file") }
        defer { close(descriptor) }
        return try OpenFile("/proc/self/fd/\(descriptor)")
    }

    /// Adds up the lengths of the files below a folder, which is empty for the work folder itself.
    func bytes(below name: String) async throws -> Int {
        try await blocking { () throws -> Int in
            Int(try ComponentFile(path, name).size(skipping: { _ in false }).bytes)
        }
    }

    /// Returns nil for an empty file.
    private func text(of name: String) async throws -> String? {
        try await blocking { () throws -> String? in
            let opened = try file(at: name)
            let size: Int = min(try opened.status().st_size, 16 << 10)
            return size == 0 ? nil : String(decoding: try opened.read(0..<size), as: UTF8.self)
        }
    }
}
