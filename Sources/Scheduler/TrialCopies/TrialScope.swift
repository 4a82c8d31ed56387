import CloudModel
import LaunchModel
import SecretRedaction

/// The assemblies that a trial copies, as they are now. It knows nothing of nodes and quotas.
struct TrialScope {
    /// The plan for the copy of an assembly.
    struct Part {
        var record: Trial.Copy
        /// The copy's first revision.
        var specification: AssemblySpecification
        var data: RestorePlan
        /// The original is of another organisation, which must not learn more of it than its name.
        var isForeign: Bool
    }

    /// The providers first, and the assembly itself last.
    private(set) var parts: [Part] = []
    /// The copy of the rehearsed revision, without an archive.
    private(set) var rehearsed: AssemblySpecification?
    /// The limits of the result, in sentences.
    private(set) var notes: [String] = []

    private let trial: Trial
    private let offsite: OffsiteStatus?

    /// - Throws: the reason why no copy can be made.
    init(_ trial: Trial, in view: ClusterView) throws(TrialProblem) {
        self.trial = trial
        offsite = view.offsite?.value
        try Self.requireFit(view)
        guard let assembly = view.checkedAssembly(trial.assembly), let current = assembly.specification?.value,
            trial.revision ?? current.revisionNumber == current.revisionNumber
        else { throw TrialProblem.changed(trial.assembly) }
        var revisions = [current]
        if trial.purpose == .rehearsal {
            guard let next = view.rehearsedRevision(of: trial) else { throw TrialProblem.changed(trial.assembly) }
            revisions.append(next)
            rehearsed = try makeCopy(of: next, archive: .none)
        }
        let bindings = Set(revisions.flatMap(\.copiedBindings))
        let providers = Set(bindings.map(\.assembly)).sorted()
        guard providers.count < TrialLimits.copies else {
            throw TrialProblem(
                .notCopyable,
                "it binds \(providers.count) assemblies, and a trial copies \(TrialLimits.copies - 1) at most")
        }
        let inUse = Set(current.copiedBindings.map(\.assembly))
        for name in providers {
            let own = bindings.filter { $0.assembly == name }.sorted()
            try addProvider(name, boundAs: own, hasData: inUse.contains(name), in: view)
        }
        try add(revisions, of: assembly, clients: [TrialContract.allClients])
        guard Set(parts.map(\.specification.name)).count == parts.count else {
            throw TrialProblem(.notCopyable, "two of its assemblies have names that begin with the same 24 characters")
        }
        try requireData()
        try requireSize(atMost: offsite?.drillBytes ?? TrialLimits.drillBytes)
    }

    /// Plans the copy of one provider of a preview, whose own copy comes from its deployments.
    init(ofPreview trial: Trial, provider name: String, hasData: Bool, in view: ClusterView) throws(TrialProblem) {
        self.trial = trial
        offsite = view.offsite?.value
        let bindings = view.assemblies[trial.assembly]?.specification?.value?.copiedBindings.filter {
            $0.assembly == name
        }
        // Anybody who can push a branch reaches the copy, so it must serve each client only that client's data.
        let components = view.assemblies[name]?.specification?.value?.components ?? []
        guard bindings?.isEmpty == false, components.allSatisfy({ $0.schedule != nil || $0.restoresIntoCopies }) else {
            throw TrialProblem(
                .notCopyable,
                "a preview cannot bind \(name), which does not restore itself into copies as the catalogue's PostgreSQL "
                    + "does; give previews a file with their own database: megam preview set \(trial.assembly) --file FILE"
            )
        }
        try addProvider(name, boundAs: Set(bindings ?? []).sorted(), hasData: hasData, in: view)
        parts[0].record.beginsEmpty = hasData ? nil : true
        notes =
            hasData && !parts[0].data.gaps.isEmpty
            ? ["\(name) has no backup that can be restored, so its copy begins empty"] : []
    }

    /// The time of the oldest backup that is restored.
    var backupTime: Timestamp? { parts.compactMap(\.data.backupTime).min() }

    /// The nodes that hold the repositories which are restored.
    var repositoryNodes: Set<String> { Set(parts.flatMap { $0.data.repositoryNodes }) }

    /// The components that may run in the copies, in either revision.
    var components: [ComponentSpecification] {
        let all: [ComponentSpecification] = parts.flatMap(\.specification.components) + (rehearsed?.components ?? [])
        return all.filter { $0.count > 0 }
    }

    static func requireFit(_ view: ClusterView) throws(TrialProblem) {
        guard view.admissions.isEnforced else {
            throw TrialProblem(.notCopyable, "an open cluster cannot isolate a copy; gulpctl secure converts it")
        }
    }

