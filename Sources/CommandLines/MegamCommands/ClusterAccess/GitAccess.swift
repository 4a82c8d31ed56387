import APIRequests
import Deployments
import GatewayClient
import LaunchModel
import Operations

/// Manages the repositories that assemblies follow, with or without a gateway.
///
/// An `organisation` of nil means the assembly's own, or else the only one that has such a source.
public protocol GitAccess: Sendable {
    /// - Parameter organisation: nil for all.
    func gitSources(in organisation: String?) async throws -> [GitSourceDetail]
    func gitSource(of name: String, organisation: String?) async throws -> GitSourceDetail
    /// Creates or changes a source. With a URL and no organisation, a free name gets the one that a launch would get.
    func changeGitSource(of name: String, _ change: GitChange) async throws -> GitSourceDetail
    /// Orders the removal, and does not wait for it.
    func removeGitSource(of name: String, organisation: String?) async throws -> GitSourceDetail
    /// Asks the cluster to look for new commits now.
    func lookAtGitSource(of name: String, organisation: String?) async throws
    func gitHook(of name: String, organisation: String?, renewing: Bool) async throws -> GitHook
}

extension LaunchStore {
    public func gitSource(of name: String, organisation: String?) async throws -> GitSourceDetail {
        let id = try await meantGitSource(name, organisation)
        return try await gitSource(id)
    }

    public func changeGitSource(of name: String, _ change: GitChange) async throws -> GitSourceDetail {
        let id: GitSourceID
        if change.url == nil {
            id = try await meantGitSource(name, change.organisation)
        } else {
            let owner = try await organisationToDeploy(name, given: change.organisation)
            id = GitSourceID(organisation: owner, assembly: name)
        }
        return try await changeGitSource(id, change, page: nil)
    }

    public func removeGitSource(of name: String, organisation: String?) async throws -> GitSourceDetail {
        let id = try await meantGitSource(name, organisation)
        return try await removeGitSource(id)
    }

    public func lookAtGitSource(of name: String, organisation: String?) async throws {
        let detail = try await gitSource(of: name, organisation: organisation)
        try await nudgeGitSource(detail.source.id)
    }

    public func gitHook(of name: String, organisation: String?, renewing: Bool) async throws -> GitHook {
        let id = try await meantGitSource(name, organisation)
        return try await gitHook(id, renewing: renewing)
    }

    private func meantGitSource(_ name: String, _ organisation: String?) async throws -> GitSourceID {
        try await findGitSource(of: name, in: organisation, isVisible: { _ in true })
    }
}

extension RemoteCluster {
    func gitSources(in organisation: String?) async throws -> [GitSourceDetail] {
        try await requiringGit { () async throws -> [GitSourceDetail] in
            try await gateway.list(["git"], query: ["organisation": organisation])
        }
    }

    func gitSource(of name: String, organisation: String?) async throws -> GitSourceDetail {
        try await requiringGit { () async throws -> GitSourceDetail in
            try await gateway.get(["git", name], query: ["organisation": organisation])
        }
    }

    func changeGitSource(of name: String, _ change: GitChange) async throws -> GitSourceDetail {
        try await requiringGit { () async throws -> GitSourceDetail in
            try await gateway.send(.put, ["git", name], body: change)
        }
    }

    func removeGitSource(of name: String, organisation: String?) async throws -> GitSourceDetail {
        try await requiringGit { () async throws -> GitSourceDetail in
            try await gateway.send(.delete, ["git", name], query: ["organisation": organisation])
        }
    }

    func lookAtGitSource(of name: String, organisation: String?) async throws {
        try await requiringGit { () async throws -> Void in
            try await gateway.perform(
                .post, ["git", name, "look"], query: ["organisation": organisation], mayRepeat: true)
        }
    }

    func gitHook(of name: String, organisation: String?, renewing: Bool) async throws -> GitHook {
        let body = GitHookRequest(renew: renewing)
        return try await requiringGit { () async throws -> GitHook in
            try await gateway.send(
                .post, ["git", name, "hook"], query: ["organisation": organisation], body: body, mayRepeat: true)
        }
    }

    /// Calls a route for git sources or previews, which release 0.4 lacks.
    func requiringGit<Value>(_ call: () async throws -> Value) async throws -> Value {
        try await requiringRoute(for: "git sources and previews; upgrade the cluster (megam upgrade)", call)
    }
}
