import AnalyticsModel
import AssemblySources
import EtcdClient
import LaunchModel
import SecretRedaction

/// Finds the launch that a run belongs to. A run's token is a revision of the store, so its launch is the one that had
/// the assembly's name at that revision.
struct LaunchIndex {
    struct Launch {
        var number: Int64?
        var organisation: String?
        var redaction = Redaction([])
        /// The tokens that certainly belong to it.
        var tokens: ClosedRange<Int64>
        var readAt = ContinuousClock.now

        /// - Parameter isAssigned: false files the run under no organisation, so that only admins see it.
        func source(_ instance: InstanceID, on node: String, isAssigned: Bool) -> Source {
            guard isAssigned else { return Source(node: node, instance: instance) }
            return Source(node: node, instance: instance, launch: number, organisation: organisation)
        }
    }

    private static let mostAssemblies = 4_096
    private let store: EtcdClient
    private var launches: [String: [Launch]] = [:]

    init(_ store: EtcdClient) { self.store = store }

    /// - Parameter moment: a launch that was cached before this time is read again if the store answers, because an
    ///   update may have added secrets.
    mutating func launch(of assembly: String, token: Int64, knownAfter moment: ContinuousClock.Instant? = nil)
        async throws -> Launch
    {
        let known = launches[assembly]?.last { $0.tokens.contains(token) }
        if let known, known.readAt >= moment ?? known.readAt { return known }
        var launch: Launch?
        do {
            launch = try await read(assembly, token: token, revision: 0) ?? known
            if launch == nil { launch = try await read(assembly, token: token, revision: token) }
        } catch let error as EtcdError where error.reason == .compacted || error.reason == .futureRevision {
            launch = nil
        } catch _ where known != nil {
            launch = known
        }
        var found = launch ?? Launch(tokens: token...token)
        found.readAt = .now
        if launches.count >= Self.mostAssemblies { launches = [:] }
        launches[assembly] = (launches[assembly] ?? []).suffix(3) + [found]
        return found
    }

    /// Returns nil if the assembly is missing at that revision, or younger than the token.
    private func read(_ assembly: String, token: Int64, revision: Int64) async throws -> Launch? {
        var options = GetOptions()
        options.revision = revision
        let ranges: [KeyRange] = [
            .key(Keys.specification(assembly)), .key(Keys.organisation(assembly)), .prefix(Keys.revisions(assembly)),
            .prefix(Keys.secretRecords(assembly)), .key(Keys.formerSecrets(assembly)),
        ]
        let result = try await store.commit(
            Transaction().then(ranges.map { .get($0, options: options) }), timeout: .seconds(2), mayRepeat: true)
        guard let current = result.get(0)?.first, current.createRevision <= token else { return nil }
        let specifications = ([current] + (result.get(2)?.kvs ?? [])).compactMap {
            try? AssemblySpecification(json: $0.value)
        }
        var stored = SecretIndex()
        for kv in [3, 4].flatMap({ result.get($0)?.kvs ?? [] }) { stored.apply(kv.value, at: kv.keyText) }
        let secrets = SecretInputs.values(of: specifications).union(stored.values(of: assembly))
            .union(Redaction.revealingDigests(of: specifications))
        var launch = Launch(
            number: current.createRevision, organisation: Ownership.standard,
            redaction: Redaction(secrets: secrets) { _ in true },
            tokens: current.createRevision...max(token, revision == 0 ? result.header.revision : 0))
        if let owner = result.get(1)?.first { launch.organisation = try? Ownership(json: owner.value).organisation }
        return launch
    }
}
