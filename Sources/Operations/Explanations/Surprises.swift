import LaunchModel

extension AssemblySpecification {
    /// Returns a sentence for each count or policy that a command has set and that this file changes.
    func overrides(_ current: AssemblySpecification, lastFromFile base: AssemblySpecification) -> [String] {
        var warnings: [String] = []
        for new in components {
            guard let count = current.component(new.name)?.count, count != new.count,
                count != base.component(new.name)?.count
            else { continue }
            warnings.append(
                "the file overrides the count of \(new.name) that megam scale set: \(count) becomes \(new.count)")
        }
        for name in Set([current, base].flatMap { $0.policies ?? [] }.map(\.name)).sorted() {
            func policy(in other: AssemblySpecification) -> Policy? { other.policies?.first { $0.name == name } }
            let (now, new) = (policy(in: current), policy(in: self))
            guard now != policy(in: base), now != new else { continue }
            let verb = new == nil ? "removes" : now == nil ? "brings back" : "overrides"
            warnings.append("the file \(verb) policy \(name), which megam policy \(now == nil ? "removed" : "set")")
        }
        return warnings
    }
}

extension Assembly {
    /// Returns the consequences of a new revision that its differences do not show.
    func warnings(about new: AssemblySpecification) -> [String] {
        var warnings = isStopped ? ["\(name) is stopped; the new revision runs after megam start \(name)"] : []
        let next = new.steered(by: steering)
        for idle in next.components where idle.count == 0 && steered.component(idle.name)?.count != 0 {
            let users = new.components.filter { $0.count > 0 && $0.prerequisites.contains(idle.name) }.map(\.name)
            if users.isEmpty { continue }
            warnings.append(
                "\(idle.name) has no instance then; these run on without it: \(users.joined(separator: ", "))")
        }
        let kept = Set(
            next.components.flatMap { $0.volumeIDs(of: InstanceID(assembly: name, component: $0.name, index: 0)) })
        for (old, now) in zip(specification.components, steered.components) {
            let component = next.component(old.name)
            let first = InstanceID(assembly: name, component: old.name, index: 0)
            for volume in old.volumes ?? [] {
                let same = component?.volumes?.first { $0.name == volume.name }
                let isKept = same != nil
                let id = volume.id(for: first)
                let losesInstances = same?.isShared == false && component?.count ?? 0 < now.count
                guard isKept ? losesInstances : !kept.contains(id) else { continue }
                let users = isKept ? "the removed instances of \(old.name)" : old.name
                warnings.append("volume \(volume.name) of \(users) stays, unused, until megam volumes rm deletes it")
            }
            let saved = old.backedUpVolumes.map { old.volumeID($0.name, of: first) }
            let isInherited = new.components.contains { $0.backup?.formerComponents?.contains(old.name) == true }
            if component == nil, saved.contains(where: kept.contains), !isInherited {
                warnings.append(
                    "the backups of \(old.name) are not listed under its new name; run megam backups run after this update"
                )
            }
            guard let count = component?.count, let written = new.component(old.name)?.count else { continue }
            if let policy = new.scalingPolicy(of: old.name) {
                guard written != old.count, written != count else { continue }
                warnings.append(
                    "policy \(policy.name) chooses the count of \(old.name): it is \(count), not \(written)")
            } else if let policy = specification.scalingPolicy(of: old.name), count != now.count {
                warnings.append(
                    "without policy \(policy.name), the count of \(old.name) goes from \(now.count) to \(count)")
            }
        }
        return warnings
    }
}
