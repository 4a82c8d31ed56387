import AgentClient
import AssemblySources
import Deployments
import EtcdClient
import LaunchModel
import Operations
import Refusals

/// The store and the agents, as the leading engine uses them for one git source.
struct LeaderGitWorld: GitWorld {
    private let id: GitSourceID
    private let leading: Leading
    private let git: GitClient
    private let start = ContinuousClock.now

    init(_ id: GitSourceID, _ leading: Leading) {
        self.id = id
        self.leading = leading
        git = GitClient(leading.client, organisation: id.organisation)
    }

    var now: Timestamp { Timestamp.now }

    var uptime: Int64 { Int64(start.duration(to: ContinuousClock.now) / Duration.milliseconds(1)) }

    // MARK: The store

    func readFacts() async throws -> GitFacts? {
        let name = id.assembly
        let waitingKey = Keys.waitingSettings(of: name, in: id.organisation)
        let names: [String] = [
            id.key, id.loginKey, id.statusKey, id.nudgeKey, Keys.specification(name), Keys.wanted(name),
            Keys.organisation(name), Keys.previewSettings(name), waitingKey,
        ]
        var ranges: [KeyRange] = names.map { KeyRange.key($0) }
        ranges.append(.prefix(Keys.deployments(of: name, in: id.organisation)))
        let found = try await readKeys(in: ranges)
        var keys: [String: KeyValue] = [:]
        for key in found { keys[key.keyText] = key }
        guard let key = keys[id.key] else { return nil }
        let source = try Stored<GitSource>(
            json: key.value, createRevision: key.createRevision, modRevision: key.modRevision)
        guard source.value.id == id else { throw RecordError("GitSource: its names are not those of \(id.key)") }

        var facts = GitFacts(source)
        facts.statusRevision = keys[id.statusKey]?.modRevision ?? 0
        facts.nudgeRevision = keys[id.nudgeKey]?.modRevision ?? 0
        facts.waitingRevision = keys[waitingKey]?.modRevision ?? 0
        facts.assembly = launch(among: keys)
        do {
            if let login = keys[id.loginKey] { facts.login = try GitLogin(json: login.value) }
            if let status = keys[id.statusKey] { facts.status = try GitStatus(json: status.value) }
            if facts.assembly != nil, let settings = keys[Keys.previewSettings(name)] {
                facts.settings = try PreviewSettings(json: settings.value)
            }
        } catch {
            // A removal must get past a record that cannot be read.
            if source.value.removedAt == nil { throw error }
        }
        let ofPreviews = try await readKeys(in: awaitedPreviewDeployments(in: facts.status))
        let records: [KeyValue] = (found + ofPreviews).filter { DeploymentID(key: $0.keyText) != nil }
        facts.deployments = records.compactMap { Deployment.stored($0) }
        if facts.settings != nil { facts.previews = try await readPreviews() }
        return facts
    }

    func writeStatus(_ status: GitStatus, after facts: GitFacts) async throws -> Int64 {
        let isSame = Transaction.Compare.modRevision(.key(id.statusKey), .equal, facts.statusRevision)
        return try await commit([.put(id.statusKey, status.json)], if: conditions(facts) + [isSame])
    }

    func writeSource(_ source: GitSource, after facts: GitFacts) async throws {
        let bytes = source.json(keepingUnknownFieldsOf: facts.source.bytes)
        _ = try await commit([.put(id.key, bytes)], if: conditions(facts))
    }

    func deleteSource(after facts: GitFacts) async throws {
        let keys: [String] = [id.key, id.loginKey, id.statusKey, id.nudgeKey]
        _ = try await commit(keys.map { Transaction.Operation.delete(.key($0)) }, if: conditions(facts))
    }

