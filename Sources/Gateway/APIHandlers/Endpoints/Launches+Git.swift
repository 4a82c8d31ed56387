import APIRequests
import AssemblySources
import Deployments
import LaunchModel
import Operations
import REST

/// The routes for the repositories that assemblies follow, and the webhook. The assembly need not be launched.
extension Launches {
    private static let sourceOwner = Parameter.text(
        "organisation", "The organisation, if it is not that of the assembly.", maxLength: 63)
    private static let listedOwner = Parameter.text("organisation", "Only this organisation.", maxLength: 63)
    private static let hookOwner = Parameter.path("organisation", "The organisation.", example: "default")
    private static let hookAssembly = Parameter.path("assembly", "The assembly.", example: "shop")

    var gitRoutes: [Route] {
        let one = "/v2/git/{name}"
        let access = Route.Access.role(.operator)
        let filters: [any AnyParameter] = [Self.listedOwner]
        let named: [any AnyParameter] = [Parameters.name]
        let owned: [any AnyParameter] = [Parameters.name, Self.sourceOwner]
        let listing = Route.json(
            .get, "/v2/git", "Lists the repositories that assemblies follow.", parameters: filters + Paging.parameters,
            handler: listGitSources)
        let showing = Route.json(
            .get, one, "Shows an assembly's repository, its last commit and its faults.", parameters: owned,
            handler: showGitSource)
        let changing = Route.json(
            .put, one, "Makes an assembly follow a repository, or changes how it does.", access: access,
            parameters: named, body: GitChange.self, handler: changeGitSource
        ).described("A field that is left out stays as it is. Once `isDeployed` is true, `deployment` has the outcome.")
        let removing = Route.json(
            .delete, one, "Stops following a repository. The assembly stays.", access: access, parameters: owned,
            status: 202, handler: removeGitSource)
        let looking = Route.json(
            .post, "\(one)/look", "Looks for new commits now.", access: access, parameters: owned,
            handler: lookAtGitSource)
        let hook = Route.json(
            .post, "\(one)/hook", "Shows the URL and the secret for a webhook.", access: access, parameters: owned,
            body: GitHookRequest.self, handler: showGitHook)
        return [listing, showing, changing, removing, looking.unaudited(), hook, webhookRoute]
    }

    private var webhookRoute: Route {
        let parameters: [any AnyParameter] = [Self.hookOwner, Self.hookAssembly]
        let route = Route.raw(
            .post, "/v2/hooks/{organisation}/{assembly}", "Takes a forge's webhook, and looks for new commits.",
            access: .anyone, parameters: parameters, accepts: ["*/*"], produces: [],
            statuses: [204], handler: takeWebhook)
        let details =
            "It needs `X-Hub-Signature-256`, `X-Gitea-Signature`, `X-Forgejo-Signature` or `X-Gitlab-Token`. "
            + "The body counts only for the signature."
        return route.described(details).unaudited().limitingBody(to: GitLimits.hookBytes)
    }

    private func listGitSources(_ call: Call) async throws -> Listing<GitSourceDetail> {
        let caller = call.caller
        var organisations: [String?] = caller.isAdmin ? [nil] : caller.roles.keys.map { Optional($0) }
        if let named = call[Self.listedOwner] {
            let isVisible = Names.complaint(about: named) == nil && caller.may(.viewer, in: named)
            organisations = isVisible ? [named] : []
        }
        var found: [GitSourceDetail] = []
        for organisation in organisations {
            found += try await explaining { try await LaunchStore(client: client).gitSources(in: organisation) }
        }
        return try call.page(found) { (detail: GitSourceDetail) -> String in
            "\(detail.source.assembly) \(detail.source.organisation)"
        }
    }

    private func showGitSource(_ call: Call) async throws -> GitSourceDetail {
        let id = try await findGitSource(call, in: call[Self.sourceOwner])
        return try await explaining { try await LaunchStore(client: client).gitSource(id) }
    }

