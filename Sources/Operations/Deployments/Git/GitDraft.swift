import LaunchModel
import Operations
import Refusals

/// A git source and its login with a person's change, before the repository was asked. It does no I/O.
struct GitDraft: Sendable {
    let url: GitURL
    var source: GitSource
    var login: GitLogin
    /// The token or the place of the forge has changed, so the forge must be found again.
    private(set) var needsProbe = false

    /// Checks a change, and applies it.
    ///
    /// - Parameters:
    ///   - stored: nil for a new source.
    ///   - order: a random text, for the case that the head must be deployed.
    init(
        _ id: GitSourceID, stored: GitSource?, login: GitLogin, change: GitChange, order: String, now: Timestamp
    ) throws {
        let address = try Self.address(of: id, stored: stored, change: change)
        url = address
        source = stored ?? GitSource(id, url: address.description, order: order, time: now, by: nil)
        self.login = login
        move(to: address)
        try applyChoice(of: change)
        try applyLogin(of: change)
        try applyForge(of: change)
        if let folder = change.folder { source.folder = try Self.path(folder, field: "folder") }
        if let file = change.file { source.file = try Self.path(file, field: "file") }
        if change.folder == "." || change.folder == "./", source.file?.hasSuffix("/Dockerfile") == true {
            source.folder = "."
        }
        let readsOtherFiles: Bool = source.folder != stored?.folder || source.file != stored?.file
        if change.deploys == true || readsOtherFiles { source.order = order }
        source.time = now
    }

    /// The places at which the forge's API may be, in the order in which they are asked.
    var possibleForges: [GitSource.Forge] {
        let base: String = login.forgeURL ?? (url.scheme == .ssh ? "https://\(url.host)" : url.origin)
        var repository = url.repository
        // A forge below a path has that path in its repositories' addresses too.
        if url.scheme != .ssh, let folder = GitURL(base)?.path, repository.hasPrefix(folder + "/") {
            repository = String(repository.dropFirst(folder.count + 1))
        }
        var all: [GitSource.Forge] = [
            GitSource.Forge(.gitea, api: base + "/api/v1", repository: repository),
            GitSource.Forge(.gitlab, api: base + "/api/v4", repository: repository),
            GitSource.Forge(.github, api: base + "/api/v3", repository: repository),
        ]
        if url.host == "github.com" || url.host == "ssh.github.com" {
            all = [GitSource.Forge(.github, api: "https://api.github.com", repository: repository)]
        }
        guard let named = login.forgeKind else { return all }
        return all.filter { $0.kind == named }
    }

    private static func address(of id: GitSourceID, stored: GitSource?, change: GitChange) throws -> GitURL {
        guard let text = change.url ?? stored?.url else { throw id.sourceNotFound }
        guard let url = GitURL(text) else {
            throw OperationError.field("url", "this is no address of a repository; \(GitURL.advice)")
        }
        guard let stored else { return url }
        if stored.removedAt != nil {
            throw OperationError(
                .refused, "the git source of \(id.assembly) is being removed; try again in a minute",
                cause: RefusalCause(.beingDestroyed, .repository, id.assembly))
        }
        let isOnSameHost: Bool = GitURL(stored.url)?.origin == url.origin
        // Another path on the same host counts as a moved repository, unless the change also orders a deployment. Then it
        // may be a different project whose assembly has the same name, so refuse it.
        guard GitURL(stored.url) == url || (isOnSameHost && change.deploys != true) else {
            let advice =
                isOnSameHost
                ? "if it has moved, megam git set \(id.assembly) --url \(url), and for another project give --name NAME"
                : "for another host, megam git remove \(id.assembly) first"
            throw OperationError(
                .refused, "\(id.assembly) follows \(stored.url); \(advice)",
                cause: RefusalCause(.conflict, .repository, id.assembly))
        }
        return url
    }

    /// Follows a repository that has another path on its host now.
    private mutating func move(to new: GitURL) {
        guard GitURL(source.url) != new else { return }
        source.url = new.description
        guard let name = possibleForges.first?.repository else { return }
        source.forge?.repository = name
        needsProbe = true
    }

