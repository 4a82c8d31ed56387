import LaunchModel

/// The ways to a new revision.
extension LaunchStore {
    /// Makes a file's specification the next revision.
    ///
    /// - Parameters:
    ///   - earlier: the specification whose inputs were carried over. The update is refused if those have changed since.
    ///   - prepare: runs after the checks, to send the assembly's files; also if nothing has changed.
    public func update(
        _ specification: AssemblySpecification, source: RevisionSource = RevisionSource(),
        inputsFrom earlier: AssemblySpecification? = nil, prepare: () async throws -> Void = {}
    ) async throws -> Revised {
        if previewing == nil { try OperationError.refuseCopy(specification.name) }
        var specification = specification
        let current = try await assembly(specification.name)
        let generated = try await resolveGeneratedInputs(
            of: &specification, from: source, replacing: current, organisation: current.organisation)
        let newSecrets = try await reshapeForPreview(&specification, from: source, adding: generated)
        func prepareAll() async throws {
            try await prepare()
            try await store(newSecrets)
        }
        let buildWarnings = try await buildImages(
            ofUpdate: &specification, keepingBuilds: source.keepsBuilds, prepare: prepareAll)
        func prepareOnce() async throws { if buildWarnings == nil { try await prepareAll() } }
        return try await writeRevision(of: specification.name, cause: .update, prepare: prepareOnce) { assembly in
            if let earlier, ![earlier.inputs, specification.inputs].contains(assembly.specification.inputs) {
                throw OperationError(
                    .refused, "the inputs of \(assembly.name) were changed meanwhile; see megam history, and try again",
                    cause: .init(.changed, .assembly, assembly.name))
            }
            if let basis = source.basis, basis != assembly.specification.revisionNumber {
                throw OperationError(
                    .refused, "\(assembly.name) was changed meanwhile; see megam history, and try again",
                    cause: .init(.changed, .assembly, assembly.name))
            }
            try await requireSealedSecrets(in: specification, from: source, replacing: assembly.specification)
            var draft = try await draft(specification, replacing: assembly, keepingBuilds: source.keepsBuilds)
            draft.source = source
            draft.warnings += newSecrets.warnings + (buildWarnings ?? [])
            // Only a deployment has a rider.
            if rider == nil, assembly.specification.asksForRehearsal(of: draft.specification),
                assembly.specification.runsDifferently(in: draft.specification)
            {
                draft.warnings.append(
                    "rehearsals are on, and this update was not rehearsed; only megam deploy does that")
            }
            return draft
        }
    }

    /// Writes the specification of a ``HeldRevision`` as it is. Nothing is built or looked up, because a tag may have moved.
    ///
    /// - Parameter basis: the revision from which it was rehearsed. The call is refused if that is not the current one.
    package func writeRehearsed(_ next: AssemblySpecification, source: RevisionSource, basis: Int) async throws
        -> Revised
    {
        try await writeRevision(of: next.name, cause: .update) { assembly in
            guard assembly.specification.revisionNumber == basis else {
                throw OperationError(
                    .refused, "\(assembly.name) was changed during the rehearsal; deploy again",
                    cause: .init(.changed, .assembly, assembly.name))
            }
            var draft = RevisionDraft(specification: next)
            draft.source = source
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
        (draft.pinWarnings, draft.failedLookups) = try await pinImages(
            of: &draft.specification, replacing: current, organisation: assembly.organisation,
            keepingBuilds: keepingBuilds)
        draft.pinWarnings += try await keepVolumes(of: &draft.specification, after: current)
        draft.warnings += try await addBackups(to: &draft.specification, after: current)
        draft.specification = draft.specification.keepingRestarts(of: current)
        if let warning = draft.specification.keepCrossingNetworks(after: current) { draft.warnings.append(warning) }
        draft.warnings += try await imageUserWarnings(
            about: file, organisation: assembly.organisation, replacing: current)
        draft.warnings += try await doorPortWarnings(about: routed) + networkWarnings(about: routed)
        draft.warnings += try await providerWarnings(about: file, organisation: assembly.organisation)
        let changes = FieldChange.between(current, draft.specification)
        let hasNewValue = file.inputs.contains { name, value in current.inputs[name].map { $0 != value } ?? false }
        if hasNewValue, changes.allSatisfy({ $0.field.hasPrefix("inputs.") }) {
            draft.warnings.append("only inputs change, and the file does not use them; nothing that runs is affected")
        }
        return draft
    }

    /// Calls off the update under way, by a revision that restores the last one at which everything ran.
    public func cancelUpdate(_ name: String) async throws -> Revised {
        try await writeRevision(of: name, cause: .cancel) { assembly in
            guard let settled = assembly.settledRevision else {
                throw OperationError(
                    .refused,
                    "no revision of \(name) has run yet, so there is none to roll back to; use megam deploy",
                    cause: .init(.conflict, .revision))
            }
            guard settled != assembly.specification.revisionNumber else {
                throw OperationError(
                    .refused, "no update of \(name) is under way; megam rollback \(name) takes a finished one back",
                    cause: .init(.conflict, .assembly, name))
            }
            var draft = try await history(of: assembly).restoring(settled)
            draft.warnings += draft.specification.settingsTakenBack(from: assembly.specification)
            return draft
        }
    }

    /// Writes a new revision with the content of an earlier one.
    ///
    /// - Parameter number: nil for the last revision that ran and was not taken back.
    public func rollBack(_ name: String, to number: Int? = nil) async throws -> Revised {
        try await writeRevision(of: name, cause: .rollback) { assembly in
            let history = try await history(of: assembly)
            guard let target = number ?? history.rollbackTarget else {
                throw OperationError(
                    .refused,
                    "\(name) has no earlier revision that ran and was not taken back; megam history \(name) lists all, "
                        + "and --to N chooses one", cause: .init(.conflict, .revision))
            }
            var draft = try history.restoring(target)
            if history.status(of: target) == .failed { draft.warnings.append("revision \(target) has failed before") }
            draft.warnings += draft.specification.rollbackWarnings(replacing: assembly.specification)
            draft.warnings += draft.specification.settingsTakenBack(from: assembly.specification)
            return draft
        }
    }

    /// Sets the counts of components.
    public func scale(_ name: String, to counts: [String: Int]) async throws -> Revised {
        try await revise(name, cause: .scale) { specification in
            for component in counts.keys.sorted() {
                try specification.requireComponent(component)
                guard let policy = specification.scalingPolicy(of: component), let rule = policy.scale else { continue }
                throw OperationError(
                    .refused,
                    "policy \(policy.name) chooses the count of \(component), from \(rule.minimum) to \(rule.maximum); "
                        + "change its minimum or maximum, or remove it (megam policy --help)",
                    cause: .init(.conflict, .policy, policy.name))
            }
            for (index, component) in specification.components.enumerated() {
                specification.components[index].count = counts[component.name] ?? component.count
            }
        }
    }
}

extension History {
    fileprivate func restoring(_ number: Int) throws(OperationError) -> RevisionDraft {
        guard let stored = revisions[number] else {
            throw OperationError(
                .notFound, "\(current.name) has no revision \(number); megam history \(current.name) lists them",
                cause: .init(.notFound, .revision, "\(number)"))
        }
        return RevisionDraft(specification: stored.value, origin: stored.bytes, restores: number)
    }
}
