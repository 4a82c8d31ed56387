import AssemblyFile
import AssemblySources
import LaunchModel
import SeededRandom

@testable import Deployments

/// A store, a repository, a forge and a deployment driver for the source `red/shop`, in memory.
///
/// A leader's death is a `CancellationError` right after a write, so the follower never learns of that write.
final class SimulatedGit: GitWorld {
    var uptime: Int64 = 0
    var random = SplitMix64(seed: 1)
    /// The share of the writes after which the leader dies, in percent.
    var deathPercent = 0
    /// nil after the source's deletion.
    var facts: GitFacts?
    var forge = SimulatedForge()
    var head = ""
    var lookFault: GitFault?
    var fetchFault: GitFault?
    /// The content that production runs.
    var running: String?
    /// The digest of each commit. A broken commit has none.
    private(set) var contents: [String: String] = [:]
    private(set) var fetched: [String] = []
    /// Counts the writes to the store and to the forge.
    private(set) var writes = 0
    private var deployments: [Stored<Deployment>] = []
    private var previews: [PreviewSummary] = []
    private var revision: Int64 = 1
    private var commits = 0

    init() {
        let id = GitSourceID(organisation: "red", assembly: "shop")
        let start = Timestamp(milliseconds: 0)
        var source = GitSource(id, url: "https://forge.test/acme/shop.git", order: "first", time: start, by: nil)
        source.branch = "main"
        source.pollSeconds = 2
        source.forge = SimulatedForge.address
        source.page = "https://page.test"
        var made = GitFacts(Stored(value: source, createRevision: 1, modRevision: 1))
        made.login.token = "token"
        facts = made
    }

    var now: Timestamp { Timestamp(milliseconds: uptime) }
    var status: GitStatus { facts?.status ?? GitStatus() }
    var production: [Deployment] { deployments.map { $0.value }.filter { $0.assembly == "shop" } }
    var livePreviews: [String] { previews.filter { $0.state == .running }.map { $0.key }.sorted() }

    // MARK: People

    /// Makes a commit with this content, or a broken one.
    func commit(_ content: String?) -> String {
        commits += 1
        let id = String(String(repeating: "\(1_000 + commits)", count: 10).prefix(40))
        contents[id] = content
        return id
    }

    @discardableResult
    func push(_ content: String?) -> String {
        head = commit(content)
        return head
    }

    func nudge() {
        let next = nextRevision()
        facts?.nudgeRevision = next
    }

    func changeSource(_ change: (inout GitSource) -> Void) {
        guard var source = facts?.source else { return }
        change(&source.value)
        source.modRevision = nextRevision()
        facts?.source = source
    }

    func rollBack(to content: String) {
        running = content
        let next = nextRevision()
        facts?.assembly?.rolledBackAt = next
        facts?.assembly?.revisedAt = next
    }

    func setValue() {
        let next = nextRevision()
        facts?.waitingRevision = next
    }

    func switchPreviewsOn(limit: Int) {
        var settings = PreviewSettings(password: "the-password", time: now, by: nil)
        settings.rules.pullRequests = true
        settings.rules.limit = limit
        facts?.settings = settings
    }

    func endPreview(_ key: String, because ending: TrialProblem.Kind) {
        guard let index = previews.firstIndex(where: { $0.key == key }) else { return }
        previews[index].state = .removing
        previews[index].ending = ending
    }

    // MARK: The engine's other controllers

    /// Lets a second pass, in which the oldest open deployment of each assembly makes one step.
    func tick() {
        uptime += 1_000
        var seen: Set<String> = []
        for index in deployments.indices {
            var deployment = deployments[index].value
            guard !deployment.hasEnded, seen.insert(deployment.assembly).inserted else { continue }
            advance(&deployment)
            deployments[index].value = deployment
        }
        for index in previews.indices where previews[index].state == .removing {
            let copy = previews[index].copy
            previews[index].state = .removed
            deployments.removeAll { $0.value.assembly == copy }
        }
    }

    private func advance(_ deployment: inout Deployment) {
        if deployment.revision != nil {
            deployment.end(as: .succeeded, nil, at: now)
        } else if deployment.cancellation != nil {
            deployment.end(as: .cancelled, nil, at: now)
        } else if deployment.state == .queued {
            deployment.begin(.build, at: now)
        } else {
            let number = deployment.number
            deployment.revision = number
            guard deployment.assembly == "shop" else { return }
            running = contents[deployment.source.commit?.id ?? ""]
            let launch = GitFacts.Launch(launch: nextRevision())
            if facts?.assembly == nil { facts?.assembly = launch }
            facts?.assembly?.revisedAt = launch.launch
        }
    }

    // MARK: The follower's calls

    func readFacts() -> GitFacts? {
        guard var found = facts else { return nil }
        found.deployments = deployments
        found.previews = previews.map { summary(of: $0) }
        if found.assembly == nil { found.settings = nil }
        return found
    }

    func writeStatus(_ status: GitStatus, after known: GitFacts) throws -> Int64 {
        guard known.statusRevision == facts?.statusRevision else { throw GitFactsOutdated() }
        let next = nextRevision()
        facts?.status = status
        facts?.statusRevision = next
        try noteWrite()
        return next
    }