    func submit(_ reading: GitReading, pull: Int?, token: String, after facts: GitFacts) async throws -> Deployment {
        var store = launchStore(facts)
        // The assembly may have been destroyed during the fetch, and must not be launched again.
        if let launch = facts.assembly?.launch {
            store.conditions.append(.createRevision(.key(Keys.specification(id.assembly)), .equal, launch))
        }
        var source = Deployment.Source(.git)
        source.commit = reading.commit
        if let pull {
            try await reading.sendFiles()
            return try await store.submitPreview(
                reading.content, key: String(pull), pullRequest: pull, of: id.assembly, source: source, token: token)
        }
        switch reading.content {
        case .order(var order):
            // The check that no other organisation has data under this name was made when the git source was created, and is
            // not repeated for a push. So the deployment must look for such data from that revision on.
            order.checkedAt = facts.source.createRevision
            return try await ReadingThreads.acting(for: id.organisation) {
                try await store.submitDeployment(
                    order, of: id.assembly, in: id.organisation, source: source, token: token,
                    prepare: { try await reading.sendFiles() })
            }
        case .failure(var reason, let log):
            let first = DeploymentID(organisation: id.organisation, assembly: id.assembly, number: 1)
            var deployment = Deployment(first, source: source, time: .now, by: store.caller)
            deployment.token = token
            deployment.verified = true
            deployment.launch = facts.assembly?.launch
            reason.text = hidden(reason.text, facts)
            let lines: [String] = log.map { hidden($0, facts) }
            return try await store.appendDeployment(deployment, .failure(reason, log: lines))
        }
    }

    func supersede(_ numbers: Set<Int>, by reason: String, after facts: GitFacts) async throws {
        do {
            try await launchStore(facts).supersedeDeployments(
                of: id.assembly, in: id.organisation, by: reason, where: { numbers.contains($0.number) })
        } catch let error as OperationError where error.cause.code == .changed {
            throw GitFactsOutdated()
        }
    }

    func removePreview(_ key: String, after facts: GitFacts) async throws {
        do {
            _ = try await launchStore(facts).removePreview(key, of: id.assembly)
        } catch let error as OperationError where error.kind == .notFound {
            return
        }
    }

    func standingOfHead(after facts: GitFacts) async throws -> GitStatus.Report.Verdict {
        let detail: GitSourceDetail
        do { detail = try await LaunchStore(client: leading.client).gitSource(id) } catch let error as OperationError
            where error.kind == .notFound
        {
            throw GitFactsOutdated()
        }
        guard let hasHead = detail.hasHead else { return facts.status.head?.standing ?? .succeeded }
        return !hasHead ? .notLive : detail.outcome == .stored ? .stored : .succeeded
    }

    // MARK: The agents

    func look(after facts: GitFacts) async throws -> GitObservation {
        try await git.look(at: try address(facts), for: facts.source.value.choice, login: facts.login)
    }

    func read(_ commit: GitCommit, file: String?, after facts: GitFacts) async throws -> GitReading {
        let url = try address(facts)
        let fetched = try await git.fetch(commit, from: url, login: facts.login)
        do {
            return try await ReadingThreads.acting(for: id.organisation) {
                try await readProject(in: fetched, from: url, file: file, facts)
            }
        } catch let faults as SourceError {
            return GitReading(fetched.commit, .failure(faults.reasonOfDeployment, log: faults.linesOfDeployment))
        }
    }

    func call(_ request: ForgeRequest) async throws -> ForgeAnswer { try await git.call(request) }

    private func readProject(in fetched: FetchedCommit, from url: GitURL, file: String?, _ facts: GitFacts) async throws
        -> GitReading
    {
        let client = leading.client
        let found = try await fetched.read(
            folder: facts.source.value.folder, file: file, name: id.assembly, after: runningRevision(facts))
        let excerpt = try await found.excerpt.fetchingRepositories(
            for: id.organisation, origin: url, login: facts.login, in: client)
        var order = DeploymentOrder(RevisionOrder(excerpt: excerpt))
        var warnings = found.warnings
        if facts.assembly == nil, let own = found.ownName, own != id.assembly {
            warnings.append(
                "the file's own name is \(own), and this assembly is \(id.assembly); where megam does not find it, give --name \(id.assembly)"
            )
        }
        if !warnings.isEmpty { order.warnings = warnings }
        var reading = GitReading(fetched.commit, .order(order))
        reading.digest = excerpt.digest
        let bundles = found.bundles
        reading.sendFiles = { @Sendable in _ = try await BundleUpload(client).send(bundles) }
        return reading
    }

