import LaunchModel
import Operations

/// The things that happen around an application's live release: a deployment, its repository and its previews.
///
/// The application need not be launched.
public struct Activity: Codable, Hashable, Sendable {
    public struct Repository: Codable, Hashable, Sendable {
        public var url: String
        /// The start of a commit's address at the forge, which its id completes.
        public var commitLinkPrefix: String?
        /// Why it cannot be read, so that no push is deployed.
        public var fault: GitFault?
    }

    public var organisation: String
    public var assembly: String
    /// The deployment that is under way, or else the failed one that nothing has replaced. Its lists of changes are left out.
    public var deployment: Deployment?
    public var repository: Repository?
    /// The previews that have not ended, by key; nil for none.
    public var previews: [PreviewSummary]?
    public var waiting: [WaitingPull]?

    package var isEmpty: Bool { deployment == nil && repository == nil && previews == nil }

    /// Leaves out a failure that concerns a destroyed launch, whose files a person has replaced, or whose files have run since.
    ///
    /// - Parameter inventory: has the assembly with its revisions, if it is launched.
    package func withoutOutdatedFailure(in inventory: Inventory) -> Activity {
        guard let failed = deployment, let endedAt = failed.endedAt else { return self }
        var isOutdated: Bool = failed.launch != nil
        if let launched = Assembly(assembly, in: inventory),
            (launched.organisation ?? Ownership.standard) == organisation
        {
            let newest = inventory.history(of: launched).release(of: launched.specification.revisionNumber)
            let isReplaced: Bool = newest.cause != .failure && endedAt < newest.time ?? endedAt
            isOutdated =
                isReplaced || failed.hasRunSince(as: launched, in: inventory)
                || (failed.launch ?? launched.launch) != launched.launch
        }
        var rest = self
        if isOutdated { rest.deployment = nil }
        return rest
    }
}

extension Deployment {
    /// Whether the files of this failed deployment have run since. For example, a launch that crashed for lack of a variable
    /// runs once that is set, and a slow one may become healthy late.
    fileprivate func hasRunSince(as assembly: Assembly, in inventory: Inventory) -> Bool {
        guard let revision, let live = assembly.liveRevision, live >= revision else { return false }
        // A deployment that failed as unreachable had a running revision already, so only a later revision shows a recovery.
        if reason?.kind == .unreachable, live == revision { return false }
        let history = inventory.history(of: assembly)
        return history.release(of: live).revision == history.release(of: revision).revision
    }
}
