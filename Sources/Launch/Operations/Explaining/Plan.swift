import LaunchModel

/// The likely effect of a file on the cluster. The engine decides anew when it acts, so nodes may differ.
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
    }

    public var name: String
    /// The current revision; nil if the assembly is not launched.
    public var revision: Int?
    /// Whether a launch or an update would write anything.
    public var changed = true
    public var changes: [FieldChange] = []
    public var instances: [Step] = []
    public var warnings: [String] = []
}

extension LaunchStore {
    /// Foresees a launch or an update. It writes nothing.
    public func plan(_ file: AssemblySpecification) async throws -> Plan {
        try file.requireSound()
        let inventory = try await inventory(Assembly.ranges(file.name) + Layout.ranges)
        var plan = Plan(name: file.name)
        var (goal, novelty) = (file.steered(by: nil), file.firstNewerField)
        if let assembly = Assembly(file.name, in: inventory) {
            try assembly.wanted?.refuseDestroyed(file.name)
            let draft = try await draft(file, replacing: assembly)
            goal = draft.specification.steered(by: assembly.steering)
            plan.revision = assembly.specification.revisionNumber
            plan.changed = !draft.specification.hasContent(of: assembly.specification)
            plan.changes = FieldChange.between(assembly.specification, draft.specification)
            if plan.changed { plan.warnings = draft.warnings + assembly.warnings(about: draft.specification) }
            if let rollout = assembly.record?.rollout { plan.warnings.append("an update is under way: \(rollout)") }
            novelty = plan.changed ? "a new revision of \(file.name)" : nil
        }
        if let novelty, let complaint = try await upgradeComplaint(about: novelty) { plan.warnings.append(complaint) }
        plan.instances = Forecast.steps(to: goal, from: Layout(inventory))
        return plan
    }
}
