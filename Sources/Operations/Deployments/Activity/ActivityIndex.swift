import EtcdClient
import LaunchModel
import Operations

/// Keeps the records from which each application's ``Activity`` follows. A gateway feeds it from its watch.
package struct ActivityIndex: Sendable {
    private struct Records: Sendable {
        var deployments: [Int: Deployment] = [:]
        var source: GitSource?
        var status: GitStatus?

        var isEmpty: Bool { deployments.isEmpty && source == nil && status == nil }
        var newestFirst: [Deployment] { deployments.values.sorted { $0.number > $1.number } }

        /// A change of settings deploys the old files, so its success says nothing about a failed push before it.
        var notableDeployment: Deployment? {
            // A deployment that was called off before it wrote a revision has replaced nothing.
            let all = newestFirst.filter { $0.revision != nil || ![.cancelled, .superseded].contains($0.state) }
            if let running = all.last(where: { !$0.hasEnded }) { return running }
            let last = all.first { $0.state == .failed && $0 == all.first || $0.source.kind != .settings }
            return last?.state == .failed ? last : nil
        }
    }

    fileprivate static let kinds: [KeyKind] = [.deployment, .gitSource, .gitStatus, .trial]

    /// By organisation and name. A preview's deployments have the name of its copy.
    private var records: [GitSourceID: Records] = [:]
    private var openPreviews: [TrialID: Trial] = [:]

    package init() {}

    /// Takes a put, or a deletion for nil. Returns false for the key of any other record.
    @discardableResult package mutating func apply(_ key: String, _ value: [UInt8]?) -> Bool {
        guard let match = KeyKind.match(key), Self.kinds.contains(match.kind) else { return false }
        if let id = TrialID(key: key) {
            let trial: Trial? = value.flatMap { try? Trial(json: $0) }
            openPreviews[id] = trial?.id == id && trial?.isOpenPreview == true ? trial : nil
            return true
        }
        guard match.names.count >= 2 else { return false }
        let id = GitSourceID(organisation: match.names[0], assembly: match.names[1])
        var found = records[id] ?? Records()
        if let named = DeploymentID(key: key) {
            var deployment: Deployment? = value.flatMap { try? Deployment(json: $0) }
            deployment?.leaveOutLists()
            found.deployments[named.number] = deployment?.id == named ? deployment : nil
        } else if match.kind == .gitSource {
            found.source = value.flatMap { try? GitSource(json: $0) }
        } else if match.kind == .gitStatus {
            found.status = value.flatMap { try? GitStatus(json: $0) }
        }
        records[id] = found.isEmpty ? nil : found
        return true
    }

    /// The activities of all applications, by name. Pass each through ``Activity/withoutOutdatedFailure(in:)``.
    package var activities: [Activity] {
        let trials = Dictionary(grouping: openPreviews.values) {
            GitSourceID(organisation: $0.organisation, assembly: $0.assembly)
        }
        let ids = Set(records.keys).union(trials.keys).filter { TrialID(ofAssembly: $0.assembly) == nil }
        return ids.sorted { ($0.assembly, $0.organisation) < ($1.assembly, $1.organisation) }
            .map { activity(of: $0, trials: trials[$0] ?? []) }
    }

    private func activity(of id: GitSourceID, trials: [Trial]) -> Activity {
        let own = records[id] ?? Records()
        var activity = Activity(organisation: id.organisation, assembly: id.assembly, deployment: own.notableDeployment)
        if let source = own.source, source.removedAt == nil {
            activity.repository = Activity.Repository(
                url: source.url, commitLinkPrefix: source.forge?.commitLinkPrefix,
                fault: GitSourceDetail(source, login: nil, status: own.status).fault)
        }
        let pulls = KnownPulls(own.source, own.status)
        let previews: [PreviewSummary] = trials.map { trial in
            let copy = GitSourceID(organisation: id.organisation, assembly: trial.copyName)
            return pulls.describing(PreviewSummary(trial, deployments: records[copy]?.newestFirst ?? []))
        }
        if !previews.isEmpty {
            activity.previews = previews.sorted { ($0.pullRequest ?? .max, $0.key) < ($1.pullRequest ?? .max, $1.key) }
        }
        activity.waiting = pulls.waiting
        return activity
    }
}

extension Deployment {
    fileprivate mutating func leaveOutLists() {
        (changes, notes, warnings, rehearsal, token) = (nil, nil, nil, nil, nil)
    }
}

extension LaunchStore {
    /// Lists the applications that have a repository, a preview, or a deployment that is under way or has failed.
    ///
    /// - Parameter name: nil for all.
    public func activities(of name: String?) async throws -> [Activity] {
        let reads: [Transaction.Operation] = ActivityIndex.kinds.map { .get(.prefix($0.key())) }
        let result = try await client.commit(Transaction().then(reads))
        var book = ActivityIndex()
        for index in reads.indices {
            for stored in result.get(index)?.kvs ?? [] { book.apply(stored.keyText, stored.value) }
        }
        var found: [Activity] = []
        for activity in book.activities where name == nil || activity.assembly == name {
            var launched = Inventory()
            if activity.deployment?.hasEnded == true {
                launched = try await inventory(
                    Assembly.ranges(activity.assembly) + [.prefix(Keys.revisions(activity.assembly))])
            }
            found.append(activity.withoutOutdatedFailure(in: launched))
        }
        return found.filter { !$0.isEmpty }
    }
}
