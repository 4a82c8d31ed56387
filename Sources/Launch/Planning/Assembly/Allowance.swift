import LaunchModel

/// Applies an organisation's permissions and quota to one round of one of its assemblies.
///
/// A round may need several steps, and any of them may be the last. So quota that one instance frees is free for the
/// others only in the next round.
struct Allowance {
    let organisation: String
    /// nil in an open cluster, which needs none.
    let permissions: Permissions?
    /// A step that takes quota or passes permissions on must find the rules unchanged.
    let rulesUnchanged: Step.Compare
    private let assembly: String
    private let quota: Quota
    private let complaint: String?
    /// The usage of the whole organisation.
    private var used = Usage()
    /// Each instance's part of `used`.
    private var charges: [InstanceID: Usage] = [:]

    init(of assembly: String, in view: ClusterView, ledger: Ledger) {
        self.assembly = assembly
        organisation = view.assemblies[assembly]?.organisation ?? Ownership.standard
        let stored = view.rules[organisation]
        permissions = view.admissions.isEnforced ? stored?.value?.permissions ?? [] : nil
        rulesUnchanged = .init(key: Keys.rules(of: organisation), modRevision: stored?.modRevision ?? 0)
        quota = stored?.value?.quota ?? Quota()
        complaint = stored?.complaint
        guard isLimited else { return }
        used = ledger.usage(of: organisation).values.reduce(Usage(), +)
        for claim in ledger.claims[assembly] ?? [] {
            charges[claim.instance, default: Usage()] += Usage(ofInstance: claim.resources)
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
        var cause = Cause(.unreadableRules, detail: complaint)
        cause.organisation = organisation
        return cause
    }

    /// Returns why an instance may not have a run of `component`, alone or beside one of its present runs.
    func refusal(of instance: InstanceID, running component: ComponentSpecification, beside old: Holding? = nil)
        -> Cause?
    {
        guard isLimited else { return nil }
        let wanted = Usage(ofInstance: component.requirements.resources) + (old?.usage ?? Usage())
        var cause = refusal(of: wanted.beyond(charges[instance] ?? Usage()))
        cause?.instance = instance
        return cause
    }

    /// Counts the assignments that an instance has after a change.
    mutating func charge(_ instance: InstanceID, for holdings: [Holding]) {
        guard isLimited else { return }
        let more = holdings.reduce(Usage()) { $0 + $1.usage }.beyond(charges[instance] ?? Usage())
        charges[instance, default: Usage()] += more
        used += more
    }

    /// Returns the allowance as it will be when these instances are gone.
    func without(_ instances: [InstanceID]) -> Allowance {
        var rest = self
        for instance in instances {
            rest.used = rest.used.beyond(rest.charges.removeValue(forKey: instance) ?? Usage())
        }
        return rest
    }
}

extension Holding {
    /// A completed instance uses no quota. A stopped one keeps its share, as it keeps its node.
    fileprivate var usage: Usage { isCompleted ? Usage() : Usage(ofInstance: component.requirements.resources) }
}
