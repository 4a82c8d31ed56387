import LaunchModel

/// The steps of a ``ReleaseCandidate`` whose assembly is launched.
extension LaunchStore {
    /// Returns nil if images must be built first.
    func checkUpdate(_ release: inout ReleaseCandidate, of assembly: Assembly) async throws -> CheckedRevision? {
        try assembly.wanted?.refuseDestroyed(assembly.name)
        try await reuseBuilds(of: assembly, in: &release.specification, keepingBuilds: release.source.keepsBuilds)
        if release.specification.componentsToBuild.isEmpty { return try await checkRevision(of: release) }
        // A build runs the organisation's code on a node, so the rules are checked before it.
        try release.specification.requireSound()
        try await requireBucket(for: release.specification)
        try await requireRules(for: release.specification, organisation: assembly.organisation, replacing: assembly)
        return nil
    }

    func commitUpdate(
        _ built: BuiltRelease, checkedAs first: CheckedRevision?, with attachedWrites: AttachedWritesSource?
    ) async throws
        -> CommitOutcome
    {
        let release = built.checked.release
        var known = first
        while true {
            var revision = if let revision = known.take() { revision } else { try await checkRevision(of: release) }
            revision.draft.warnings += built.checked.newSecrets.warnings + built.warnings
            let (current, next) = (revision.assembly.specification, revision.draft.specification)
            if revision.isChange, current.runsDifferently(in: next) {
                switch release.rehearsal {
                case .unavailable where current.asksForRehearsal(of: next):
                    revision.draft.warnings.append(
                        "rehearsals are on, and this update was not rehearsed; only megam deploy does that")
                case .bySettings where current.asksForRehearsal(of: next), .chosen(true):
                    let warnings = revision.draft.pinWarnings + revision.draft.warnings
                    return .held(
                        HeldRevision(
                            specification: next, launch: revision.assembly.launch, basis: current.revisionNumber,
                            warnings: warnings))
                default: break
                }
            }
            if let revised = try await write(revision, with: attachedWrites) { return .revised(revised) }
        }
    }

    /// Writes the specification of a ``HeldRevision`` as it is. Nothing is built or looked up, because a tag may have moved.
    ///
    /// - Parameter basis: the revision from which it was rehearsed. The call is refused if that is not the current one.
    package func commit(
        rehearsed release: ReleaseCandidate, after basis: Int, with attachedWrites: AttachedWritesSource?
    ) async throws
        -> Revised
    {
        try await writeRevision(of: release.specification.name, cause: .update, with: attachedWrites) { assembly in
            guard assembly.specification.revisionNumber == basis else {
                throw OperationError(
                    .refused, "\(assembly.name) was changed during the rehearsal; deploy again",
                    cause: .init(.changed, .assembly, assembly.name))
            }
            var draft = RevisionDraft(specification: release.specification)
            (draft.source, draft.commit) = (release.source, release.source.commit)
            return draft
        }
    }

    private func checkRevision(of release: ReleaseCandidate) async throws -> CheckedRevision {
        let (file, source) = (release.specification, release.source)
        return try await checkRevision(of: file.name, cause: .update) { assembly in
            if case .update(let earlier?) = release.target,
                ![earlier.inputs, file.inputs].contains(assembly.specification.inputs)
            {
                throw OperationError(
                    .refused, "the inputs of \(assembly.name) were changed meanwhile; see megam history, and try again",
                    cause: .init(.changed, .assembly, assembly.name))
            }
            if let basis = source.basis, basis != assembly.specification.revisionNumber {
                throw OperationError(
                    .refused, "\(assembly.name) was changed meanwhile; see megam history, and try again",
                    cause: .init(.changed, .assembly, assembly.name))
            }
            try await requireSealedSecrets(in: file, from: source, replacing: assembly.specification)
            var draft = try await draft(file, replacing: assembly, keepingBuilds: source.keepsBuilds)
            (draft.source, draft.commit) = (source, release.source.commit)
            return draft
        }
    }

    /// Returns the revision that a file would make, with a warning for each command's change that it takes back.
    func draft(_ file: AssemblySpecification, replacing assembly: Assembly, keepingBuilds: Bool) async throws
        -> RevisionDraft
    {
        let current = assembly.specification
        let routed = try file.keepingAddedRoutes(of: current)
        var draft = RevisionDraft(specification: try await namingRoutes(of: routed, after: current))
        if current.hasOwnMachines == true { draft.specification.reserveMachines(after: current) }
        for (index, component) in file.components.enumerated() {
            // The first release did not mark a limit as the user's own. The mark alone is no reason to replace a run.
            guard let old = current.component(component.name)?.restart, old.limit == component.restart.limit else {
                continue
            }
            var restart = component.restart
            restart.hasOwnLimit = old.hasOwnLimit
            if restart == old { draft.specification.components[index].restart = old }
        }
        if !current.isFromFile {
            draft.warnings = file.overrides(current, lastFromFile: try await history(of: assembly).lastFromFile)
        }
        // Only a plan comes here with images that are not built yet.
        let reusable = try await withoutUnfitBuilds(current, for: file)
        (draft.pinWarnings, draft.failedLookups) = try await pinImages(
            of: &draft.specification, replacing: reusable, organisation: assembly.organisation,
            keepingBuilds: keepingBuilds)
        draft.pinWarnings += try await keepVolumes(of: &draft.specification, after: current)
        draft.warnings += try await addBackups(to: &draft.specification, after: current)
        draft.specification = draft.specification.keepingRestarts(of: current)
        draft.specification.settleOwnAddresses(after: current)
        if let warning = draft.specification.keepCrossingNetworks(after: current) { draft.warnings.append(warning) }
        draft.warnings += try await imageUserWarnings(
            about: file, organisation: assembly.organisation, replacing: current)
        draft.warnings += try await ingressPortWarnings(about: routed)
        draft.warnings += try await providerWarnings(about: file, organisation: assembly.organisation)
        let changes = FieldChange.between(current, draft.specification)
        let hasNewValue = file.inputs.contains { name, value in current.inputs[name].map { $0 != value } ?? false }
        if hasNewValue, changes.allSatisfy({ $0.field.hasPrefix("inputs.") }) {
            draft.warnings.append("only inputs change, and the file does not use them; nothing that runs is affected")
        }
        return draft
    }
}
