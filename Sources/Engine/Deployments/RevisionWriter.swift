import AdmissionReader
import AssemblySources
import Deployments
import EtcdClient
import LaunchModel
import Operations
import Refusals
import Scheduler

/// Turns a deployment's order into a revision, by the same steps as `megam launch` and `megam update`.
struct RevisionWriter {
    enum Outcome {
        /// The record has its revision, or its rehearsal.
        case written
        /// A build is under way, or the assembly has changed. The next attempt goes on.
        case pending
        case failed(Deployment.Reason)
    }

    /// The order as it was read after one revision.
    private struct Reading {
        var order: DeploymentOrder
        var loaded: LoadedAssembly
        /// The launch and the revision that it builds on; empty for a launch.
        var basis: [Int64]
        /// nil until the agents have the files.
        var fileWarnings: [String]?
    }

    /// The deployment gives up after this many conflicts, because a race with another writer would have ended by then.
    private static let mostConflicts = 20

    private let journal: DeploymentJournal
    private var reading: Reading?
    private var conflicts = 0
    /// The builds of the last attempt that has reached a node.
    private var builds = BuildRound()

    init(_ journal: DeploymentJournal) { self.journal = journal }

    /// Makes one attempt, which waits some seconds for a build.
    ///
    /// - Parameter current: the organisation's assembly; nil for a launch.
    /// - Throws: an outage of the store, or ``DeploymentJournal/Outdated``.
    mutating func attempt(_ deployment: Deployment, on current: Assembly?, _ transcript: inout DeploymentTranscript)
        async throws -> Outcome
    {
        var store = LaunchStore(
            client: journal.leading.client, caller: deployment.by, isVerified: deployment.verified == true)
        store.expectation = Expectation(deployment.assembly, launch: current?.launch)
        do {
            let preview = try await PreviewRevision.read(for: journal, isLaunch: current == nil)
            try await read(deployment, on: current, as: preview, in: store, &transcript)
            guard let rehearsal = deployment.rehearsal else {
                return try await release(deployment, on: current, as: preview, in: store, &transcript)
            }
            try await write(rehearsed: rehearsal, of: deployment, in: store, &transcript)
            return .written
        } catch {
            try Task.checkCancellation()
            return try outcome(of: error, &transcript)
        }
    }

    /// Makes the next attempt read the order again.
    mutating func forgetReading() { reading = nil }

    /// Stops the builds that are under way, and returns the nodes on which one may go on.
    func stopBuilds() async -> [String] { await builds.stop(as: journal.leading.client) }

    /// Reads the order, unless the last reading still holds. It logs and records what the reading would change.
    private mutating func read(
        _ deployment: Deployment, on current: Assembly?, as preview: PreviewRevision?, in store: LaunchStore,
        _ transcript: inout DeploymentTranscript
    ) async throws {
        let basis: [Int64] = current.map { [$0.launch, Int64($0.specification.revisionNumber)] } ?? []
        if reading?.basis == basis { return }
        let (name, organisation) = (journal.id.assembly, journal.id.organisation)
        guard let given = try await journal.readOrder() else {
            throw OperationError(
                .refused, "the order of this deployment cannot be read; deploy again",
                cause: RefusalCause(.unreadable, .deployment))
        }
        let order: DeploymentOrder = preview?.adapt(given) ?? given
        // A preview's file is always read as a launch, so that it keeps no value of an earlier commit.
        let earlier: Assembly? = preview == nil ? current : nil
        transcript.hide(values: order.secrets(of: [current?.specification]))
        try order.rights?.requireVerb(launching: current == nil, name)
        transcript.hide(values: preview?.secrets ?? [])
        let origin: RevisionOrder.Origin = preview?.origin ?? (deployment.source.kind == .git ? .push : .upload)
        var loaded = try await ReadingThreads.acting(for: organisation) {
            try await order.revision.load(name: name, organisation: organisation, after: earlier, in: store, as: origin)
        }
        loaded.commit = deployment.source.commit
        transcript.hide(values: order.secrets(of: [loaded.specification]))
        try order.rights?.requireProviders(of: loaded.specification, in: organisation, after: current?.specification)
        // After a rehearsal only the file is needed. The log has the changes, and a plan would look images up again.
        guard deployment.rehearsal == nil else {
            reading = Reading(order: order, loaded: loaded, basis: basis)
            return
        }

        var changes: [FieldChange] = []
        if let current {
            if preview == nil {
                let plan = try await store.plan(loaded.specification, source: loaded.source)
                changes = transcript.hidden(changes: plan.changes)
            }
            transcript.add("updating \(name) from revision \(current.specification.revisionNumber)")
        } else {
            transcript.add("launching \(name)")
        }
        for change in changes {
            transcript.add("\(change.field): \(change.old ?? "(none)") → \(change.new ?? "(none)")")
        }
        let notes = transcript.hidden(notes: loaded.settingNotes)
        for note in notes { transcript.add(note.text) }
        try await journal.update { record in
            record.changes = changes.isEmpty ? nil : changes
            record.notes = notes.isEmpty ? nil : notes
        }
        reading = Reading(order: order, loaded: loaded, basis: basis)
        try await transcript.flush()
    }

