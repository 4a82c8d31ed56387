import LaunchModel

/// Follows one git source, round by round.
///
/// ```
///   read the facts ─▶ look, if due ─▶ deploy the head ─▶ commit statuses ─▶ pull requests ─▶ one preview ─▶ comments
/// ```
///
/// Production comes before any call of the forge, and a round deploys at most one commit. ``GitPlanner`` decides. This type
/// remembers only answers that the next look brings again, so a new leader goes on anywhere.
package struct GitRounds {
    /// The parts of a round that fail apart, because a token may have the rights to some of them.
    enum Job: CaseIterable { case reports, listing, comments, previews, probe }

    /// The mod revisions of the source and the nudge before a look, and its time.
    private struct Look {
        var revisions: [Int64]
        var uptime: Int64
    }

    /// The pause while an outcome is awaited, and the longest one after a look or a fetch has failed.
    private static let busyMilliseconds: Int64 = 1_000
    private static let retryMilliseconds: Int64 = 15_000
    /// A commit whose fetch fails this often counts as broken.
    private static let mostFetches = 3
    /// The organisation's limit shows only after a fetch, so a refused preview waits for this many looks.
    private static let looksWhenFull = 10

    let world: any GitWorld
    /// A job that has failed rests until the next look.
    var faults: [Job: GitFault] = [:]
    /// The forge has answered since the last look.
    var hasForgeAnswered = false
    var forgeMemory = ForgeMemory()
    /// The store's revision of the assembly's revision for which the head's standing is known.
    private var standingAt: Int64?
    /// The digest of production's head, read with the previews' own file.
    private var baseline: (commit: String, file: String, digest: String?)?
    private var lastLook: Look?
    private var sighting = GitObservation()
    private var listing: PullListing?
    private var looksUntilRoom = 0
    /// By the number of the pull request; 0 stands for production.
    private var failedFetches: [Int: (commit: String, count: Int)] = [:]

    package init(_ world: any GitWorld) { self.world = world }

    /// Makes one round, and returns the milliseconds until the next; nil if the source is gone.
    ///
    /// - Throws: only the errors of the store. Faults of git and of the forge go into the status.
    package mutating func makeRound() async throws -> Int64? {
        guard let facts = try await world.readFacts() else { return nil }
        var plan = GitPlanner(facts, now: world.now)
        do {
            if plan.source.removedAt != nil { return try await removeSource(&plan) }
            return try await follow(&plan)
        } catch is GitFactsOutdated {
            return Self.busyMilliseconds
        }
    }

    private mutating func follow(_ plan: inout GitPlanner) async throws -> Int64 {
        var source = plan.source
        if plan.isOrphaned {
            source.removedAt = plan.now
            try await world.writeSource(source, after: plan.facts)
            return 0
        }
        try await supersedeDeployments(plan)
        if millisecondsUntilLook(plan) == 0 { try await look(plan.facts) }
        if source.choice == .defaultBranch, let head = sighting.head {
            source.branch = head.shortRef
            try await world.writeSource(source, after: plan.facts)
            return 0
        }
        try await followStanding(&plan)
        var hasDeployed = false
        if let head = sighting.head, plan.needsReading(head) {
            let deploymentFailure = try await deploy(head, pull: nil, &plan)
            hasDeployed = deploymentFailure == nil
            if !hasDeployed { sighting = GitObservation() }
            if case .fault(let fault)? = deploymentFailure { sighting.fault = fault }
        }
        plan.note(sighting)
        try await save(&plan)
        if hasDeployed { return 0 }
        if try await followForge(&plan) { return 0 }
        let pause = millisecondsUntilLook(plan)
        return plan.isBusy ? min(pause, Self.busyMilliseconds) : pause
    }

    /// Keeps the head's status true after a rollback, a deployment of other files, or a start.
    private mutating func followStanding(_ plan: inout GitPlanner) async throws {
        guard let head = plan.status.head, head.hasSucceeded == true, let assembly = plan.facts.assembly,
            standingAt != assembly.revisedAt || (head.standing == .stored && !assembly.isStopped)
        else { return }
        try await save(&plan)
        plan.note(standing: try await world.standingOfHead(after: plan.facts))
        try await save(&plan)
        standingAt = assembly.revisedAt
    }

    /// Returns the digest that a pull request has if it changes nothing of the assembly.
    private mutating func digestOfProduction(_ plan: GitPlanner) async throws -> String? {
        guard let head = plan.status.head, let file = plan.facts.settings?.rules.file else {
            return plan.status.head?.content
        }
        if let baseline, baseline.commit == head.commit.id, baseline.file == file { return baseline.digest }
        let digest: String? = (try? await world.read(head.commit, file: file, after: plan.facts))?.digest
        try Task.checkCancellation()
        baseline = (head.commit.id, file, digest)
        return digest
    }

    /// Returns true if it has read a pull request, so that the facts are outdated.
    private mutating func followForge(_ plan: inout GitPlanner) async throws -> Bool {
        try await sendReports(&plan)
        if !plan.wantsPreviews {
            listing = nil
        } else if listing == nil {
            listing = try await listPulls(plan)
        }
        if let listing { plan.note(listing) }
        try await save(&plan)
        for key in plan.previewsToRemove { try await world.removePreview(key, after: plan.facts) }
        if let listing, faults[.previews] == nil, let next = plan.nextPreview(in: listing, isFull: looksUntilRoom > 0) {
            guard let deploymentFailure = try await deploy(next.head, pull: next.number, &plan) else {
                try await save(&plan)
                return true
            }
            if case .fault(let fault) = deploymentFailure {
                faults[.previews] = fault
            } else {
                looksUntilRoom = Self.looksWhenFull
            }
        }
        let known: PullListing? = faults[.previews] == nil ? listing : nil
        if let known { plan.noteWaiting(in: known) }
        try await sendComments(plan.dueComments(in: known), &plan)
        try await concludeForgeFault(&plan)
        try await save(&plan)
        return false
    }

    /// Tidies the forge and deletes the source. Nobody can give it a new token, so a refused one ends the attempt.
    private mutating func removeSource(_ plan: inout GitPlanner) async throws -> Int64? {
        faults = [:]
        try await supersedeDeployments(plan)
        try await save(&plan)
        for key in plan.previewsToRemove { try await world.removePreview(key, after: plan.facts) }
        try await sendReports(&plan)
        try await sendComments(plan.dueComments(in: nil), &plan)
        try await save(&plan)
        let since: Timestamp = plan.source.removedAt ?? plan.now
        let isLate = plan.now.milliseconds - since.milliseconds >= GitLimits.removalMilliseconds
        let isTidy = plan.status.reports.isEmpty && plan.status.pulls.isEmpty
        let isRefused = faults.values.contains { $0.kind == .denied }
        guard isTidy || isLate || isRefused else { return Self.busyMilliseconds }
        try await world.deleteSource(after: plan.facts)
        return nil
    }

    private func millisecondsUntilLook(_ plan: GitPlanner) -> Int64 {
        guard let lastLook, lastLook.revisions == Self.revisions(in: plan.facts) else { return 0 }
        let wanted: Int = plan.source.pollSeconds ?? GitLimits.usualPollSeconds
        let seconds = min(max(wanted, GitLimits.pollSeconds.lowerBound), GitLimits.pollSeconds.upperBound)
        var interval = Int64(seconds) * 1_000
        // With a rare poll, a webhook whose look has failed would be lost for an hour.
        if sighting.head == nil { interval = min(interval, Self.retryMilliseconds) }
        return max(0, lastLook.uptime + interval - world.uptime)
    }

    private static func revisions(in facts: GitFacts) -> [Int64] { [facts.source.modRevision, facts.nudgeRevision] }

    private mutating func look(_ facts: GitFacts) async throws {
        sighting = try await world.look(after: facts)
        // A new token has its own limit, and a new URL its own answers.
        if lastLook?.revisions.first != facts.source.modRevision { forgeMemory = ForgeMemory() }
        lastLook = Look(revisions: Self.revisions(in: facts), uptime: world.uptime)
        faults = [:]
        hasForgeAnswered = false
        listing = nil
        looksUntilRoom = max(0, looksUntilRoom - 1)
    }

    /// Gives a commit its deployment, which may be an earlier one or have failed already. Returns nil if it has one now.
    private mutating func deploy(_ commit: GitCommit, pull: Int?, _ plan: inout GitPlanner) async throws
        -> GitDeploymentFailure?
    {
        let ofPreviews: String? = pull == nil ? nil : plan.facts.settings?.rules.file
        var known = commit
        let deploymentFailure: GitDeploymentFailure
        do {
            var reading = try await world.read(commit, file: ofPreviews ?? plan.source.file, after: plan.facts)
            reading.commit.branch = commit.branch
            known = reading.commit
            var isUnrelated = false
            if let pull, plan.lacksPreview(pull) {
                let production = try await digestOfProduction(plan)
                isUnrelated = plan.skip(reading, pull: pull, besides: production)
            }
            if !isUnrelated, !plan.inherit(reading, pull: pull) { try await submit(reading, pull: pull, &plan) }
            failedFetches[pull ?? 0] = nil
            return nil
        } catch {
            try Task.checkCancellation()
            deploymentFailure = counting(try GitDeploymentFailure(error), of: commit, pull: pull)
        }
        guard case .broken(let reason, let log) = deploymentFailure else { return deploymentFailure }
        do {
            try await submit(GitReading(known, .failure(reason, log: log)), pull: pull, &plan)
            failedFetches[pull ?? 0] = nil
            return nil
        } catch {
            let further = try GitDeploymentFailure(error)
            guard case .broken(let refusal, _) = further else { return further }
            let cause = GitFault.Cause(.deploymentRefused, of: commit.id)
            return .fault(GitFault(.busy, refusal.text.printable(limit: 300), cause: cause))
        }
    }

    private func submit(_ reading: GitReading, pull: Int?, _ plan: inout GitPlanner) async throws {
        let token = plan.token(for: reading.commit, pull: pull)
        let deployment = try await world.submit(reading, pull: pull, token: token, after: plan.facts)
        plan.record(deployment, of: reading.commit, digest: reading.digest, pull: pull)
    }

    /// Turns a fault that keeps coming back into a failure of the commit.
    private mutating func counting(_ deploymentFailure: GitDeploymentFailure, of commit: GitCommit, pull: Int?)
        -> GitDeploymentFailure
    {
        guard case .fault(let fault) = deploymentFailure, fault.kind != .busy else { return deploymentFailure }
        var count = 1
        if let last = failedFetches[pull ?? 0], last.commit == commit.id { count += last.count }
        failedFetches[pull ?? 0] = (commit: commit.id, count: count)
        return count < Self.mostFetches ? deploymentFailure : .broken(Deployment.Reason(.other, fault.text), log: [])
    }

    private func supersedeDeployments(_ plan: GitPlanner) async throws {
        guard let replaced = plan.replacedDeployments else { return }
        try await world.supersede(replaced.numbers, by: replaced.reason, after: plan.facts)
    }

    /// Writes the status if it differs from the stored one.
    private func save(_ plan: inout GitPlanner) async throws {
        let status = plan.status
        guard status != plan.facts.status else { return }
        let revision = try await world.writeStatus(status, after: plan.facts)
        plan.facts.statusRevision = revision
        plan.facts.status = status
    }
}
