import Bundles
import LaunchModel
import Waiting

/// Fetches one commit with its submodules and LFS files, and packs it.
struct CommitFetch: Sendable {
    struct Outcome: Sendable {
        var commit: GitCommit
        var files: PackedBundle
        var warnings: [String]
    }

    /// The commit itself, or one of its submodules.
    private struct Part: Sendable {
        var remote: GitRemote
        var id: String
        var root: BundlePath
        var depth: Int
    }

    private static let diskPause: Duration = .seconds(1)

    let folder: GitFolder
    let source: GitRemote

    /// - Throws: `GitFault`, `CancellationError`, or a failure of the node.
    func run(_ commit: GitCommit) async throws -> Outcome {
        guard GitCommit.isID(commit.id) else { throw GitFault(.other, "a commit's id has 40 hexadecimal digits") }
        let outcome: Outcome? = try await within(Duration.seconds(GitLimits.fetchSeconds)) {
            try await watchingDisk(commit)
        }
        guard let outcome else {
            throw GitFault(.tooLarge, "the commit was not fetched within \(GitLimits.fetchSeconds) s; make it smaller")
        }
        return outcome
    }

    /// The kernel limits each download, but a host could send many of that size.
    private func watchingDisk(_ commit: GitCommit) async throws -> Outcome {
        try await withThrowingTaskGroup(of: Outcome?.self) { group -> Outcome in
            group.addTask { try await fetchWhole(commit) }
            group.addTask {
                try await poll(every: Self.diskPause, pausingFirst: true) {
                    try await folder.bytes(below: "") > 2 * GitLimits.commitBytes
                }
                return nil
            }
            defer { group.cancelAll() }
            guard let first = try await group.next(), let outcome = first else { throw GitFault.tooManyBytes }
            return outcome
        }
    }

    private func fetchWhole(_ given: GitCommit) async throws -> Outcome {
        var commit = given
        var draft = CommitDraft()
        var parts: [Part] = [Part(remote: source, id: commit.id, root: .root, depth: 0)]
        var done = 0
        while done < parts.count {
            var part = parts[done]
            part.remote.directory = "\(done).git"
            do {
                if part.depth == 0 {
                    (commit.subject, commit.author) = try await download(part, fallback: commit.ref)
                } else {
                    part.remote = try await reach(part.remote)
                    _ = try await download(part, fallback: "")
                }
                draft = try await adding(part, to: draft)
                parts += try await submodules(of: part, among: draft.admitted)
            } catch let failure as GitFailure {
                throw Self.blame(failure.fault, on: part)
            } catch let fault as GitFault {
                throw Self.blame(fault, on: part)
            }
            guard parts.count <= GitLimits.submodules + 1 else {
                throw GitFault(.tooLarge, "the commit has more than \(GitLimits.submodules) submodules; use fewer")
            }
            done += 1
        }
        let whole = draft
        let files: PackedBundle = try await blocking { try whole.pack() }
        return Outcome(commit: commit, files: files, warnings: whole.warnings)
    }

    /// Finds a remote that reaches a submodule, by `git ls-remote`: a fetch would wait much longer for a dead host.
    ///
    /// At GitHub a deploy key opens only one repository, so the source's token is tried after it.
    private func reach(_ remote: GitRemote) async throws -> GitRemote {
        func look(at way: GitRemote) async throws -> GitRemote {
            try await folder.run(
                RefListing.command(for: .branch(""), at: way.url), on: way, seconds: GitLimits.lookSeconds)
            return way
        }
        do { return try await look(at: remote) } catch let failure as GitFailure
            where failure.fault.kind == .denied && remote.url.scheme == .ssh
        {
            guard let login = remote.login, login.token != nil, let url = remote.url.overHTTPS(at: login.forgeURL)
            else {
                throw GitFault(
                    .denied,
                    "the deploy key does not open it; give a token that can read it by megam git set --token-file PATH")
            }
            var other = GitRemote(url, login: login)
            other.directory = remote.directory
            return try await look(at: other)
        }
    }

    private static func blame(_ fault: GitFault, on part: Part) -> GitFault {
        guard part.depth > 0, fault.kind != .tooLarge else { return fault }
        return GitFault(ofPart: fault, line: "the submodule \(part.root) cannot be fetched: \(fault.text)")
    }

    /// Returns the commit's subject, and the name of its author.
    ///
    /// - Parameter fallback: the ref to fetch if the host refuses the id.
    private func download(_ part: Part, fallback: String) async throws -> (subject: String, author: String?) {
        let remote = part.remote
        let lacking = GitFault(
            .other, "\(remote.url.host) does not have the commit \(part.id.prefix(8))",
            cause: GitFault.Cause(.missingCommit, of: part.id))
        try await folder.run(["git", "init", "--quiet", "--bare", "--template="], on: remote)
        var isFetched = try await fetch(part.id, from: remote)
        if !isFetched, fallback.hasPrefix("refs/"), !fallback.contains(":"), !fallback.contains("*") {
            isFetched = try await fetch(fallback, from: remote)
        }
        guard isFetched else { throw lacking }
        do {
            let output = try await folder.run(
                ["git", "log", "-1", "--format=%<(100,trunc)%an%n%s", "\(part.id)^{commit}", "--"], on: remote)
            let lines = String(decoding: output.prefix(2_000), as: UTF8.self)
                .split(separator: "\n", omittingEmptySubsequences: false)
            let author: String = (lines.first ?? "").split(separator: " ").joined(separator: " ").printable(limit: 100)
            return (String(lines.dropFirst().first ?? "").printable(limit: 100), author.isEmpty ? nil : author)
        } catch is GitFailure {
            // The fetch did not bring the commit, because the fallback ref points to another one by now.
            throw lacking
        }
    }

