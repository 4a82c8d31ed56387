import Deployments
import GatewayClient
import LaunchModel
import Operations
import Waiting

/// Waits until the cluster has made a deployment of a source's head, and then follows that.
struct SourceWait {
    /// While the deploy key is missing, the cluster is asked this often to look again.
    private static let pauseBetweenLooks = Duration.seconds(3)

    let session: Session
    /// It ends when the deployment is stored, or when the deploy key is printed.
    let detaches: Bool
    /// nil to wait for as long as it takes.
    let limit: Duration?

    /// Stores a change with the order to deploy the head, and reports as `megam deploy` does.
    func deploy(_ name: String, with given: GitChange) async throws {
        var change = given
        change.deploys = true
        let stored = try await session.changeGitSource(of: name, change)
        let began = ContinuousClock.now
        session.inform("\(name) follows \(stored.source.followed) of \(stored.source.url)")
        session.warn(stored.warnings)
        let detail = try await awaitOrder(of: stored)
        guard detail.isDeployed, let number = detail.deployment else {
            session.inform(
                "the cluster deploys \(name) when the key works; megam git show \(stored.arguments) shows that")
            return session.conclude(detail)
        }
        let id = DeploymentID(organisation: stored.source.organisation, assembly: name, number: number)
        let deployment = try await session.cluster.progress(of: id, fromLine: 0, after: nil).deployment
        if let commit = deployment.source.commit { session.inform("commit \(commit.summary)") }
        if detaches {
            await session.announce("\(deployment.title) is stored; \(deployment.pathsOn)\n")
            if deployment.hasEnded, let failure = deployment.failure {
                session.warn([failure.text])
                sayThatItGoesOn(stored)
            }
            return session.conclude(deployment)
        }
        let ended = try await session.awaitEnd(of: deployment, limit: limit, spent: began.duration(to: .now))
        if ended.state == .failed { sayThatItGoesOn(stored) }
        try session.reportEnd(of: ended)
    }

    /// A source outlasts its failed deployment, also if nothing was launched.
    private func sayThatItGoesOn(_ detail: GitSourceDetail) {
        session.inform("the cluster goes on following the repository, and deploys the next push")
        session.inform(
            "megam git set \(detail.arguments) changes the branch, the folder or the file; "
                + "megam git remove \(detail.arguments) stops following")
    }

    /// Returns the source when it has a deployment for its order. If it detaches, it also returns one that lacks its key.
    private func awaitOrder(of stored: GitSourceDetail) async throws -> GitSourceDetail {
        let (name, organisation) = (stored.source.assembly, stored.source.organisation)
        let goesOn = "the cluster goes on following the repository until megam git remove \(stored.arguments)"
        let note = InterruptNote("\nmegam: \(goesOn)\n")
        defer { note.withdraw() }
        if let warning = await session.cluster.engineWarning() { session.warn([warning]) }
        var detail = stored
        var hasShownKey = false
        var lastLook = ContinuousClock.now
        let isDone = try await poll(every: .milliseconds(200), atMost: limit) { () async throws -> Bool in
            if let key = detail.missingKey {
                if !hasShownKey { session.showDeployKey(key) }
                hasShownKey = true
                if detaches { return true }
            } else if let fault = detail.fault {
                throw CommandFailure(.failed, printable("\(name) is not deployed: \(fault.text); \(goesOn)"))
            }
            do {
                if detail.missingKey != nil, lastLook.duration(to: .now) >= Self.pauseBetweenLooks {
                    lastLook = .now
                    try await session.cluster.lookAtGitSource(of: name, organisation: organisation)
                }
                detail = try await session.cluster.gitSource(of: name, organisation: organisation)
            } catch {
                // The source is stored, so the wait outlasts an outage.
                guard CommandFailure(known: error)?.status == .storeUnreachable else { throw error }
            }
            guard detail.source.removedAt == nil else {
                throw CommandFailure(.failed, "\(name) has stopped following its repository meanwhile")
            }
            return detail.isDeployed && detail.deployment != nil
        }
        if isDone { return detail }
        let blocker: String = detail.missingKey == nil ? "" : ", because the repository lacks the deploy key"
        throw CommandFailure(
            .timedOut, "the wait has ended after \(Words.duration(limit ?? .zero))\(blocker); \(goesOn)")
    }
}

extension Session {
    /// Changes a source. A refusal of the given token says where that comes from.
    func changeGitSource(of name: String, _ change: GitChange) async throws -> GitSourceDetail {
        do { return try await cluster.changeGitSource(of: name, change) } catch {
            let cause = (error as? OperationError)?.cause ?? (error as? GatewayError)?.cause
            guard change.token != nil, cause?.subject == .field, cause?.name == "token" else { throw error }
            guard var failure = CommandFailure(known: error) else { throw error }
            failure.text += "; the token comes from --token-file, or else from $\(RepositoryOptions.tokenVariable)"
            throw failure
        }
    }

    func showDeployKey(_ key: String) {
        inform("add this deploy key to the repository (read-only):")
        for line in key.split(separator: "\n") { inform(String(line)) }
    }
}
