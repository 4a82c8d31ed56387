import Deployments
import EtcdClient
import LaunchModel
import Operations
import Waiting

/// Carries out the steps that `DeploymentPlanner` chooses for one deployment.
struct DeploymentRun {
    /// The deployment and its assembly, as of one revision of the store.
    private struct Situation {
        var deployment: Deployment
        var assembly: Assembly?
        var facts: DeploymentFacts
        /// The launch that the deployment belongs to; nil while that is to come.
        var launch: Int64?
        var revision: Int64
    }

    private let journal: DeploymentJournal
    private let store: LaunchStore
    private var writer: RevisionWriter
    private var starts = StartWatcher()
    /// nil until the stored log is read.
    private var keptTranscript: DeploymentTranscript?
    /// The failure of the last attempt to write the revision. It ends the deployment only if the planner asks for another
    /// attempt, which it does not once the revision exists.
    private var failure: Deployment.Reason?
    /// An end that is decided and not stored yet.
    private var verdict: DeploymentPlanner.Action?
    private var hasLoggedEnd = false
    /// Since when each test of the visitors' network paths has thrown an error.
    private var checkFailsSince: Timestamp?

    init(_ id: DeploymentID, created: Int64, leading: Leading) {
        let journal = DeploymentJournal(id: id, created: created, leading: leading)
        self.journal = journal
        store = LaunchStore(client: leading.client)
        writer = RevisionWriter(journal)
    }

    /// Performs the next step. It returns `stop` once the deployment has ended, or is gone.
    mutating func step() async throws -> ControlLoop.Next {
        guard let situation = try await readSituation() else {
            _ = await writer.stopBuilds()
            return .stop
        }
        var transcript: DeploymentTranscript
        if let kept = keptTranscript.take() {
            transcript = kept
        } else {
            transcript = try await DeploymentTranscript(journal)
        }
        do {
            let next = try await act(in: situation, &transcript)
            keptTranscript = transcript
            return next
        } catch is DeploymentJournal.Outdated {
            // A new transcript knows no secrets yet, so the order must be read again too.
            writer.forgetReading()
            hasLoggedEnd = false
            return .after(.milliseconds(200))
        } catch {
            keptTranscript = transcript
            throw error
        }
    }

    /// Returns nil if the deployment has ended, or is gone.
    private func readSituation() async throws -> Situation? {
        let id = journal.id
        let all = KeyRange.prefix(Keys.deployments(of: id.assembly, in: id.organisation))
        let fromThisOn = KeyRange(key: Array(id.key.utf8), end: all.end)
        let found = try await store.client.get(fromThisOn)
        guard let key = found.first, key.createRevision == journal.created, key.keyText == id.key,
            let deployment = Deployment.stored(key)?.value, !deployment.hasEnded
        else { return nil }
        var ranges = Assembly.ranges(id.assembly)
        if let request = deployment.request { ranges.append(.key(Keys.request(request))) }
        let trialKey: String? = deployment.revision == nil ? deployment.rehearsal?.trial.key : nil
        if let trialKey { ranges.append(.key(trialKey)) }
        let (inventory, keys) = try await store.inventoryAndKeys(ranges)
        let storedTrial: KeyValue? = keys.first { $0.keyText == trialKey }
        let trial: Trial? = storedTrial.flatMap { try? Trial(json: $0.value) }
        let assembly = Assembly(id.assembly, in: inventory)
        let request = deployment.request.flatMap { inventory.requests[$0] }
        let hasSuccessor = Deployment.all(among: found.kvs).contains { $0.number > id.number && !$0.hasEnded }

        var bound = deployment
        // A launch is identified by the store's revision that created it, and that transaction could not write this number
        // into the deployment. It also created the request, so take the number from there.
        if bound.launch == nil, bound.revision == 1 { bound.launch = request?.createRevision }
        let isOwn = assembly.map { ($0.organisation ?? Ownership.standard) == id.organisation } ?? false
        let launch: Int64? = bound.launch ?? (isOwn ? assembly?.launch : nil)
        let facts = DeploymentFacts(of: assembly, request: request?.value, hasSuccessor: hasSuccessor, trial: trial)
        return Situation(
            deployment: deployment, assembly: isOwn && assembly?.launch == launch ? assembly : nil, facts: facts,
            launch: launch,
            revision: found.header.revision)
    }

