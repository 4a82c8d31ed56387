import AssemblySources
import LaunchModel

/// Decides for one git source without I/O, and keeps its status in step with the facts.
///
/// It compares a new head with the commit that was read last, never with the running revision. So a broken commit is tried
/// once, and a rollback holds until the next push.
struct GitPlanner: Sendable {
    /// ``GitFacts/status`` is the stored status, and ``status`` the one to store.
    var facts: GitFacts
    var status: GitStatus
    let now: Timestamp

    init(_ facts: GitFacts, now: Timestamp) {
        self.facts = facts
        self.now = now
        status = facts.status
        if status.deployedOrder != source.order { status.launch = nil }
        adoptUnrecordedDeployment()
        bindToLaunch()
        settleAttempts()
        yieldToLaterChoice()
        settleReports()
        if !wantsPreviews { closeAllPulls() }
    }

    var source: GitSource { facts.source.value }

    var forge: ForgeAPI? { ForgeAPI(source.forge, token: facts.login.token) }

    /// Whether the source's launch has ended. A push must not bring a destroyed assembly back.
    var isOrphaned: Bool {
        guard let launch = status.launch else { return false }
        return facts.assembly?.launch != launch || facts.assembly?.isDestroyed == true
    }

    /// Whether an outcome is awaited.
    var isBusy: Bool {
        if !openDeployments.isEmpty || status.reports.contains(where: { $0.verdict == nil }) { return true }
        let awaitsSettings: Bool = status.head?.waitsForValues == true && settingChanges.contains { !$0.value.hasEnded }
        return awaitsSettings || attempts.contains { $0.hasSucceeded == nil }
            || facts.previews.contains { $0.pullRequest != nil && $0.state == .deploying }
    }

    /// Takes over the result of the last look. A lasting fault costs no writes.
    mutating func note(_ observation: GitObservation) {
        let isNews = facts.status.lookedOrder != source.order || !Self.isSame(facts.status.fault, as: observation.fault)
        status.fault = isNews ? observation.fault : facts.status.fault
        status.lookedOrder = source.order
        if let head = observation.head, head.id == status.head?.commit.id { status.head?.commit.ref = head.ref }
    }

    mutating func note(forgeFault fault: GitFault?) {
        if !Self.isSame(status.forgeFault, as: fault) { status.forgeFault = fault }
    }

    /// The text does not count, because curl and ssh name durations and ports that differ with each attempt.
    private static func isSame(_ stored: GitFault?, as found: GitFault?) -> Bool {
        guard let stored, let found else { return stored == nil && found == nil }
        return stored.kind == found.kind && stored.cause == found.cause
    }

    func needsReading(_ head: GitCommit) -> Bool {
        guard let last = status.head, head.id == last.commit.id, status.deployedOrder == source.order else {
            return true
        }
        return last.waitsForValues == true && settingsRevision > last.settingsRevision ?? .max
    }

    /// Takes over how the head stands now, and tells the forge of a change.
    mutating func note(standing: GitStatus.Report.Verdict) {
        guard var head = status.head, head.hasSucceeded == true, standing != head.standing ?? .succeeded else { return }
        head.standing = standing
        status.head = head
        addReport(of: head, isInherited: head.deployedCommit != nil)
    }

    /// Returns the token of the next deployment. It stays the same until the status has that deployment.
    func token(for commit: GitCommit, pull number: Int?) -> String {
        guard let number else { return tokenStart + commit.shortID }
        let last = attempt(of: number)
        let copy: UInt32 = last?.assembly.stableHash ?? 0
        return "\(copy)-\(last?.deployment ?? 0)-\(facts.settings?.generation ?? 0)-\(commit.shortID)"
    }

    /// Lets a commit that changes nothing share the last deployment. Returns false if it needs one of its own.
    mutating func inherit(_ reading: GitReading, pull number: Int?) -> Bool {
        guard var last = attempt(of: number), let digest = reading.digest, digest == last.content else { return false }
        let isCurrent: Bool = number.map { hasCurrentPreview($0) } ?? (status.deployedOrder == source.order)
        let isGoingOn: Bool = last.hasSucceeded == nil && deployment(of: last)?.cancellation == nil
        guard isCurrent, isGoingOn || last.hasSucceeded == true else { return false }
        last.deployedCommit = last.deployedCommit ?? last.commit.id
        last.commit = reading.commit
        setAttempt(last, of: number)
        addReport(of: last, isInherited: true)
        return true
    }

    /// Records the deployment that was stored for a commit.
    mutating func record(_ deployment: Deployment, of commit: GitCommit, digest: String?, pull number: Int?) {
        var made = GitStatus.Attempt(
            commit, content: digest, assembly: deployment.assembly, deployment: deployment.number)
        if number == nil { made.settingsRevision = settingsRevision }
        setAttempt(made, of: number)
        addReport(of: made, isInherited: false)
        guard number == nil else { return }
        if status.deployedOrder != source.order { retryFailedPreviews() }
        status.attempts += 1
        status.deployedOrder = source.order
    }

