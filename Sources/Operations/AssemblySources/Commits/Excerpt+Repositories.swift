import AgentClient
import AssemblyFile
import Bundles
import EtcdClient
import LaunchModel
import Operations

/// Fetches the build contexts that are git URLs. A reading calls nobody, so it leaves a placeholder for each.
extension Excerpt {
    private struct Unfetched: Sendable {
        /// That of its `FileRequest`.
        var key: String
        var context: GitContext
        var dockerfile: String

        var source: String { "\(context.url)#\(context.ref)" }
    }

    /// Fetches each build context that is a git URL, sends its bundle to the agents, and puts it in place of the
    /// placeholder. Without such a context it calls nobody.
    ///
    /// - Parameter login: it is used only for URLs on the host of `origin`.
    /// - Throws: ``SourceError``, also for a `GitFault`. With an `origin`, the fault `busy` is thrown as it is, because a
    ///   commit with a ``SourceError`` is not tried again.
    package func fetchingRepositories(
        for organisation: String, origin: GitURL?, login: GitLogin?, in client: EtcdClient
    )
        async throws -> Excerpt
    {
        let groups: [String: [Unfetched]] = Dictionary(grouping: try wantedContexts(), by: { $0.source })
        guard groups.count <= GitLimits.contexts else {
            throw SourceError(file: fileName, "the builds name more than \(GitLimits.contexts) git URLs; use fewer")
        }
        let git = GitClient(client, organisation: organisation)
        var excerpt = self
        if let other = newer?.excerpt {
            // The deployment uses the former reading for now. So if the contexts of the newer reading are too many or cannot
            // be fetched, drop that reading instead of failing.
            let count: Int = try Set(other.wantedContexts().map(\.source)).count + groups.count
            excerpt.newer = nil
            do {
                if count <= GitLimits.contexts {
                    excerpt.newer = try await Newer(
                        other.fetchingRepositories(for: organisation, origin: origin, login: login, in: client))
                }
            } catch is SourceError {}
        }
        for source in groups.keys.sorted() {
            guard let group = groups[source], let context = group.first?.context else { continue }
            do {
                let way = context.url.reached(from: origin)
                let commit = try await Self.fetch(context, at: way.url, login: way.takesLogin ? login : nil, by: git)
                let packed: [PackedBundle] = try await ReadingThreads.run { try Self.pack(group, from: commit.files) }
                _ = try await BundleUpload(client).send(packed)
                for (wanted, files) in zip(group, packed) { excerpt.bundles[wanted.key] = files.bundle }
            } catch let fault as GitFault where fault.kind == .busy && origin != nil {
                throw fault
            } catch let error where error is GitFault || error is BundleError {
                throw SourceError(file: fileName, field: "build", "the build context \(context.url): \(error)")
            }
        }
        return excerpt
    }

    private func wantedContexts() throws -> [Unfetched] {
        var found: [Unfetched] = []
        for key in bundles.keys.sorted() where bundles[key] == GitContext.placeholder {
            guard case .context(let text, let dockerfile) = FileRequest(key: key), let context = GitContext(text) else {
                throw SourceError(file: fileName, field: "excerpt", "it lacks some of its files; send it again")
            }
            found.append(Unfetched(key: key, context: context, dockerfile: dockerfile))
        }
        return found
    }

    private static func fetch(_ context: GitContext, at url: GitURL, login: GitLogin?, by git: GitClient) async throws
        -> FetchedCommit
    {
        var head: GitCommit?
        if GitCommit.isID(context.ref) { head = GitCommit(id: context.ref, ref: "") }
        for choice in context.choices where head == nil {
            let observation = try await git.look(at: url, for: choice, login: login)
            if let fault = observation.fault, fault.kind != .noRef { throw fault }
            head = observation.head
        }
        guard let head else {
            let name: String = context.ref.isEmpty ? "default branch" : "branch or tag \(context.ref)"
            throw GitFault(.noRef, "the repository has no \(name); name one after the #")
        }
        return try await git.fetch(head, from: url, login: login)
    }

    /// Returns the bundles in the order of the contexts.
    private static func pack(_ group: [Unfetched], from commit: PackedBundle) throws -> [PackedBundle] {
        let folder: String = group.first?.context.folder ?? "."
        return try CommitTree(files: commit, focus: folder == "." ? "" : folder).read { tree -> [PackedBundle] in
            let files = ComponentFiles(beside: "", in: tree, stored: { _ in nil })
            return try group.map { try files.pack(context: $0.context.folder, dockerfile: $0.dockerfile).bundle }
        }
    }
}

extension SourceError {
    /// Refuses a build context that no deployment will fetch.
    static func unfetchedContext(in file: String) -> SourceError {
        SourceError(file: file, field: "build", "\(file): a git URL as a context needs megam deploy")
    }
}