    private mutating func applyChoice(of change: GitChange) throws {
        let branch = try Self.refName(change.branch, field: "branch")
        let tags = try Self.refName(change.tags, field: "tags")
        if branch != nil, tags != nil {
            throw OperationError.field("tags", "a source follows a branch or tags; leave one out")
        }
        if change.branch != nil || tags != nil { source.branch = branch }
        if change.tags != nil || branch != nil { source.tags = tags }
        guard let seconds = change.pollSeconds else { return }
        let range = GitLimits.pollSeconds
        guard range.contains(seconds) else {
            throw OperationError.field("pollSeconds", "give \(range.lowerBound) to \(range.upperBound) seconds")
        }
        source.pollSeconds = seconds
    }

    private mutating func applyLogin(of change: GitChange) throws {
        if change.resetsHostKey == true { login.knownHosts = nil }
        if let user = change.user {
            guard Self.isPrintable(user, atMost: 255), !user.contains(":") else {
                throw OperationError.field("user", "give at most 255 printable ASCII characters, without a colon")
            }
            login.user = user.isEmpty ? nil : user
        }
        guard let token = change.token else { return }
        guard Self.isPrintable(token, atMost: GitLimits.tokenBytes) else {
            throw OperationError.field(
                "token", "give one line of at most \(GitLimits.tokenBytes) printable ASCII characters")
        }
        guard token.isEmpty || url.mayCarryToken else {
            throw OperationError.field("token", "plain HTTP would show it to the network; use an https:// URL")
        }
        login.token = token.isEmpty ? nil : token
        needsProbe = true
    }

    private mutating func applyForge(of change: GitChange) throws {
        if let name = change.forge {
            let kind = GitSource.Forge.Kind(rawValue: name)
            guard kind != nil || name.isEmpty else {
                throw OperationError.field("forge", "give github, gitlab, gitea or plain")
            }
            if kind != login.forgeKind { source.forge = nil }
            login.forgeKind = kind
            needsProbe = true
        }
        guard let given = change.forgeURL else { return }
        let base: String? = try forgeAddress(given)
        guard base != login.forgeURL else { return }
        // Otherwise anybody who may change the source could have its token sent to another port or path.
        guard login.token == nil || change.token != nil else {
            throw OperationError.field("forgeURL", "the token goes there; give the token again with the new address")
        }
        login.forgeURL = base
        source.forge = nil
        needsProbe = true
    }

    /// Returns the address without a slash at its end; nil for an empty text.
    private func forgeAddress(_ given: String) throws -> String? {
        if given.isEmpty { return nil }
        // A GitURL needs a path, and a forge's address may have none.
        guard let parsed = GitURL(given + "/x"), parsed.scheme != .ssh, parsed.host == url.host else {
            throw OperationError.field(
                "forgeURL",
                "give an address on the repository's host, such as https://\(url.host); if the forge has another name for SSH, follow the repository's HTTPS URL"
            )
        }
        guard parsed.mayCarryToken else {
            throw OperationError.field("forgeURL", "plain HTTP would show the token to the network; use https://")
        }
        let folders: [String] = parsed.path.split(separator: "/").dropLast().map { String($0) }
        return ([parsed.origin] + folders).joined(separator: "/")
    }

    /// Returns nil for a missing or empty text.
    private static func refName(_ text: String?, field: String) throws -> String? {
        guard let text, !text.isEmpty else { return nil }
        guard text.utf8.count <= 255, text.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F }) else {
            throw OperationError.field(field, "give at most 255 bytes, without spaces and control characters")
        }
        return text
    }

    /// Returns a path in its shortest form; nil for the folder that it starts from.
    private static func path(_ text: String, field: String) throws -> String? {
        let parts = text.split(separator: "/").filter { $0 != "." }
        let isPlain: Bool = text.utf8.count <= 1_000 && text.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F }
        guard isPlain, !text.hasPrefix("/"), !parts.contains(where: { $0 == ".." }) else {
            throw OperationError.field(field, "give a relative path within the repository, without \"..\"")
        }
        return parts.isEmpty ? nil : parts.joined(separator: "/")
    }

    private static func isPrintable(_ text: String, atMost bytes: Int) -> Bool {
        text.utf8.count <= bytes && text.utf8.allSatisfy { $0 >= 0x20 && $0 < 0x7F }
    }
}
