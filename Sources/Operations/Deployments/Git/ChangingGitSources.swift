import EtcdClient
import LaunchModel
import Operations
import Refusals

/// Creates, changes and removes git sources.
extension LaunchStore {
    /// Creates or changes a source. It looks at the repository first, and stores nothing if that fails.
    ///
    /// A source whose deploy key is not accepted yet is stored. The answer then has the fault and the key.
    ///
    /// - Parameters:
    ///   - change: its `organisation` is ignored.
    ///   - page: the gateway's base URL; nil keeps the stored one.
    public func changeGitSource(_ id: GitSourceID, _ change: GitChange, page: String?) async throws -> GitSourceDetail {
        try Self.requireSound(name: id.assembly, organisation: id.organisation)
        try OperationError.refuseCopy(id.assembly)
        let known = try await gitRecords(id)
        var draft = try GitDraft(
            id, stored: known?.source.value, login: known?.login ?? GitLogin(), change: change,
            order: String(GeneratedInputs.draw().prefix(16)), now: .now)
        draft.source.by = caller
        draft.source.verified = verified
        if let page { draft.source.page = page.hasSuffix("/") ? String(page.dropLast()) : page }
        if draft.login.hookSecret == nil { draft.login.hookSecret = GeneratedInputs.draw() }

        let assembly = Assembly(id.assembly, in: try await inventory(Assembly.ranges(id.assembly)))
        if let assembly, (assembly.organisation ?? Ownership.standard) != id.organisation {
            throw OperationError.takenElsewhere(id.assembly)
        }
        if known == nil { _ = try await requireRoomForGitSource(in: id.organisation) }

        let git = GitClient(client, organisation: id.organisation)
        let fault = try await Self.lookAtRepository(of: &draft, with: git)
        var warnings: [String] = []
        if draft.needsProbe { warnings = try await Self.findForge(of: &draft, with: git) }
        try await storeGitSource(draft, replacing: known)

        var detail = GitSourceDetail(draft.source, login: draft.login, status: known?.status)
        detail.fault = fault
        if draft.needsProbe { detail.forgeFault = nil }
        detail.warnings = warnings
        return detail
    }

    /// Orders the end of a source, and does not wait. The assembly stays.
    public func removeGitSource(_ id: GitSourceID) async throws -> GitSourceDetail {
        while true {
            guard let records = try await gitRecords(id) else { throw id.sourceNotFound }
            var detail = records.detail
            if detail.source.removedAt != nil { return detail }
            detail.source.removedAt = Timestamp.now
            let bytes = detail.source.json(keepingUnknownFieldsOf: records.source.bytes)
            let write = Transaction.if(records.unchanged).then(.put(id.key, bytes))
            if try await client.change(write).succeeded { return detail }
        }
    }

    /// Asks the engine to look at the repository now. Without a source it does nothing.
    public func nudgeGitSource(_ id: GitSourceID) async throws {
        guard id.hasValidNames else { return }
        let write = Transaction.if(.exists(id.key)).then(.put(id.nudgeKey, GitNudge(time: .now).json))
        _ = try await client.change(write, mayRepeat: true)
    }

    /// Returns the values for a webhook.
    ///
    /// - Parameter renewing: replaces the secret, so that the old one is refused.
    public func gitHook(_ id: GitSourceID, renewing: Bool) async throws -> GitHook {
        while true {
            guard let records = try await gitRecords(id) else { throw id.sourceNotFound }
            let url: String = (records.source.value.page ?? "") + id.hookPath
            if !renewing, let secret = records.login.hookSecret { return GitHook(url: url, secret: secret) }
            let secret = GeneratedInputs.draw()
            var login = records.login
            login.hookSecret = secret
            let bytes = login.json(keepingUnknownFieldsOf: records.loginKey?.value)
            let write = Transaction.if(records.unchanged).then(.put(id.loginKey, bytes))
            if try await client.change(write).succeeded { return GitHook(url: url, secret: secret) }
        }
    }