    /// The open deployments of pushes that must write no revision, with the words that complete "cancelled by".
    var replacedDeployments: (numbers: Set<Int>, reason: String)? {
        let open = openDeployments.filter { $0.value.cancellation == nil }
        let unwritten = open.filter { $0.value.revision == nil }
        let newest: Int = open.map { $0.value.number }.max() ?? 0
        let rollback: Int64 = facts.assembly?.rolledBackAt ?? 0
        let choices: [([Stored<Deployment>], String)] = [
            (source.removedAt == nil ? [] : unwritten, "the removal of its git source"),
            (unwritten.filter { $0.createRevision < rollback }, "a rollback"),
            (unwritten.filter { $0.value.number < newest }, "a later push"),
        ]
        for (found, reason) in choices where !found.isEmpty {
            return (numbers: Set(found.map { $0.value.number }), reason: reason)
        }
        return nil
    }

    /// The attempts of production and of all pull requests.
    var attempts: [GitStatus.Attempt] {
        var all: [GitStatus.Attempt] = status.pulls.compactMap { $0.attempt }
        if let head = status.head { all.append(head) }
        return all
    }

    func deployment(_ number: Int, of assembly: String) -> Deployment? {
        facts.deployments.first { $0.value.assembly == assembly && $0.value.number == number }?.value
    }

    private func deployment(of attempt: GitStatus.Attempt) -> Deployment? {
        deployment(attempt.deployment, of: attempt.assembly)
    }

    private var tokenStart: String { "\(source.order)-\(status.attempts)-" }

    private var pushedDeployments: [Stored<Deployment>] {
        facts.deployments.filter { $0.value.assembly == source.assembly && $0.value.source.kind == .git }
    }

    private var settingChanges: [Stored<Deployment>] {
        facts.deployments.filter { $0.value.assembly == source.assembly && $0.value.source.kind == .settings }
    }

    /// The store's revision of the newest change that has set a variable, and is in force.
    private var settingsRevision: Int64 {
        let done = settingChanges.filter { change in
            let names: [String] = change.value.source.settings ?? []
            let setsVariable: Bool = (change.value.notes ?? []).contains {
                ($0.kind == .set || $0.kind == .unused) && names.contains($0.name ?? "")
            }
            return setsVariable && (change.value.state == .succeeded || change.value.state == .stored)
        }
        return max(facts.waitingRevision, done.map { $0.createRevision }.max() ?? 0)
    }

    private var openDeployments: [Stored<Deployment>] { pushedDeployments.filter { !$0.value.hasEnded } }

    private func attempt(of number: Int?) -> GitStatus.Attempt? {
        guard let number else { return status.head }
        return status.pulls.first { $0.number == number }?.attempt
    }

    private mutating func setAttempt(_ attempt: GitStatus.Attempt, of number: Int?) {
        guard let number else {
            status.head = attempt
            return
        }
        guard let index = status.pulls.firstIndex(where: { $0.number == number }) else { return }
        status.pulls[index].attempt = attempt
        (status.pulls[index].unrelatedCommit, status.pulls[index].unrelatedContent) = (nil, nil)
        status.pulls[index].generation = facts.settings?.generation
    }

    /// A leader may have died between storing a deployment and its status. Without this, a rewind to the commit before
    /// would look like no change.
    private mutating func adoptUnrecordedDeployment() {
        let start = tokenStart
        guard let found = pushedDeployments.last(where: { $0.value.token?.hasPrefix(start) == true })?.value,
            let commit = found.source.commit
        else { return }
        record(found, of: commit, digest: nil, pull: nil)
    }

    private mutating func bindToLaunch() {
        guard status.launch == nil else { return }
        if let assembly = facts.assembly, !assembly.isDestroyed {
            status.launch = assembly.launch
        } else if status.deployedOrder == source.order, let head = status.head, head.hasSucceeded == nil {
            // The assembly may have been launched and destroyed between two rounds.
            let launch: Int64? = deployment(of: head)?.launch
            status.launch = launch
        }
    }

    /// A person's rollback or files hold until the next push, so a new value does not deploy the failed commit over them.
    private mutating func yieldToLaterChoice() {
        guard let head = status.head, head.waitsForValues == true else { return }
        let own = facts.deployments.filter { $0.value.assembly == source.assembly }
        let failedAt: Int64 = own.first { $0.value.number == head.deployment }?.createRevision ?? 0
        let hasOtherFiles: Bool = own.contains {
            $0.value.number > head.deployment && $0.value.revision != nil && $0.value.source.kind != .settings
        }
        if hasOtherFiles || facts.assembly?.rolledBackAt ?? 0 > failedAt { status.head?.waitsForValues = nil }
    }

    private mutating func settleAttempts() {
        let head = settled(status.head)
        status.head = head
        for index in status.pulls.indices {
            let attempt = settled(status.pulls[index].attempt)
            status.pulls[index].attempt = attempt
        }
    }

    private func settled(_ given: GitStatus.Attempt?) -> GitStatus.Attempt? {
        guard var attempt = given, attempt.hasSucceeded == nil else { return given }
        let found = deployment(of: attempt)
        if found?.hasEnded == false { return attempt }
        attempt.hasSucceeded = found?.state == .succeeded || found?.state == .stored
        if found?.state == .stored { attempt.standing = .stored }
        guard attempt.assembly == source.assembly, let found, found.state == .failed, found.revision == nil,
            let reason = found.reason
        else { return attempt }
        attempt.failure = reason.text.printable(limit: 300)
        // A build may fail for lack of an argument, and only its log says so.
        if reason.kind == .buildFailed || reason.refusal?.subject == .setting { attempt.waitsForValues = true }
        return attempt
    }
}
