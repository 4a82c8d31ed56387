import LaunchModel
import PoolPlanning
import Scheduler

/// The effect of a file on the cluster, as the engine's planner finds it if every new run becomes healthy.
///
/// The engine decides anew when it acts, so nodes may differ if the cluster has changed meanwhile.
public struct Plan: Codable, Sendable {
    public enum Action: String, Codable, Sendable, CaseIterable {
        case keep, add
        /// The new run starts on another node, and the old one stops when the new one is healthy.
        case replaceBeside = "replace-beside"
        /// The old run stops, and the new one starts in its directory.
        case replaceInPlace = "replace-in-place"
        /// The instance must leave its node.
        case move
        case remove
        /// No node can take the new run.
        case blocked
    }

    /// The fate of one instance.
    public struct Step: Codable, Sendable {
        public var instance: InstanceID
        public var action: Action
        /// The node that has it now, and the likely one afterwards.
        public var from: String?
        public var to: String?
        /// The fields that differ from its present run.
        public var fields: [String] = []
        /// Why it goes this way.
        public var reason: String?
        /// The cause of ``reason``.
        public var cause: Cause?
    }

    public var name: String
    /// The current revision; nil if the assembly is not launched.
    public var revision: Int?
    /// Whether a launch or an update would write anything.
    public var changed = true
    public var changes: [FieldChange] = []
    public var instances: [Step] = []
    public var warnings: [String] = []
    /// The reasons for which the change will be refused, such as the organisation's quota; nil for none.
    public var refusals: [Cause]?
    /// The machines that the pools would make for it; nil for none. An update may need more in its later rounds.
    public var machines: [PlannedMachine]?
    /// The images whose look-up has failed, so that their tags may have moved unseen; nil for none.
    public var unknownImages: [String]?
    /// The components whose images will be built first; nil for none.
    public var builds: [String]?
}

extension LaunchStore {
    /// Foresees a launch or an update. It writes nothing.
    ///
    /// - Parameter organisation: that of a launch; nil for `default`.
    public func plan(
        _ file: AssemblySpecification, source: RevisionSource = RevisionSource(), organisation: String? = nil
    ) async throws -> Plan {
        try await foresee(file, source: source, organisation: organisation).plan
    }

    /// Returns a plan together with the errors that the launch or the update would throw.
    ///
    /// `objection` comes from the organisation's rules or from a host name that is taken, and `obstacle` from anything else.
    package func foresee(_ file: AssemblySpecification, source: RevisionSource, organisation: String?) async throws -> (
        plan: Plan, obstacle: OperationError?, objection: OperationError?
    ) {
        try file.requireSound()
        let inventory = try await inventory(Assembly.ranges(file.name) + Inventory.clusterRanges + CloudView.ranges)
        var plan = Plan(name: file.name)
        let current = Assembly(file.name, in: inventory)
        let owner = current == nil ? organisation : current?.organisation
        var file = file
        let newSecrets = try await resolveGeneratedInputs(
            of: &file, from: source, replacing: current, organisation: owner, draws: false)
        _ = try await fillPlatformValues(
            in: &file, commit: source.commit, previewKey: nil, after: current?.specification)
        var goal = file
        try await requireSealedSecrets(in: file, from: source, replacing: current?.specification)
        if let assembly = current {
            try assembly.wanted?.refuseDestroyed(file.name)
            let draft = try await draft(file, replacing: assembly, keepingBuilds: source.keepsBuilds)
            goal = draft.specification
            plan.revision = assembly.specification.revisionNumber
            plan.changed = !draft.specification.hasContent(of: assembly.specification)
            plan.changes = FieldChange.beforeBuilds(assembly.specification, draft.specification)
            if plan.changed { plan.warnings = draft.warnings + assembly.warnings(about: draft.specification) }
            plan.unknownImages = draft.failedLookups.isEmpty ? nil : draft.failedLookups.map(\.image)
            plan.warnings += draft.pinWarnings + newSecrets.warnings
            if let rollout = assembly.record?.rollout { plan.warnings.append("an update is under way: \(rollout)") }
        } else {
            goal = try await namingRoutes(of: file, after: nil)
            plan.warnings = try await pinImages(of: &goal, replacing: nil, organisation: owner).warnings
            plan.warnings += try await keepVolumes(of: &goal, after: nil)
            plan.warnings += try await addBackups(to: &goal, after: nil)
            plan.warnings += try await imageUserWarnings(about: goal, organisation: owner, replacing: nil)
            plan.warnings += try await ingressPortWarnings(about: goal)
            plan.warnings += try await providerWarnings(about: goal, organisation: owner)
        }
        let builds = goal.componentsToBuild
        plan.builds = builds.isEmpty ? nil : builds
        var obstacles: [OperationError] = []
        var objection: OperationError?
        if plan.changed {
            obstacles = try await self.obstacles(to: goal, organisation: owner, replacing: current)
            let ofRules = try await objections(to: goal, organisation: owner, replacing: current)
            let routeClaim = try await claim(for: goal, organisation: owner, replacing: current)
            do throws(OperationError) { try routeClaim.requireFree() } catch { objection = error }
            objection = OperationError(objections: ofRules) ?? objection
            let causes: [Cause] = ofRules + routeClaim.objections.prefix(20)
            for cause in causes { plan.refuse(cause) }
            for obstacle in obstacles { plan.refuse(Cause(text: obstacle.description)) }
        }
        let dryRun = inventory.dryRun
        let forecast = dryRun.forecast(goal, isChange: plan.changed, organisation: owner)
        plan.instances = forecast.fates.map { Plan.Step($0, as: goal.component($0.instance.component), dryRun) }
        if !inventory.cloud.pools.isEmpty, plan.instances.contains(where: { $0.action == .blocked }) {
            let machines = MachineForecast(dryRun.view, inventory.cloud, at: .now, launching: goal, organisation: owner)
            MachineOutlook(machines.assemblies[goal.name], in: inventory.cloud).amend(&plan)
        }
        plan.warnings += try await preflightWarnings(
            about: goal, in: inventory, organisation: owner ?? Ownership.standard)
        if forecast.isApproximate {
            plan.warnings.append("the plan replaces several instances at once, so the engine may choose other nodes")
        }
        return (plan, obstacles.first, objection)
    }
}

extension Plan {
    /// Notes a reason for which the change will be refused.
    package mutating func refuse(_ cause: Cause) {
        refusals = (refusals ?? []) + [cause]
        warnings.append("this will be refused: \(cause.sentence)")
    }
}

extension Plan.Step {
    fileprivate init(_ fate: DryRun.Fate, as component: ComponentSpecification?, _ dryRun: DryRun) {
        let action: Plan.Action =
            switch fate.action {
            case .keep: .keep
            case .add: .add
            case .replaceBeside: .replaceBeside
            case .replaceInPlace: .replaceInPlace
            case .move: .move
            case .remove: .remove
            case .blocked: .blocked
            }
        self.init(instance: fate.instance, action: action, from: fate.from, to: fate.to, cause: fate.cause)
        reason = action == .blocked ? fate.cause?.sentence : fate.cause?.fact
        guard let component, action != .remove,
            let old = dryRun.assignedInstances(of: fate.instance).first(where: { $0.node == fate.from })?.component,
            !old.runsLike(component)
        else { return }
        fields = FieldChange.reasons(toReplace: old, by: component)
    }
}