    /// Makes a missing deploy key, and learns the host key and the default branch.
    ///
    /// - Returns: the fault of a deploy key that the host does not accept yet. Any other fault is thrown as a refusal.
    private static func lookAtRepository(of draft: inout GitDraft, with git: GitClient) async throws -> GitFault? {
        if draft.url.scheme == .ssh, draft.login.privateKey == nil {
            do {
                let key = try await git.makeKey()
                draft.login.privateKey = key.privateKey
                draft.login.publicKey = key.publicKey
            } catch let fault as GitFault {
                throw draft.refusal(for: fault)
            }
        }
        let choice = draft.source.choice
        let observation = try await git.look(at: draft.url, for: choice, login: draft.login)
        if draft.login.knownHosts == nil { draft.login.knownHosts = observation.knownHosts }
        if choice == .defaultBranch { draft.source.branch = observation.head?.shortRef }
        guard let fault = observation.fault else { return nil }
        guard fault.kind == .denied, draft.url.scheme == .ssh, draft.login.knownHosts != nil else {
            throw draft.refusal(for: fault)
        }
        return fault
    }

    /// Sets the source's forge to the first one that shows the repository to the token, and returns warnings.
    private static func findForge(of draft: inout GitDraft, with git: GitClient) async throws -> [String] {
        let named = draft.login.forgeKind
        guard let token = draft.login.token, named != .plain else {
            draft.source.forge = nil
            return named == nil || named == .plain ? [] : ["commit statuses and previews of pull requests need a token"]
        }
        let earlier = draft.source.forge
        let candidates: [GitSource.Forge] = earlier.map { [$0] } ?? draft.possibleForges
        var failure = GitFault(.other, "\(draft.url.host) is another kind of forge")
        for forge in candidates {
            guard let api = ForgeAPI(forge, token: token) else { continue }
            do {
                try api.requireRepository(in: try await git.call(api.readRepository()))
                draft.source.forge = forge
                return []
            } catch let fault as GitFault {
                failure = fault
                if fault.kind == .unreachable { break }
            }
        }
        if named != nil { throw OperationError.field("forge", failure.text) }
        // The source keeps its forge, because an outage must not end its previews.
        if earlier != nil { return [failure.text] }
        return [
            "no API of GitHub, GitLab or Gitea shows \(draft.url.repository) to this token, so commit statuses and "
                + "previews of pull requests are off; --forge and --forge-url name the API"
                + (draft.url.scheme == .ssh ? ", and if that is on another host than SSH, follow the HTTPS URL" : "")
        ]
    }

    /// Returns the condition under which the count still holds.
    private func requireRoomForGitSource(in organisation: String) async throws -> Transaction.Compare {
        let all = KeyRange.prefix(Keys.gitSources(in: organisation))
        var options = GetOptions()
        options.countOnly = true
        let found = try await client.get(all, options: options)
        let limit = GitLimits.sourcesPerOrganisation
        guard found.count < Int64(limit) else {
            throw OperationError(
                .refused, "your organisation follows \(limit) repositories already; megam git remove ends one",
                cause: RefusalCause(.limitReached, .repository, limit: limit))
        }
        return .createRevision(all, .less, found.header.revision + 1)
    }

    private func storeGitSource(_ draft: GitDraft, replacing known: GitRecords?) async throws {
        let id = draft.source.id
        let writes: [Transaction.Operation] = [
            .put(id.key, draft.source.json(keepingUnknownFieldsOf: known?.source.bytes)),
            .put(id.loginKey, draft.login.json(keepingUnknownFieldsOf: known?.loginKey?.value)),
            .put(id.nudgeKey, GitNudge(time: .now).json),
        ]
        let changed = OperationError(
            .refused, "the git source of \(id.assembly) was changed meanwhile; try again",
            cause: RefusalCause(.changed, .repository, id.assembly))
        if let known {
            guard try await client.change(Transaction.if(known.unchanged).then(writes)).succeeded else { throw changed }
            return
        }
        while true {
            let hasRoom = try await requireRoomForGitSource(in: id.organisation)
            let creation = Transaction.if(hasRoom, .isAbsent(id.key)).then(writes).else(.get(.key(id.key)))
            let result = try await client.change(creation)
            if result.succeeded { return }
            if result.get(0)?.first != nil { throw changed }
        }
    }
}