    private mutating func addProvider(
        _ name: String, boundAs bindings: [ForeignComponent], hasData: Bool, in view: ClusterView
    ) throws(TrialProblem) {
        let refusal = TrialProblem(.notCopyable, "it binds \(name), which cannot be copied")
        guard TrialID(ofAssembly: name) == nil, let provider = view.checkedAssembly(name),
            let specification = provider.specification?.value, provider.wanted?.value?.state != .destroyed
        else { throw refusal }
        for binding in bindings {
            guard binding.granted(by: specification, of: provider.organisation, to: trial.organisation) != nil else {
                throw refusal
            }
            guard SecretID(assembly: trial.copyName, name: binding.secretName(in: trial.id)) != nil else {
                throw TrialProblem(.notCopyable, "the name of its binding \(binding) is too long for a copy")
            }
        }
        let isForeign = provider.organisation != trial.organisation
        if isForeign {
            // The guest's copy reaches every container of the trial, so each must drop the other clients' data.
            let dropsOthers = specification.components.allSatisfy { $0.schedule != nil || $0.restoresIntoCopies }
            guard dropsOthers, specification.copiedBindings.isEmpty else { throw refusal }
        } else if !specification.copiedBindings.isEmpty {
            throw TrialProblem(.notCopyable, "it binds \(name), which binds further assemblies")
        }
        let client = isForeign ? "\(trial.organisation)_\(trial.assembly)" : trial.assembly
        do throws(TrialProblem) {
            try add([specification], of: provider, clients: hasData ? [client] : nil)
        } catch {
            throw isForeign ? refusal : TrialProblem(.notCopyable, "it binds \(name), where \(error.text)")
        }
        if !hasData { notes.append("\(name) began empty, because only the new revision binds it") }
    }

    /// - Parameter clients: nil if the copy begins without data.
    private mutating func add(_ revisions: [AssemblySpecification], of assembly: AssemblyView, clients: [String]?)
        throws(TrialProblem)
    {
        guard let original = revisions.first else { return }
        var specification = try makeCopy(of: original, archive: .none)
        var data = RestorePlan()
        if let clients {
            data = RestorePlan(of: original, assembly, into: specification, offsite: offsite)
            if data.usesArchives { specification = try makeCopy(of: original, archive: .restoring(clients: clients)) }
        }
        var usage = Usage()
        for revision in revisions { usage += usageOfCopy(of: revision).beyond(usage) }
        var record = Trial.Copy(
            original: original.name, organisation: assembly.organisation,
            launch: assembly.specification?.createRevision ?? 0, revision: original.revisionNumber, usage: usage)
        record.measures = data.measures.isEmpty ? nil : data.measures
        let isForeign = assembly.organisation != trial.organisation
        parts.append(Part(record: record, specification: specification, data: data, isForeign: isForeign))
    }

    private func makeCopy(of original: AssemblySpecification, archive: ArchiveUse) throws(TrialProblem)
        -> AssemblySpecification
    {
        if let obstacle = original.trialObstacle { throw obstacle }
        let copied = original.trialCopy(in: trial.id, archive: archive)
        guard let complaint = copied.complaint() else { return copied }
        throw TrialProblem(.notCopyable, "its copy would be invalid: \(complaint.description)")
    }

    /// A copy declares no resources, so it is charged with those of its original.
    private func usageOfCopy(of original: AssemblySpecification) -> Usage {
        var usage = Usage()
        for instance in original.trialCopy(in: trial.id, archive: .none).instances {
            usage += Usage(ofInstance: original.component(instance.component)?.requirements.resources ?? Resources())
        }
        return usage
    }

    private mutating func requireData() throws(TrialProblem) {
        var gaps: [String] = []
        var empty: [String] = []
        var advice: String?
        for part in parts {
            let name = part.record.original
            if part.isForeign {
                if !part.data.gaps.isEmpty { gaps.append("\(name) has no backup that can be restored") }
            } else {
                gaps += part.data.gaps
                advice = part.data.advice ?? advice
                empty += part.data.emptyVolumes.map { "\(name).\($0)" }
            }
        }
        let step: String = advice ?? "see docs/operate/backups.md"
        let unsaved = "\(trial.assembly) has no backup; \(step)"
        if trial.purpose == .rehearsal, let gap = gaps.first { throw TrialProblem(.noBackup, gap) }
        if backupTime == nil, trial.purpose == .drill || !empty.isEmpty {
            throw TrialProblem(.noBackup, gaps.first ?? unsaved)
        }
        notes += gaps
        notes += empty.map { "the volume \($0) is in no backup, and began empty" }
    }

    private func requireSize(atMost limit: Int64) throws(TrialProblem) {
        let bytes: Int64 = parts.reduce(0) { $0 + $1.data.bytes }
        guard trial.isWeekly, bytes > limit else { return }
        throw TrialProblem(
            .tooLarge,
            "it has more than \(limit.asSizeText) to restore; megam backups drill \(trial.assembly) drills it anyway")
    }
}

extension AssemblySpecification {
    /// Its bindings to other assemblies, without those of scheduled jobs, which do not run in a copy.
    var copiedBindings: [ForeignComponent] { components.filter { $0.schedule == nil }.flatMap(\.foreignBindings) }
}

extension ClusterView {
    /// Returns the specification that a trial rehearses; nil if it is missing or unreadable.
    func rehearsedRevision(of trial: Trial) -> AssemblySpecification? {
        guard let next = trialRevisions[trial.id]?.value, next.name == trial.assembly else { return nil }
        return next
    }
}

extension TrialProblem {
    static func changed(_ assembly: String) -> TrialProblem {
        TrialProblem(.changed, "\(assembly) was changed meanwhile; try again")
    }

    /// The outcome of a trial that ends with this problem.
    var resultingOutcome: TrialSummary.Outcome {
        switch kind {
        case .notCopyable, .noBackup, .tooLarge, .upgradeNeeded: .skipped
        case .noRoom, .gaveWay: .noRoom
        case .noCheck, .emptyBackup, .isolation: .restored
        case .cancelled, .changed: .cancelled
        case .restoreFailed, .truncated, .incomplete, .wrongFolder, .unhealthy, .commandFailed, .updateFailed,
            .timedOut, .other:
            .failed
        }
    }
}
