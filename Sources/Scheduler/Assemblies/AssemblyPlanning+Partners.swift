import LaunchModel
import SecretRedaction

/// Follows the bindings between this assembly and others.
extension AssemblyPlanning {
    /// Notes why bindings to other assemblies give nothing, and returns the first that a start must wait for. A component
    /// that has had a binding's variables keeps them, so it can be updated while its provider is down.
    mutating func missingProvider(of component: ComponentSpecification, _ instances: [InstanceID]) -> String? {
        guard let partners = directory.partners else { return nil }
        var missing: String?
        for name in component.foreignBindings.map(\.description) {
            let cause: Cause
            switch partners.links[name] ?? .unknown {
            case .ready: continue
            case .waiting: cause = Cause.waitsForProvider(component: component.name, name: name)
            case .unknown: cause = Cause.unknownProvider(component: component.name, name: name)
            case .refused(let detail):
                cause = Cause.bindingRefused(component: component.name, name: name, detail: detail)
            case .unusableSecret:
                cause = Cause.bindingSecretUnusable(
                    component: component.name, name: name, count: Offer.longestPasswordBytes)
            }
            let (isNew, isFault) = (!directory.hasHandedOut(name), cause.kind != .waitsForProvider)
            guard isNew || isFault else { continue }
            if let first = instances.first { progress.blockers[first] = cause }
            guard isNew else { continue }
            missing = missing ?? name
            guard isFault else { continue }
            for instance in instances { progress.refusals[instance] = cause }
            if goal.triesNewRuns, goal.settled != nil, progress.failure == nil { progress.failure = cause }
        }
        return missing
    }

    /// Tells each node which organisations the isolation rules must let through to its instances.
    mutating func passOnGuests() {
        guard let partners = directory.partners else { return }
        let guests = partners.clients.mapValues {
            Set($0.map(\.organisation)).subtracting([partners.organisation]).sorted()
        }
        func wanted(for assigned: AssignedInstance) -> Guests? {
            guard let organisations = guests[assigned.instance.component], !organisations.isEmpty else { return nil }
            return Guests(
                organisations: organisations, ports: goal.components[assigned.instance.component]?.offeredPorts ?? [])
        }
        let outdated = roster.assignedInstances.values.joined().filter { $0.assignment.guests != wanted(for: $0) }
        for assigned in outdated.sorted(by: { $0.instance < $1.instance }) {
            let guests = wanted(for: assigned)
            roster.change(assigned) { $0.assignment.guests = guests }
        }
    }

    /// Has the secrets of other assemblies hidden in this one's logs and answers, before any of its runs gets them.
    mutating func hideSharedSecrets() {
        guard let partners = directory.partners, !partners.secrets.isEmpty else { return }
        var hidden = partners.hidden?.value ?? FormerSecrets()
        hidden.keep(partners.secrets)
        guard hidden != partners.hidden?.value else { return }
        var edit = Edit(nil)
        edit.compares = [.init(key: Keys.formerSecrets(name), modRevision: partners.hidden?.modRevision ?? 0)]
        edit.puts = [.init(key: Keys.formerSecrets(name), value: hidden.json)]
        draft.edits.append(edit)
    }
}
