import LaunchModel

/// Applies an organisation's permissions and quota to one round of one of its assemblies.
///
/// A round may need several steps, and any of them may be the last. So quota that one instance frees is free for the
/// others only in the next round.
struct Allowance {
    let organisation: String
    /// nil in an open cluster, which needs none.
    let permissions: Permissions?
    let logins: RegistryLogins?
    /// A step that takes quota or passes permissions on must find the rules unchanged.
    let rulesUnchanged: Step.Compare
    private let assembly: String
    private let quota: Quota
    private let complaint: String?
    /// The usage of the whole organisation.
    private var used = Usage()
    /// Each instance's part of `used`, without the machines.
    private var charges: [InstanceID: Usage] = [:]
    /// The assembly's own machines in `used`, each with the instances that share it.
    private var machines: [Reservation: Set<InstanceID>] = [:]

    init(of assembly: String, in view: ClusterView, ledger: Ledger) {
        self.assembly = assembly
        organisation = view.assemblies[assembly]?.organisation ?? Ownership.standard
        let stored = view.rules[organisation]
        let isCopy = TrialID(ofAssembly: assembly) != nil
        let granted: Permissions = stored?.value?.permissions ?? []
        let allowed = isCopy ? granted.ofTrialCopy : granted
        permissions = view.admissions.isEnforced ? allowed : nil
        logins = view.registries[organisation]?.value
        rulesUnchanged = .init(key: Keys.rules(of: organisation), modRevision: stored?.modRevision ?? 0)
        // The trial's admission has charged its copies to the quota.
        let limiting = isCopy ? nil : stored
        quota = limiting?.value?.quota ?? Quota()
        complaint = limiting?.complaint
        guard isLimited else { return }
        used = ledger.usage(of: organisation).values.reduce(Usage(), +)
        for claim in ledger.claims[assembly] ?? [] {
            charges[claim.instance, default: Usage()] += Usage(ofInstance: claim.resources)
            if let machine = claim.machine { machines[machine, default: []].insert(claim.instance) }
        }
    }

    /// Rules that cannot be read may hold a quota, so they allow no growth.
    private var isLimited: Bool { quota != Quota() || complaint != nil }

    func missingPermission(of component: ComponentSpecification) -> Cause? {
        permissions.flatMap {
            component.missingPermissions(assembly: assembly, organisation: organisation, granted: $0).first
        }
    }

    func undeclaredResource(of component: ComponentSpecification) -> Cause? {
        quota.undeclaredResource(of: component, organisation: organisation)
    }

    /// Returns why the organisation may not use so much more; nil if it may.
    func refusal(of more: Usage) -> Cause? {
        guard let complaint, more != Usage() else {
            return quota.refusal(of: more, beside: used, organisation: organisation)
        }
        return Cause.unreadableRules(organisation: organisation, detail: complaint)
    }

    /// Returns the further usage that new instances would bring.
    func growth(by instances: [(InstanceID, ComponentSpecification)]) -> Usage {
        var growth = Usage(of: instances)
        growth.machines -= Int64(Set(instances.compactMap(Reservation.init)).count { machines[$0] != nil })
        return growth
    }

    /// Returns why an instance may not have a run of `component`, alone or beside one of its present runs.
    func refusal(
        of instance: InstanceID, running component: ComponentSpecification, beside old: AssignedInstance? = nil
    )
        -> Cause?
    {
        guard isLimited else { return nil }
        let wanted = growth(by: [(instance, component)]) + (old?.usage ?? Usage())
        var cause = refusal(of: wanted.beyond(charges[instance] ?? Usage()))
        cause?.instance = instance
        return cause
    }

    /// Counts the assignments that an instance has after a change.
    mutating func charge(_ instance: InstanceID, for assignedInstances: [AssignedInstance]) {
        guard isLimited else { return }
        let more = assignedInstances.reduce(Usage()) { $0 + $1.usage }.beyond(charges[instance] ?? Usage())
        charges[instance, default: Usage()] += more
        used += more
        for machine in assignedInstances.filter({ !$0.isCompleted }).compactMap(\.claim.machine) {
            if machines[machine] == nil { used.machines += 1 }
            machines[machine, default: []].insert(instance)
        }
    }

    /// Returns the allowance as it will be when these instances are gone.
    func without(_ instances: [InstanceID]) -> Allowance {
        var rest = self
        for instance in instances {
            rest.used = rest.used.beyond(rest.charges.removeValue(forKey: instance) ?? Usage())
        }
        let gone = Set(instances)
        rest.machines = machines.filter { !$0.value.isSubset(of: gone) }
        rest.used.machines -= Int64(machines.count - rest.machines.count)
        return rest
    }
}

extension AssignedInstance {
    /// A completed instance uses no quota. A stopped one keeps its share, as it keeps its node.
    fileprivate var usage: Usage { isCompleted ? Usage() : Usage(ofInstance: component.requirements.resources) }
}