    private mutating func act(in situation: Situation, _ transcript: inout DeploymentTranscript) async throws
        -> ControlLoop.Next
    {
        var deployment = situation.deployment
        if deployment.launch != situation.launch {
            deployment = try await journal.update { $0.launch = situation.launch }
        }
        transcript.step = deployment.currentStep
        transcript.isLaunched = deployment.launch != nil
        try await logEvents(of: deployment, situation.assembly, &transcript)
        switch verdict ?? DeploymentPlanner.next(deployment, facts: situation.facts, now: .now) {
        case .start:
            try await journal.update { $0.begin(.read, at: .now) }
            return .after(.zero)
        case .attempt:
            guard let failure else { return try await attempt(deployment, on: situation.assembly, &transcript) }
            try await end(as: .failed, failure, in: situation, &transcript)
            return .stop
        case .followRehearsal(let trial, let reason):
            let follower = RehearsalFollower(journal: journal, trial: trial)
            let followed = try await follower.follow(&transcript)
            try await note(reason, in: followed, &transcript)
            let ranges: [KeyRange] = [.key(trial.id.key), .prefix(Keys.events(trial.copyName))]
            try await waitForChange(after: situation.revision, alsoIn: ranges)
            return .after(.milliseconds(200))
        case .concludeRehearsal(let trial, let result):
            let follower = RehearsalFollower(journal: journal, trial: trial)
            try await follower.conclude(with: result, &transcript)
            return .after(.zero)
        case .wait(let reason):
            if let assembly = situation.assembly {
                await starts.look(at: assembly, leading: journal.leading, &transcript)
            }
            try await note(reason, in: deployment, &transcript)
            var ranges: [KeyRange] = []
            if let request = deployment.request { ranges.append(.key(Keys.request(request))) }
            // A burst of changes causes ten steps a second, and a change after a quiet time causes one at once.
            let earliest = ContinuousClock.now + .milliseconds(100)
            try await waitForChange(after: situation.revision, alsoIn: ranges)
            return .after(max(Duration.zero, earliest - ContinuousClock.now))
        case .check:
            if let rest = DeploymentPlanner.proofLeft(of: deployment, situation.assembly, now: .now) {
                return .after(.milliseconds(rest))
            }
            return try await check(deployment, in: situation, &transcript)
        case .cancelUpdate:
            try await cancelUpdate(deployment, &transcript)
            return .after(.zero)
        case .end(let state, let reason):
            try await end(as: state, reason, in: situation, &transcript)
            return .stop
        }
    }

    private mutating func attempt(
        _ deployment: Deployment, on assembly: Assembly?, _ transcript: inout DeploymentTranscript
    ) async throws -> ControlLoop.Next {
        let start = ContinuousClock.now
        switch try await writer.attempt(deployment, on: assembly, &transcript) {
        case .written:
            try await transcript.flush()
            return .after(.zero)
        case .failed(let reason):
            failure = transcript.hidden(reason: reason)
            return .after(.zero)
        case .pending:
            try await transcript.flush()
            // A node answers at once while its build prints much. The log is written at most once a second.
            let rest = Duration.seconds(1) - (ContinuousClock.now - start)
            return .after(max(Duration.zero, rest))
        }
    }

    /// Copies the assembly's events since the revision into the log.
    private func logEvents(of deployment: Deployment, _ assembly: Assembly?, _ transcript: inout DeploymentTranscript)
        async throws
    {
        guard deployment.revision != nil, let last = transcript.log.lastEvent ?? (deployment.revision == 1 ? 0 : nil)
        else {
            transcript.log.lastEvent = max(1, assembly?.record?.nextEvent ?? 1) - 1
            return
        }
        guard let assembly, (0..<9_999_999_000).contains(last) else { return }
        let all = KeyRange.prefix(Keys.events(assembly.name))
        let newer = KeyRange(key: Array(Keys.event(assembly.name, last + 1).utf8), end: all.end)
        let inventory = try await store.inventory([.key(Keys.specification(assembly.name)), newer])
        // The name may belong to another launch by now, and so to another organisation.
        guard inventory.specifications[assembly.name]?.createRevision == assembly.launch else { return }
        let events = inventory.events[assembly.name] ?? [:]
        for sequence in events.keys.sorted() {
            guard let event = events[sequence] else { continue }
            transcript.add(event.text, because: event.cause)
            transcript.log.lastEvent = sequence
        }
    }

    /// Records why the deployment is blocked, or that it is not any more.
    private func note(
        _ blocker: Deployment.Reason?, in deployment: Deployment, _ transcript: inout DeploymentTranscript
    )
        async throws
    {
        var reason: Deployment.Reason?
        if let blocker { reason = transcript.hidden(reason: blocker) }
        try await transcript.flush()
        guard reason?.text != deployment.reason?.text else { return }
        try await journal.update { $0.reason = reason }
    }

    /// Waits for a change, but only for a short time. The planner must notice the deployment's deadline, and `starts` must
    /// check the instances again.
    private func waitForChange(after revision: Int64, alsoIn others: [KeyRange]) async throws {
        let id = journal.id
        let ranges: [KeyRange] = [
            .prefix(Keys.assembly(id.assembly)), .prefix(Keys.deployments(of: id.assembly, in: id.organisation)),
        ]
        try await store.client.waitForChange(in: ranges + others, after: revision, atMost: PreparationProblems.pause)
    }