    func writeSource(_ source: GitSource, after known: GitFacts) throws {
        changeSource { $0 = source }
        try noteWrite()
    }

    func deleteSource(after known: GitFacts) throws {
        facts = nil
        try noteWrite()
    }

    func standingOfHead(after known: GitFacts) -> GitStatus.Report.Verdict {
        known.status.head?.content == running ? .succeeded : .notLive
    }

    func look(after known: GitFacts) -> GitObservation {
        if let lookFault { return GitObservation(fault: lookFault) }
        return GitObservation(head: GitCommit(id: head, ref: "refs/heads/main"))
    }

    func read(_ commit: GitCommit, file: String?, after known: GitFacts) throws -> GitReading {
        fetched.append(commit.id)
        if let fetchFault { throw fetchFault }
        guard let content = contents[commit.id] else { throw SourceError(file: "megam.yaml", "line 1 is broken") }
        if content == "needs a value", facts?.waitingRevision == 0 {
            var lack = SourceError(file: "compose.yaml", "KEY needs a value")
            lack.errors[0].missing = MissingValue(name: "KEY")
            throw lack
        }
        var reading = GitReading(commit, .order(DeploymentOrder(RevisionOrder())))
        reading.digest = content
        return reading
    }

    func submit(_ reading: GitReading, pull: Int?, token: String, after known: GitFacts) throws -> Deployment {
        let name: String = pull.map { copy(ofPull: $0) } ?? "shop"
        let own: [Deployment] = deployments.map { $0.value }.filter { $0.assembly == name }
        if let stored = own.first(where: { $0.token == token }) { return stored }
        var source = Deployment.Source(.git)
        source.commit = reading.commit
        let id = DeploymentID(organisation: "red", assembly: name, number: own.count + 1)
        var deployment = Deployment(id, source: source, time: now, by: "git")
        deployment.token = token
        if case .failure(let reason, _) = reading.content { deployment.end(as: .failed, reason, at: now) }
        let next = nextRevision()
        deployments.append(Stored(value: deployment, createRevision: next, modRevision: next))
        try noteWrite()
        return deployment
    }

    func supersede(_ numbers: Set<Int>, by reason: String, after known: GitFacts) throws {
        for index in deployments.indices {
            var deployment = deployments[index].value
            guard deployment.assembly == "shop", numbers.contains(deployment.number) else { continue }
            deployment.cancellation = Deployment.Cancellation(time: now, by: reason)
            deployments[index].value = deployment
        }
        try noteWrite()
    }

    func removePreview(_ key: String, after known: GitFacts) throws {
        endPreview(key, because: .cancelled)
        try noteWrite()
    }

    func call(_ request: ForgeRequest) throws -> ForgeAnswer {
        let answer = try forge.answer(request)
        if request.method != "GET", answer.status < 300 { try noteWrite() }
        return answer
    }

    /// Returns the copy of a request's open preview, which it makes if there is none.
    private func copy(ofPull number: Int) -> String {
        let key = String(number)
        if let open = previews.first(where: { $0.key == key && $0.state == .running }) { return open.copy }
        var preview = PreviewSummary(key: key, copy: "shop--trial-\(nextRevision())", state: .running, expiresAt: now)
        preview.pullRequest = number
        preview.addresses = ["https://preview-\(number)--shop.test"]
        previews = previews.filter { $0.key != key } + [preview]
        return preview.copy
    }

    private func summary(of preview: PreviewSummary) -> PreviewSummary {
        guard preview.state == .running,
            let last = deployments.last(where: { $0.value.assembly == preview.copy })?.value
        else { return preview }
        var shown = preview
        shown.deployment = last.number
        let hasRun: Bool = deployments.contains { $0.value.assembly == preview.copy && $0.value.state == .succeeded }
        if !hasRun { shown.addresses = [] }
        if !last.hasEnded { shown.state = .deploying }
        if last.state == .failed { shown.state = .failed }
        return shown
    }

    private func nextRevision() -> Int64 {
        revision += 1
        return revision
    }

    private func noteWrite() throws {
        writes += 1
        if random.next(below: 100) < deathPercent { throw CancellationError() }
    }
}

/// Runs the real rounds in a simulated world. A new leader takes over after each death.
struct FollowedSource {
    struct Spinning: Error {}

    let world: SimulatedGit
    private var rounds: GitRounds

    init() {
        let made = SimulatedGit()
        world = made
        rounds = GitRounds(made)
    }

    /// Makes rounds until one asks for a pause.
    mutating func work() async throws {
        for _ in 0..<200 {
            do {
                let pause = try await rounds.makeRound()
                if pause != 0 { return }
            } catch is CancellationError {
                return changeLeader()
            }
        }
        throw Spinning()
    }

    mutating func run(seconds: Int = 10) async throws {
        for _ in 0..<seconds {
            try await work()
            world.tick()
        }
    }

    mutating func changeLeader() { rounds = GitRounds(world) }

    /// Returns the last status of a commit, as `STATE: DESCRIPTION`.
    func status(of commit: String, in context: String = "megam/shop") -> String? {
        world.forge.statuses["\(commit) \(context)"]
    }
}