    private func changeGitSource(_ call: Call, _ change: GitChange) async throws -> GitSourceDetail {
        var named: String? = change.organisation
        // A new source goes where a launch would. Any other change means a source that exists.
        if change.url == nil { named = try await findGitSource(call, in: named).organisation }
        let grant = try await grantDeployment(of: call[Parameters.name], in: named, call)
        let id = GitSourceID(organisation: grant.organisation, assembly: grant.name)
        let tokens: [String] = [change.token ?? ""].filter { !$0.isEmpty }
        let redaction = grant.snapshot.redaction(ofFile: Set(tokens), named: grant.name)
        let detail: GitSourceDetail = try await explaining(hiding: redaction) {
            try await grant.store.changeGitSource(id, change, page: call.head.startOfLinks)
        }
        call.audit(detail: Self.auditDetail(of: change, to: detail.source))
        return detail
    }

    private static func auditDetail(of change: GitChange, to source: GitSource) -> String {
        var parts: [String] = [source.url]
        if let branch = source.branch { parts.append("branch \(branch)") }
        if let tags = source.tags { parts.append("tags \(tags)") }
        if let token = change.token { parts.append(token.isEmpty ? "no token" : "a new token") }
        if change.resetsHostKey == true { parts.append("a new host key") }
        if change.deploys == true { parts.append("deploy") }
        return parts.joined(separator: "; ")
    }

    private func removeGitSource(_ call: Call) async throws -> GitSourceDetail {
        let id = try await grantGitChange(call)
        return try await explaining { try await store(as: call.caller).removeGitSource(id) }
    }

    private func lookAtGitSource(_ call: Call) async throws -> NoContent {
        let id = try await grantGitChange(call)
        let acting = store(as: call.caller)
        let _: GitSourceDetail = try await explaining { try await acting.gitSource(id) }
        try await explaining { try await acting.nudgeGitSource(id) }
        return NoContent()
    }

    private func showGitHook(_ call: Call, _ request: GitHookRequest) async throws -> GitHook {
        let id = try await grantGitChange(call)
        let renews = request.renew == true
        if renews { call.audit(detail: "a new secret") }
        var hook: GitHook = try await explaining { try await store(as: call.caller).gitHook(id, renewing: renews) }
        // The source may have been stored without a gateway, or before the web UI got its name.
        hook.url = call.head.startOfLinks + id.hookPath
        return hook
    }

    /// All refusals are equal, so that a stranger does not learn which sources exist.
    private func takeWebhook(_ call: Call) async throws -> Reply {
        let refusal = Problem.unauthorized(
            "the call is not signed with this webhook's secret; megam git hook NAME shows the URL and the secret",
            cause: .init(.badSignature))
        guard let signature = HookSignature(headers: call.head.headers) else { throw refusal }
        let id = GitSourceID(organisation: call[Self.hookOwner], assembly: call[Self.hookAssembly])
        let acting = LaunchStore(client: client)
        let stored: String? = try await explaining { try await acting.gitHookSecret(id) }
        guard let secret = stored, signature.isValid(for: call.body, secret: secret) else { throw refusal }
        try await explaining { try await acting.nudgeGitSource(id) }
        return Reply(status: 204)
    }

    /// Returns the source that the path names. One of another organisation looks like one that does not exist.
    private func findGitSource(_ call: Call, in named: String?) async throws -> GitSourceID {
        let caller = call.caller
        let name = call[Parameters.name]
        return try await explaining { () async throws -> GitSourceID in
            try await LaunchStore(client: client).findGitSource(of: name, in: named) { caller.may(.viewer, in: $0) }
        }
    }

    /// Returns that source if the caller is an operator of its organisation, and names it in the audit.
    private func grantGitChange(_ call: Call) async throws -> GitSourceID {
        let id = try await findGitSource(call, in: call[Self.sourceOwner])
        call.audit(subject: id.assembly, organisation: id.organisation)
        try call.caller.requireUnreserved(id.assembly)
        try call.caller.require(.operator, in: id.organisation)
        return id
    }
}

extension CallHead {
    /// The gateway's URL as a forge and its readers reach it.
    fileprivate var startOfLinks: String { linkURL ?? baseURL }
}
