import EtcdClient
import LaunchModel
import Operations
import Refusals

/// The stored records of one git source.
struct GitRecords {
    var source: Stored<GitSource>
    var login = GitLogin()
    /// nil if the key is missing.
    var loginKey: KeyValue?
    var status: GitStatus?

    var detail: GitSourceDetail { GitSourceDetail(source.value, login: login, status: status) }

    /// They hold while nobody has changed the source or its login.
    var unchanged: [Transaction.Compare] {
        let id = source.value.id
        return [
            .modRevision(.key(id.key), .equal, source.modRevision),
            .modRevision(.key(id.loginKey), .equal, loginKey?.modRevision ?? 0),
        ]
    }

    /// Returns the records among some keys, sorted by assembly. It leaves out a source that cannot be read.
    static func all(among keys: [KeyValue]) -> [GitRecords] {
        var byKey: [String: KeyValue] = [:]
        for key in keys { byKey[key.keyText] = key }
        var found: [GitRecords] = []
        for key in keys {
            guard let id = GitSourceID(key: key.keyText), id.key == key.keyText else { continue }
            let stored = try? Stored<GitSource>(
                json: key.value, createRevision: key.createRevision, modRevision: key.modRevision)
            guard let stored, stored.value.id == id else { continue }
            var records = GitRecords(source: stored)
            records.loginKey = byKey[id.loginKey]
            if let bytes = records.loginKey?.value, let login = try? GitLogin(json: bytes) { records.login = login }
            if let bytes = byKey[id.statusKey]?.value { records.status = try? GitStatus(json: bytes) }
            found.append(records)
        }
        return found.sorted { $0.source.value.assembly < $1.source.value.assembly }
    }
}

extension GitSourceID {
    /// The error for a source that is not stored.
    var sourceNotFound: OperationError {
        let name = assembly.printable(limit: 63)
        return OperationError(
            .notFound, "\(name) follows no repository; megam deploy URL --name \(name) makes it follow one",
            cause: RefusalCause(.notFound, .repository, name))
    }

    var hasValidNames: Bool { Names.complaint(about: organisation) == nil && Names.complaint(about: assembly) == nil }
}

/// Reads git sources.
extension LaunchStore {
    /// Returns a source with its state. Throws `notFound` if there is none.
    public func gitSource(_ id: GitSourceID) async throws -> GitSourceDetail {
        guard let records = try await gitRecords(id) else { throw id.sourceNotFound }
        return try await detailWithOutcome(of: records)
    }

    /// Lists sources by assembly, also those that are being removed.
    ///
    /// - Parameter organisation: nil for all.
    public func gitSources(in organisation: String?) async throws -> [GitSourceDetail] {
        if let organisation, Names.complaint(about: organisation) != nil { return [] }
        var ranges: [KeyRange] = []
        for kind in [KeyKind.gitSource, KeyKind.gitLogin, KeyKind.gitStatus] {
            let start: String = organisation.map { kind.key($0) } ?? kind.key()
            ranges.append(.prefix(start))
        }
        var details: [GitSourceDetail] = []
        for records in try await gitRecords(in: ranges) { details.append(try await detailWithOutcome(of: records)) }
        return details
    }

    /// Adds the state of the head's deployment, and the assembly's present revision.
    private func detailWithOutcome(of records: GitRecords) async throws -> GitSourceDetail {
        var detail = records.detail
        let id = records.source.value.id
        var deployed: Int?
        if let head = records.status?.head {
            let key = DeploymentID(organisation: id.organisation, assembly: id.assembly, number: head.deployment).key
            let reads: [Transaction.Operation] = [.get(.key(key))]
            let result = try await client.commit(Transaction().then(reads))
            if let bytes = result.get(0)?.kvs.first?.value, let deployment = try? Deployment(json: bytes) {
                detail.outcome = deployment.state
                detail.reason = deployment.reason?.text
                deployed = deployment.revision
            } else if let hasSucceeded = head.hasSucceeded {
                detail.outcome = !hasSucceeded ? .failed : head.standing == .stored ? .stored : .succeeded
                detail.reason = head.failure
            }
        }
        let found = Assembly(id.assembly, in: try await inventory(Assembly.ranges(id.assembly)))
        guard let assembly = found, (assembly.organisation ?? Ownership.standard) == id.organisation else {
            return detail
        }
        let present: Int = assembly.specification.revisionNumber
        var commits: [Int: GitCommit] = [:]
        if let commit = assembly.specification.revision?.commit {
            commits[present] = commit
        } else {
            for entry in try await history(of: assembly).entries { commits[entry.revision] = entry.commit }
        }
        detail.revision = present
        detail.revisionCommit = commits[present]
        // A commit that changes nothing keeps the revision of an earlier one.
        var alike: [String] = []
        if let head = detail.head { alike.append(head.id) }
        if let earlier = records.status?.head?.deployedCommit { alike.append(earlier) }
        if detail.outcome == .stored, assembly.record?.state == .running { detail.outcome = .succeeded }
        if let deployed, let commit = commits[deployed] { alike.append(commit.id) }
        detail.hasHead = deployed == present || alike.contains(commits[present]?.id ?? "")
        return detail
    }

    /// Returns the secret that signs a source's webhooks; nil if there is no such source.
    package func gitHookSecret(_ id: GitSourceID) async throws -> String? { try await gitRecords(id)?.login.hookSecret }

    /// Returns nil if there is no such source, or the names are invalid.
    func gitRecords(_ id: GitSourceID) async throws -> GitRecords? {
        guard id.hasValidNames else { return nil }
        return try await gitRecords(in: [.key(id.key), .key(id.loginKey), .key(id.statusKey)]).first
    }

    private func gitRecords(in ranges: [KeyRange]) async throws -> [GitRecords] {
        let reads: [Transaction.Operation] = ranges.map { .get($0) }
        let result = try await client.commit(Transaction().then(reads))
        return GitRecords.all(among: ranges.indices.flatMap { result.get($0)?.kvs ?? [] })
    }
}