    private mutating func release(
        _ deployment: Deployment, on current: Assembly?, as preview: PreviewRevision?, in store: LaunchStore,
        _ transcript: inout DeploymentTranscript
    ) async throws -> Outcome {
        guard let read = reading else { return .pending }
        let (loaded, order) = (read.loaded, read.order)
        let target: ReleaseCandidate.Target =
            current.map { .update(inputsFrom: $0.specification) } ?? .launch(organisation: deployment.organisation)
        var release = ReleaseCandidate(loaded.specification, source: loaded.source, as: target)
        release.rehearsal = order.rehearses.map { .chosen($0) } ?? .bySettings
        var attachedWrites: LaunchStore.AttachedWritesSource = journal.rider
        var warnings: [String] = (order.warnings ?? []) + loaded.warnings
        if let preview {
            guard let prepared = try await preview.prepare(&release) else { return .pending }
            (attachedWrites, warnings) = (prepared.rider, warnings + prepared.warnings)
        }
        if current == nil { try await requireNoNewForeignData() }

        let checked = try await store.check(release)
        if read.fileWarnings == nil { reading?.fileWarnings = try await loaded.deliverFiles(as: store.client) }
        warnings += reading?.fileWarnings ?? []
        if checked.needsBuild, deployment.currentStep != .build {
            try await journal.update { $0.begin(.build, at: .now) }
        }
        let (outcome, round) = try await store.build(checked, seenLines: transcript.log.buildOffsets)
        if !round.isEmpty { builds = round }
        transcript.add(buildsOf: round)
        switch outcome {
        case .pending: return .pending
        case .failed(let failure):
            // An agent of release 0.3 sends only this end of its log.
            if round.logs.isEmpty { for line in failure.lines { transcript.add(line) } }
            return .failed(Deployment.Reason(.buildFailed, failure.reason, refusal: failure.error.cause))
        case .done(let built):
            try await note(store.commit(built, with: attachedWrites), of: order, warnings: warnings, &transcript)
            return .written
        }
    }

    private func note(
        _ outcome: CommitOutcome, of order: DeploymentOrder, warnings: [String],
        _ transcript: inout DeploymentTranscript
    ) async throws {
        var (revised, warnings): (Revised?, [String]) = (nil, warnings)
        switch outcome {
        case .held(let held):
            return try await beginRehearsal(of: held, order, warnings: warnings + held.warnings, &transcript)
        case .launched(let launched): warnings += launched.warnings
        case .revised(let result): (revised, warnings) = (result, warnings + result.warnings)
        }
        if order.rehearses == true {
            let reason = revised == nil ? "a new assembly has no data yet" : "no component runs differently"
            transcript.step = .rollout
            transcript.add("nothing was rehearsed, because \(reason)")
        }
        try await record(revised, warnings: warnings, after: [], &transcript)
    }

    private func beginRehearsal(
        of held: HeldRevision, _ order: DeploymentOrder, warnings: [String], _ transcript: inout DeploymentTranscript
    ) async throws {
        transcript.hide(values: order.secrets(of: [held.specification]))
        let shown = Self.hidden(warnings, without: [], by: transcript)
        try await journal.beginRehearsal(of: held, keepsFailed: order.keepsFailedCopy == true, warnings: shown)
        transcript.step = .copy
        for warning in shown { transcript.add("warning: \(warning)") }
        transcript.add("rehearsing: a copy starts revision \(held.basis) on the newest backup, and is then updated")
    }

    /// Writes the very specification that has passed its rehearsal.
    private func write(
        rehearsed rehearsal: Deployment.Rehearsal, of deployment: Deployment, in store: LaunchStore,
        _ transcript: inout DeploymentTranscript
    ) async throws {
        guard let read = reading else { return }
        guard let next = try await journal.readRehearsed(in: rehearsal.trial), let basis = rehearsal.revision else {
            throw OperationError(
                .refused, "the rehearsed revision is not kept any more; deploy again",
                cause: RefusalCause(.notFound, .trial, rehearsal.trial.description))
        }
        transcript.hide(values: read.order.secrets(of: [next]))
        let release = ReleaseCandidate(next, source: read.loaded.source, as: .update(inputsFrom: nil))
        let revised = try await store.commit(rehearsed: release, after: basis, with: journal.rider)
        try await record(revised, warnings: revised.warnings, after: deployment.warnings ?? [], &transcript)
    }

