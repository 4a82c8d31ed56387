import AssemblySources
import Deployments
import LaunchModel
import Operations

extension DeploymentPlan {
    /// Describes the plan for people: the fields that change, the instances that it touches, and the settings' effects.
    func lines(name: String) -> [String] {
        var details: [String] = []
        if let plan {
            details += plan.changes.map { "~ \($0.line)" }
            details += plan.buildLines
            details += Self.actions(in: plan)
            if let machines = plan.machines { details.append("needs \(Words.count(machines.count, "new machine"))") }
        }
        details += notes.map(\.text)
        if plan != nil, let waitsFor { details.append("deployment \(waitsFor) comes first, and may change this plan") }
        return ["\(name): \(headline)"] + details.map { "  " + printable($0) }
    }

    private var headline: String {
        guard let plan else { return "there is no plan until an earlier deployment has ended" }
        guard let revision = plan.revision else { return "a new assembly" }
        if plan.changed { return "revision \(revision) → \(revision + 1)" }
        guard let image = plan.unknownImages?.first else { return "revision \(revision) has this content already" }
        return "revision \(revision) may be out of date, as the look-up of image \(printable(image)) has failed"
    }

    /// Replicas share a line, so that a large assembly has a short plan.
    private static func actions(in plan: Plan) -> [String] {
        var order: [String] = []
        var counts: [String: Int] = [:]
        for step in plan.instances where step.action != .keep {
            let showsReason = step.action == .blocked || step.action == .replaceInPlace
            let reason: String = showsReason ? step.reason.map { "; \($0)" } ?? "" : ""
            let text = "\(step.instance.component): \(step.action.rawValue)\(reason)"
            if counts[text] == nil { order.append(text) }
            counts[text, default: 0] += 1
        }
        return order.map { "\($0) (\(Words.count(counts[$0] ?? 0, "instance")))" }
    }
}