    private mutating func check(
        _ running: Deployment, in situation: Situation, _ transcript: inout DeploymentTranscript
    ) async throws -> ControlLoop.Next {
        var deployment = running
        let hasRoutes = situation.assembly?.specification.routes.isEmpty == false
        try await transcript.flush()
        if hasRoutes { deployment = try await journal.update { $0.begin(.check, at: .now) } }
        var prober = store
        prober.expectation = Expectation(deployment.assembly, launch: deployment.launch)
        let result: VisitorCheck
        do { result = try await prober.checkVisitors(of: deployment.assembly) } catch {
            try Task.checkCancellation()
            let since = checkFailsSince ?? Timestamp.now
            checkFailsSince = since
            verdict = DeploymentPlanner.judge(checkError: "\(error)", since: since, now: .now)
            if verdict == nil { throw error }
            try await journal.update { $0.begin(.check, at: .now) }
            return .after(.zero)
        }
        checkFailsSince = nil
        // Without routes, the step is shown only if the network paths between the containers need attention.
        if !result.broken.isEmpty || result.hasGaps {
            deployment = try await journal.update { $0.begin(.check, at: .now) }
        }
        transcript.step = deployment.currentStep
        let action = DeploymentPlanner.judge(result, of: deployment, facts: situation.facts, now: .now)
        if case .wait(let reason) = action {
            try await note(reason, in: deployment, &transcript)
            return .after(.seconds(2))
        }
        var warnings: [String] = []
        for (text, cause) in result.remarks { warnings.append(transcript.hidden(text, because: cause)) }
        if result.lacksDoor == true { warnings.append(transcript.hidden(Cause.noDoor.sentence, because: Cause.noDoor)) }
        let isUnknown = result.hasGaps && result.broken.isEmpty
        try await journal.update { record in
            let known = record.warnings ?? []
            if !warnings.isEmpty { record.warnings = known + warnings.filter { !known.contains($0) } }
            if isUnknown { record.endStep(as: .unknown, at: .now) }
        }
        for warning in warnings { transcript.add("warning: \(warning)") }
        verdict = action
        return .after(.zero)
    }

    private mutating func cancelUpdate(_ deployment: Deployment, _ transcript: inout DeploymentTranscript) async throws
    {
        var canceller = LaunchStore(
            client: store.client, caller: deployment.cancellation?.by,
            isVerified: deployment.cancellation?.verified == true)
        // Somebody else's later revision must not be taken back.
        canceller.expectation = Expectation(
            deployment.assembly, launch: deployment.launch, revision: deployment.revision)
        let isPreview = TrialID(ofAssembly: deployment.assembly) != nil
        var effect: String
        do {
            let revised = try await canceller.cancelUpdate(deployment.assembly, isPreview: isPreview)
            for warning in revised.warnings { transcript.add("warning: \(warning)") }
            effect = "revision \(revised.revision) goes back to the last one that ran"
            if !revised.changed { effect = "revision \(revised.revision) has the content of the last one that ran" }
        } catch is Expectation.Unmet {
            return
        } catch let error as OperationError where error.kind != .unreachable {
            effect = "its revision stays: \(error.description)"
        }
        verdict = .end(.cancelled, deployment.cancellationReason(effect))
    }

    /// Writes the log's end before the record's, so that a follower who sees the end has all lines.
    private mutating func end(
        as state: Deployment.State, _ given: Deployment.Reason?, in situation: Situation,
        _ transcript: inout DeploymentTranscript
    ) async throws {
        if let trial = situation.facts.trial { try await journal.cancel(trial.id) }
        var reason: Deployment.Reason?
        if let given { reason = transcript.hidden(reason: given) }
        var addresses: [String]?
        let hasRun = state == .succeeded || state == .stored || given?.kind == .unreachable
        if hasRun, let assembly = situation.assembly {
            let found = try await store.addresses(of: assembly.specification) ?? []
            let shown = found.map { assembly.specification.hasAutomaticAddress($0) ? $0 : transcript.hidden($0) }
            addresses = shown.isEmpty ? nil : shown
        }
        let restored: Int? = situation.assembly?.specification.revision?.restores
        if !hasLoggedEnd {
            for node in await writer.stopBuilds() {
                transcript.add("a build may go on to its end on \(node); its image is not used")
            }
            if let loss = situation.deployment.lossOfSettings(restored: restored, because: reason) {
                transcript.add("warning: \(loss)")
            }
            transcript.add(Self.lastLine(of: situation.deployment, state, reason))
            hasLoggedEnd = true
            verdict = .end(state, given)
        }
        try await transcript.flush(isFinal: true)
        let logBytes = transcript.log.bytes
        try await journal.update { record in
            record.end(as: state, reason, at: .now, restored: restored)
            record.addresses = addresses
            record.logBytes = logBytes
        }
    }

    private static func lastLine(of deployment: Deployment, _ state: Deployment.State, _ reason: Deployment.Reason?)
        -> String
    {
        if let reason { return reason.kind == .cancelled ? reason.text : "\(state.rawValue): \(reason.text)" }
        let revision = "revision \(deployment.revision ?? 1)"
        return state == .stored ? "\(revision) is stored, and \(deployment.assembly) is stopped" : "\(revision) runs"
    }
}