    /// Returns each warning once, without secrets.
    private static func hidden(_ warnings: [String], without known: [String], by transcript: DeploymentTranscript)
        -> [String]
    {
        var seen = Set(known)
        return warnings.map { transcript.hidden($0) }.filter { seen.insert($0).inserted }
    }

    /// Completes the record. The revision's transaction has written its number, unless nothing has changed.
    ///
    /// - Parameters:
    ///   - revised: nil after a launch.
    ///   - known: the warnings that the record has from its rehearsal.
    private func record(
        _ revised: Revised?, warnings: [String], after known: [String], _ transcript: inout DeploymentTranscript
    ) async throws {
        let shown = Self.hidden(warnings, without: known, by: transcript)
        let all = known + shown
        let changes = transcript.hidden(changes: revised?.changes ?? [])
        let number = revised?.revision ?? 1
        try await journal.update { record in
            record.warnings = all.isEmpty ? nil : all
            record.changes = changes.isEmpty ? nil : changes
            guard let revised, !revised.changed else { return }
            record.revision = revised.revision
            record.changed = false
            record.request = revised.request?.id
            record.begin(.rollout, at: .now)
        }
        transcript.step = .rollout
        for warning in shown { transcript.add("warning: \(warning)") }
        let isSame = revised?.changed == false
        transcript.add(isSame ? "revision \(number) has this content already" : "stored revision \(number)")
    }

    /// A launch takes over the volumes and keys that its name has left. The gateway has checked those of the time when
    /// the deployment was stored, but another organisation may have launched and destroyed the name since.
    private func requireNoNewForeignData() async throws {
        let (name, client) = (journal.id.assembly, journal.leading.client)
        var younger = GetOptions()
        younger.minCreateRevision = min(journal.created, reading?.order.checkedAt ?? journal.created)
        let requests = try await client.get(.prefix(Keys.requests), options: younger).kvs
        var launchers: Set<String> = []
        for key in requests {
            guard let request = try? Request(json: key.value), request.subject == name, request.action == .launch
            else { continue }
            launchers.insert(request.organisation ?? Ownership.standard)
        }
        guard launchers.isSubset(of: [journal.id.organisation]) else { throw OperationError.takenElsewhere(name) }
        guard launchers.isEmpty else { return }
        // The engine deletes old requests. Without a launch request, data that is newer than the gateway's check may belong
        // to any organisation.
        younger.keysOnly = true
        for key in try await client.get(.prefix(Keys.volumes), options: younger).kvs {
            guard case .volume(_, let volume)? = StoreKey(key: key.key), volume.instance.assembly == name else {
                continue
            }
            throw OperationError.takenElsewhere(name)
        }
        // Stored secrets name their organisation. In an open cluster anybody may write the keys outside the queues.
        let prefix = Keys.application(name)
        let keys = try await client.get(.prefix(prefix), options: younger).kvs.map(\.keyText)
        let left = keys.filter { !$0.hasPrefix(prefix + "secrets/") }
        if left.isEmpty { return }
        let isSecure = try await client.admissions(withRoles: false).isEnforced
        if isSecure || left.contains(where: { $0.hasPrefix(prefix + "queues/") }) {
            throw OperationError.takenElsewhere(name)
        }
    }

    /// Decides whether an error ends the deployment. It throws those that a later round may not meet.
    private mutating func outcome(of error: any Error, _ transcript: inout DeploymentTranscript) throws -> Outcome {
        if error is DeploymentJournal.Outdated || error is CancellationError { throw error }
        if let failure = error as? EtcdError {
            if failure.isOutage || failure.mayHaveBeenExecuted || failure.reason == .compacted { throw failure }
            return try outcome(of: OperationError(failure), &transcript)
        }
        if let faults = error as? SourceError {
            for line in faults.linesOfDeployment { transcript.add(line) }
            return .failed(faults.reasonOfDeployment)
        }
        if let problem = error as? TrialProblem {
            return .failed(Deployment.Reason(.refused, "the preview cannot be deployed: \(problem.text)"))
        }
        if error is Expectation.Unmet, mayReadAgain() { return .pending }
        guard let refusal = error as? OperationError else { return .failed(Deployment.Reason(.refused, "\(error)")) }
        if refusal.kind == .unreachable || refusal.cause.mayHaveBeenDone == true { throw refusal }
        // The next round reads the assembly and the record again. It sees a destroy or a cancellation as such.
        let code = refusal.cause.code
        let isRace = code == .changed || code == .conflict || code == .notFound || code == .beingDestroyed
        if isRace, refusal.cause.subject == .assembly, mayReadAgain() { return .pending }
        return .failed(Deployment.Reason(.refused, refusal.description, refusal: refusal.cause))
    }

    /// Drops the reading after a conflict. Returns false if there were too many.
    private mutating func mayReadAgain() -> Bool {
        reading = nil
        conflicts += 1
        return conflicts <= Self.mostConflicts
    }
}