    /// Returns nil if the assembly is not launched.
    private func runningRevision(_ facts: GitFacts) async throws -> EarlierRevision? {
        guard let launch = facts.assembly?.launch else { return nil }
        let store = LaunchStore(client: leading.client)
        let inventory = try await store.inventory(Assembly.ranges(id.assembly))
        guard let assembly = Assembly(id.assembly, in: inventory), assembly.launch == launch else { return nil }
        return try await EarlierRevision.forUpdate(of: assembly, in: store)
    }

    private func address(_ facts: GitFacts) throws -> GitURL {
        guard let url = GitURL(facts.source.value.url) else { throw RecordError("GitSource: url is no git URL") }
        return url
    }

    // MARK: Reading and writing keys

    /// Reads ranges as of one revision.
    private func readKeys(in ranges: [KeyRange]) async throws -> [KeyValue] {
        if ranges.isEmpty { return [] }
        let reads: [Transaction.Operation] = ranges.map { .get($0) }
        let result = try await leading.client.commit(Transaction().then(reads))
        return ranges.indices.flatMap { result.get($0)?.kvs ?? [] }
    }

    /// Returns the organisation's launch if the specification's key exists. An unreadable specification counts as launched,
    /// so that it does not end the git source.
    private func launch(among keys: [String: KeyValue]) -> GitFacts.Launch? {
        guard let specification = keys[Keys.specification(id.assembly)] else { return nil }
        var owner: String? = Ownership.standard
        if let key = keys[Keys.organisation(id.assembly)] { owner = (try? Ownership(json: key.value))?.organisation }
        guard owner == id.organisation else { return nil }
        var found = GitFacts.Launch(launch: specification.createRevision)
        if let key = keys[Keys.wanted(id.assembly)], let wanted = try? Wanted(json: key.value) {
            found.isDestroyed = wanted.state == .destroyed
            found.isStopped = wanted.state == .stopped
        }
        found.revisedAt = specification.modRevision
        if let note = (try? AssemblySpecification(json: specification.value))?.revision, note.cause == .rollback {
            found.rolledBackAt = specification.modRevision
        }
        return found
    }

    private func awaitedPreviewDeployments(in status: GitStatus) -> [KeyRange] {
        var ids: Set<DeploymentID> = []
        for report in status.reports where report.verdict == nil && report.assembly != id.assembly {
            ids.insert(
                DeploymentID(organisation: id.organisation, assembly: report.assembly, number: report.deployment))
        }
        for pull in status.pulls {
            guard let attempt = pull.attempt, attempt.hasSucceeded == nil else { continue }
            ids.insert(
                DeploymentID(organisation: id.organisation, assembly: attempt.assembly, number: attempt.deployment))
        }
        return ids.map { KeyRange.key($0.key) }
    }

    private func readPreviews() async throws -> [PreviewSummary] {
        do {
            return try await LaunchStore(client: leading.client).previews(of: id.assembly).previews
        } catch let error as OperationError where error.kind == .notFound {
            // The assembly has just gone, and its previews go with it.
            return []
        }
    }

    private func conditions(_ facts: GitFacts) -> [Transaction.Compare] {
        [leading.condition, Transaction.Compare.modRevision(.key(id.key), .equal, facts.source.modRevision)]
    }

    private func launchStore(_ facts: GitFacts) -> LaunchStore {
        var store = LaunchStore(client: leading.client, caller: "git", isVerified: true)
        store.conditions = conditions(facts)
        return store
    }

    /// Returns the revision of the write.
    private func commit(_ operations: [Transaction.Operation], if compares: [Transaction.Compare]) async throws -> Int64
    {
        let result = try await leading.client.commit(Transaction.if(compares).then(operations), mayRepeat: true)
        guard result.succeeded else { throw GitFactsOutdated() }
        return result.header.revision
    }

    /// Hiding the secrets of another organisation's assembly of this name would confirm guesses.
    private func hidden(_ text: String, _ facts: GitFacts) -> String {
        facts.assembly == nil ? text : leading.hide(text, of: id.assembly)
    }
}