    /// Returns false if the host refuses that name.
    private func fetch(_ name: String, from remote: GitRemote) async throws -> Bool {
        let options: [String] = ["--quiet", "--depth=1", "--no-tags", "--no-recurse-submodules"]
        let words: [String] = ["git", "fetch"] + options + ["--", remote.url.description, name]
        do { try await folder.run(words, on: remote) } catch let failure as GitFailure {
            // git does not say that it has met the limit of a file's size.
            if try await folder.bytes(below: remote.directory) >= GitLimits.commitBytes { throw GitFault.tooManyBytes }
            if failure.refusesID { return false }
            throw failure
        }
        return true
    }

    private func adding(_ part: Part, to earlier: CommitDraft) async throws -> CommitDraft {
        let listing = try await folder.run(["git", "ls-tree", "-r", "-t", "-l", "-z", part.id], on: part.remote)
        let (listed, ids) = try await blocking { () throws -> (CommitDraft, [UInt8]) in
            guard let entries = TreeEntry.list(listing) else {
                throw GitFault(.incomplete, "the commit's tree is damaged; check the repository by git fsck")
            }
            var draft = earlier
            try draft.admit(entries, below: part.root)
            let lines: String = draft.neededBlobs.map { "\($0.id)\n" }.joined()
            return (draft, Array(lines.utf8))
        }
        let blobs = try OpenFile.scratch()
        try await folder.run(["git", "cat-file", "--batch", "--buffer"], on: part.remote, input: ids, output: blobs)
        let filled = try await blocking { () throws -> CommitDraft in
            var draft = listed
            try draft.addAdmitted(from: blobs)
            return draft
        }
        guard !filled.largeFiles.isEmpty else { return filled }
        try await downloadLargeFiles(of: part, among: filled.admitted)
        return try await blocking { () throws -> CommitDraft in
            var draft = filled
            try draft.addLargeFiles { try folder.file(at: "\(part.remote.directory)/\($0.objectPath)") }
            return draft
        }
    }

    /// The repository has no `HEAD`, so git-lfs does not read `.lfsconfig`, which could name a folder of the node.
    private func downloadLargeFiles(of part: Part, among entries: [CommitDraft.Placed]) async throws {
        var remote = part.remote
        if let server = try await settings(".lfsconfig", of: part, among: entries).lfsServer {
            guard let url = GitURL(server) else {
                throw GitFault(.incomplete, "the URL in .lfsconfig is not valid; write an HTTPS URL without a login")
            }
            if url.scheme != .ssh { remote.lfsServer = url }
        }
        do { try await folder.run(["git-lfs", "fetch", "origin", part.id], on: remote) } catch let failure as GitFailure
        {
            let fault = failure.fault
            let reason: String = fault.kind == .busy ? fault.text : failure.detail
            throw GitFault(ofPart: fault, line: "the LFS files cannot be fetched: \(reason)")
        }
    }

    private func submodules(of part: Part, among entries: [CommitDraft.Placed]) async throws -> [Part] {
        let links = entries.filter { $0.entry.kind == .submodule }
        guard !links.isEmpty else { return [] }
        guard part.depth < GitLimits.submoduleDepth else {
            throw GitFault(.tooLarge, "the submodules have more than \(GitLimits.submoduleDepth) levels; use fewer")
        }
        let declared = try await settings(".gitmodules", of: part, among: entries).submodules
        var parts: [Part] = []
        for link in links {
            let inner = try BundlePath(String(decoding: link.entry.path, as: UTF8.self))
            guard let submodule = declared[inner] else {
                throw GitFault(.incomplete, line: "the submodule \(link.path) has no URL; add it to .gitmodules")
            }
            if submodule.isSkipped { continue }
            guard let url = part.remote.url.resolving(submodule: submodule.url) else {
                throw GitFault(.incomplete, line: "the submodule \(link.path) has no valid URL; \(GitURL.advice)")
            }
            let way = url.reached(from: source.url)
            let remote = GitRemote(way.url, login: way.takesLogin ? source.login : nil)
            parts.append(Part(remote: remote, id: link.entry.id, root: link.path, depth: part.depth + 1))
        }
        return parts
    }

    /// Reads a file at the root of a repository. A missing one is empty.
    private func settings(_ name: String, of part: Part, among entries: [CommitDraft.Placed]) async throws
        -> GitSettings
    {
        let found = entries.first { $0.entry.isBlob && $0.entry.path.elementsEqual(name.utf8) }
        guard let found else { return GitSettings([]) }
        guard found.entry.size <= 256 << 10 else { throw GitFault(.tooLarge, "\(name) is larger than 256 KiB") }
        // An `include` could name a file of the node.
        let words: [String] = ["git", "config", "--no-includes", "--blob", found.entry.id, "--list", "-z"]
        do { return GitSettings(try await folder.run(words, on: part.remote)) } catch let failure as GitFailure {
            throw GitFault(.incomplete, line: "\(name) cannot be read: \(failure.detail)")
        }
    }
}
