import LaunchModel

/// The changes that make a new revision without a file.
extension LaunchStore {
    /// Calls off the update under way, by a revision that restores the last one at which everything ran.
    public func cancelUpdate(_ name: String) async throws -> Revised { try await cancelUpdate(name, isPreview: false) }

    package func cancelUpdate(_ name: String, isPreview: Bool) async throws -> Revised {
        try await writeRevision(of: name, cause: .cancel, isPreview: isPreview) { assembly in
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
