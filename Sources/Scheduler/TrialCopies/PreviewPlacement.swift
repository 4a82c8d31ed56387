import CloudModel
import LaunchModel

/// Chooses the node and the first data of a preview's copy, and charges each of its revisions to the capacity and the quota.
package struct PreviewPlacement: Sendable {
    /// The trial's record, to be written with the revision.
    package private(set) var trial: Trial
    /// The copy's ownership with its mark; nil for an update.
    package private(set) var ownership: Ownership?
    /// Sentences on the data that was asked for: the parts that the copy lacks, or cannot open.
    package private(set) var notes: [String] = []

    /// - Parameters:
    ///   - file: the specification that the copy was made from. Only that declares resources.
    ///   - hasData: the volumes begin with production's newest backups.
    package init(
        _ preview: Trial, file: AssemblySpecification, copy: AssemblySpecification, hasData: Bool, in view: ClusterView,
        at now: Timestamp
    ) throws(TrialProblem) {
        trial = preview
        try TrialScope.requireFit(view)
        guard let production = view.checkedAssembly(preview.assembly), let stored = production.specification,
            stored.createRevision == preview.launch, let original = stored.value, var record = preview.copies.last
        else { throw TrialProblem(.changed, "\(preview.assembly) was destroyed meanwhile") }
        let rules: OrganisationRules = view.rules[preview.organisation]?.value ?? OrganisationRules()
        try Self.requireRules(rules, of: preview.organisation, file: file, copy: copy)

        var data = RestorePlan()
        if hasData, !record.isLaunched {
            let usable = Self.restorable(original, into: copy)
            data = RestorePlan(of: usable, production, into: copy, offsite: view.offsite?.value)
            notes = data.gaps + Self.notesOnEmptyVolumes(of: copy, seeds: data.seeds)
            for component in copy.components where component.isPlainDatabase {
                let first = InstanceID(assembly: copy.name, component: component.name, index: 0)
                guard data.seeds[first.description] != nil else { continue }
                notes.append(PreviewContract.adviceOnPassword(of: component.name, assembly: preview.assembly))
            }
        }
        record.usage = Usage()
        for instance in copy.instances {
            let resources: Resources = file.component(instance.component)?.requirements.resources ?? Resources()
            record.usage += Usage(ofInstance: resources)
        }
        var providers = Array(preview.copies.dropLast())
        var components: [ComponentSpecification] = copy.components.filter { $0.count > 0 }
        var repositoryNodes = data.repositoryNodes
        for name in Set(copy.copiedBindings.map(\.assembly)).subtracting(providers.map(\.original)).sorted() {
            let scope = try TrialScope(ofPreview: preview, provider: name, hasData: hasData, in: view)
            providers += scope.parts.map(\.record)
            components += scope.components
            repositoryNodes.formUnion(scope.repositoryNodes)
            notes += scope.notes
            trial.hasSecrets = nil
        }
        guard providers.count < TrialLimits.copies else {
            throw TrialProblem(.notCopyable, "a preview binds at most \(TrialLimits.copies - 1) assemblies")
        }
        let demand = TrialCapacity.Demand(
            copies: providers + [record], components: components, repositoryNodes: repositoryNodes)
        let trials: [Trial] = view.readableTrials.filter { $0.id != preview.id } + [preview]
        let node: String
        switch TrialCapacity(view, trials: trials).admit(preview: preview, demand) {
        case .node(let name): node = name
        case .refused(let reason): throw TrialProblem(.noRoom, reason)
        case .later: throw TrialProblem(.noRoom, "other trials hold the capacity; deploy again")
        }
        if !record.isLaunched {
            var mark = TrialMark(
                id: preview.id, original: preview.assembly, node: node, seeds: data.seeds.isEmpty ? nil : data.seeds)
            mark.preview = preview.preview?.key
            var owner = Ownership(organisation: preview.organisation)
            owner.trial = mark
            ownership = owner
            record.isLaunched = true
            trial.node = node
            trial.startedAt = now
            trial.phase = .serving
            trial.since = now
        }
        trial.copies = providers + [record]
    }

    /// Refuses a copy that would evade the quota, or wait for a permission that no copy gets.
    private static func requireRules(
        _ rules: OrganisationRules, of organisation: String, file: AssemblySpecification, copy: AssemblySpecification
    ) throws(TrialProblem) {
        for component in copy.components where component.count > 0 {
            if let written = file.component(component.name),
                let cause = rules.quota.undeclaredResource(of: written, organisation: organisation)
            {
                throw TrialProblem(.noRoom, cause.sentence, component: component.name)
            }
            // The launch itself names the permissions that an admin can grant.
            let most: Permissions = [.containerEngine]
            let missing = component.missingPermissions(assembly: copy.name, organisation: organisation, granted: most)
            guard let cause = missing.first else { continue }
            throw TrialProblem(
                .notCopyable,
                "components.\(component.name).\(cause.field ?? "") needs the permission \(cause.name ?? ""), "
                    + "which no preview gets", component: component.name)
        }
    }

    /// Returns production without its archives, and without the components whose volumes differ in the copy.
    private static func restorable(_ original: AssemblySpecification, into copy: AssemblySpecification)
        -> AssemblySpecification
    {
        // A backup's command writes these anew each time, and the cluster adds them only to production.
        let scratch = Set(original.components.flatMap(\.backedUpVolumes).compactMap(\.copy))
        var usable = original
        usable.components = []
        for var component in original.components {
            guard let other = copy.component(component.name) else { continue }
            let saved = Set((component.volumes ?? []).map(\.name)).subtracting(scratch)
            let wanted = Set((other.volumes ?? []).map(\.name)).subtracting(scratch)
            guard saved == wanted, !component.hasArchive else { continue }
            component.archive = nil
            usable.components.append(component)
        }
        return usable
    }

    private static func notesOnEmptyVolumes(of copy: AssemblySpecification, seeds: [String: VolumeSeed]) -> [String] {
        var notes: [String] = []
        for instance in copy.instances where instance.index == 0 {
            let sources: [VolumeSeed.Source] = seeds[instance.description]?.sources ?? []
            let volumes: [VolumeSpecification] = copy.component(instance.component)?.volumes ?? []
            for volume in volumes where !sources.contains(where: { $0.volume == volume.name }) {
                notes.append("the volume \(instance.component):\(volume.name) begins without production's data")
            }
        }
        return notes
    }
}
