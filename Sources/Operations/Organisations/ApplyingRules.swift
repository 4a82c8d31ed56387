import EtcdClient
import LaunchModel
import Refusals
import Scheduler

/// Refuses a launch or a revision that its organisation's rules forbid, before anything is written.
///
/// The engine judges again when it acts, so a change that passes here may still have to wait.
extension LaunchStore {
    /// - Parameters:
    ///   - organisation: nil for `default`.
    ///   - current: the assembly, if it is launched.
    ///   - changesRuns: false for a change of counts or policies, which needs permissions only for more instances.
    func requireRules(
        for next: AssemblySpecification, organisation: String?, replacing current: Assembly?, changesRuns: Bool = true
    ) async throws {
        let causes = try await objections(
            to: next, organisation: organisation, replacing: current, changesRuns: changesRuns)
        if let error = OperationError(objections: causes) { throw error }
    }

    /// Returns an organisation's permissions; nil in an open cluster, which needs none.
    package func enforcedPermissions(of organisation: String?) async throws -> Permissions? {
        let organisation = organisation ?? Ownership.standard
        let read = try await inventory([.key(Keys.rules(of: organisation))])
        return read.admissions.isEnforced ? read.rules[organisation]?.value.permissions ?? [] : nil
    }

    /// Warns of containers that will not run as their image's user, although their organisation may do that. One whose
    /// image is launched in that way already is left out.
    func imageUserWarnings(
        about next: AssemblySpecification, organisation: String?, replacing current: AssemblySpecification?
    ) async throws -> [String] {
        let new = next.components.filter { component in
            guard let container = component.container, container.network == .host, component.user == nil else {
                return false
            }
            let old = current?.component(component.name)?.container
            return old?.network != .host || old?.image != container.image
        }
        guard !new.isEmpty, let granted = try await enforcedPermissions(of: organisation) else { return [] }
        return new.filter { $0.needsBridgeForImageUser(granted: granted) }.map {
            "on the node's network \($0.name) runs as its assembly's user; if its image needs root or a user of its own, "
                + "as nginx and postgres do, \(NextStep(.useBridge, name: $0.name).text)"
        }
    }

    func objections(
        to next: AssemblySpecification, organisation: String?, replacing current: Assembly?, changesRuns: Bool = true
    ) async throws -> [Cause] {
        let organisation = organisation ?? Ownership.standard
        let read = try await inventory([.key(Keys.rules(of: organisation))])
        let rules = read.rules[organisation]?.value ?? OrganisationRules()
        // A policy's extra instances wait for quota. Only its minimum must fit.
        let goal = next.steered(by: nil)
        let before = current?.specification.steered(by: nil)
        let old = Dictionary((before?.components ?? []).map { ($0.name, $0) }) { first, _ in first }
        let changed = goal.components.filter { new in
            old[new.name].map { !$0.runsLike(new) || $0.count < new.count } ?? true
        }
        var causes: [Cause] = []
        if read.admissions.isEnforced {
            causes = (changesRuns ? goal.components : changed).flatMap {
                $0.missingPermissions(assembly: goal.name, organisation: organisation, granted: rules.permissions)
            }
        }
        // The placement of a preview charges it to the quota.
        if TrialID(ofAssembly: next.name) != nil { return causes }
        causes += changed.compactMap { rules.quota.undeclaredResource(of: $0, organisation: organisation) }
        guard causes.isEmpty, rules.quota != Quota() else { return causes }
        let dryRun = try await usageInventory(of: organisation).dryRun
        return [rules.quota.refusal(of: goal, replacing: before, in: organisation, dryRun)].compactMap(\.self)
    }
}

extension Quota {
    fileprivate func refusal(
        of goal: AssemblySpecification, replacing before: AssemblySpecification?, in organisation: String,
        _ dryRun: DryRun
    ) -> Cause? {
        func usage(of specification: AssemblySpecification?) -> Usage {
            var instances: [(InstanceID, ComponentSpecification)] = []
            for component in specification?.components ?? [] {
                for index in 0..<min(max(0, component.count), AssemblySpecification.maximumInstances) {
                    let instance = InstanceID(assembly: goal.name, component: component.name, index: index)
                    let held = dryRun.assignedInstances(of: instance)
                    if held.contains(where: { $0.isCompleted && $0.component.runsLike(component) }) { continue }
                    instances.append((instance, component))
                }
            }
            return Usage(of: instances)
        }
        let shares = dryRun.usage(of: organisation)
        let wanted = usage(of: goal)
        let growth = wanted.beyond(usage(of: before))
        // An assembly that waits for quota may be made smaller, even if it still does not fit.
        let grown = Quota(
            millicores: growth.millicores > 0 ? millicores : nil,
            memoryBytes: growth.memoryBytes > 0 ? memoryBytes : nil,
            instances: growth.instances > 0 ? instances : nil,
            machines: (growth.machines > 0 ? machineLimit : nil) ?? .max)
        var cause = grown.refusal(
            of: wanted.beyond(shares[goal.name] ?? Usage()), beside: shares.values.reduce(Usage(), +),
            organisation: organisation)
        cause?.name = goal.name
        return cause
    }
}

extension OperationError {
    /// Makes the refusal for the first objection, and names a few more. Returns nil if there is none.
    init?(objections: [Cause]) {
        guard let first = objections.first else { return nil }
        var cause = RefusalCause(.quotaExceeded, organisation: first.organisation)
        switch first.kind {
        case .permissionMissing, .resourceUndeclared:
            cause.code = first.kind == .permissionMissing ? .permissionMissing : .resourceUndeclared
            cause.subject = .field
            cause.name = "components.\(first.component ?? "").\(first.field ?? "")"
            cause.permission = first.name
        default:
            cause.subject = .quota
            cause.name = first.nextSteps.first { $0.action == .raiseQuota }?.name
            cause.limit = first.capacity.map { Int($0) }
            cause.used = first.used.map { Int($0) }
            cause.needed = first.needed.map { Int($0) }
        }
        let shown = objections.prefix(5).map(\.sentence) + (objections.count > 5 ? ["and more"] : [])
        self.init(.refused, shown.joined(separator: "; "), cause: cause)
    }
}
