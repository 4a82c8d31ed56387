import LaunchModel

extension LaunchStore {
    /// Replaces the runs of components by a revision that changes nothing else, so all rules of an update apply.
    ///
    /// - Parameter names: the components; none for all that have instances and are no jobs.
    public func restart(_ name: String, components names: [String]) async throws -> Revised {
        try await writeRevision(of: name, cause: .update) { assembly in
            let completed = AssemblySummary.Census(try await inventory([.prefix(Keys.reports)])).completed
            let chosen = try assembly.componentsToRestart(named: names, completed: completed)
            var draft = RevisionDraft(specification: assembly.specification, origin: assembly.stored.bytes)
            let number = min(assembly.specification.revisionNumber, .max - 1) + 1
            for (index, component) in draft.specification.components.enumerated() where chosen.contains(component.name)
            {
                draft.specification.components[index].restartedByRevision = number
            }
            draft.restarts = chosen
            draft.source.keepsChanges = !assembly.specification.isFromFile
            return draft
        }
    }
}

extension Assembly {
    fileprivate func componentsToRestart(named names: [String], completed: Set<InstanceID>) throws -> [String] {
        func refusal(_ text: String) -> OperationError {
            OperationError(.refused, text, cause: .init(.conflict, .assembly, name))
        }
        func objection(to component: ComponentSpecification) -> String? {
            let instances = (0..<max(0, component.count)).map {
                InstanceID(assembly: name, component: component.name, index: $0)
            }
            if component.isJob == true || (!instances.isEmpty && instances.allSatisfy(completed.contains)) {
                return "\(component.name) is a job; megam start \(name) --again \(component.name) runs it once more"
            }
            return instances.isEmpty ? "\(component.name) is scaled to 0, so it has nothing to restart" : nil
        }
        for wanted in names {
            if let text = objection(to: try steered.requireComponent(wanted)) { throw refusal(text) }
        }
        if isStopped { throw refusal("\(name) is stopped; megam start \(name) starts it") }
        // Refuse during an update. The restart's revision would supersede it, and the person who sent the update would never
        // learn its result.
        if let settled = settledRevision, settled < specification.revisionNumber, record?.isRolloutStuck != true {
            throw refusal(
                "an update of \(name) is under way; restart it afterwards (megam events \(name) -w follows it)")
        }
        let chosen = steered.components.filter { names.isEmpty ? objection(to: $0) == nil : names.contains($0.name) }
        if chosen.isEmpty { throw refusal("\(name) has nothing to restart: its components are jobs, or scaled to 0") }
        return chosen.map(\.name)
    }
}
