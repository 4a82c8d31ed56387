import CloudModel
import LaunchModel
import Scheduler

/// Finds the controllers that keep failing. Each has one symptom, on however many machines it fails.
extension Examination {
    private static let mostHosts = 5
    /// These only free space, so a few minutes without them do no harm.
    private static let housekeeping: Set<ControllerKind> = [.images, .containers, .audit, .checkpoints]

    mutating func examineControllers() {
        var failing: [ControllerKind: [String: ControllerFailure]] = [:]
        func gather(_ failures: [ControllerFailure], of program: ControllerKind.Program, on host: String) {
            // A worker writes its own record, and must not speak for the engine.
            for failure in failures where failure.controller.program == program {
                failing[failure.controller, default: [:]][host] = failure
            }
        }
        if let report = around.engine { gather(report.failures, of: .engine, on: report.host) }
        for (_, report) in around.gateways.inOrder { gather(report.failures, of: .gateway, on: report.host) }
        for (node, stored) in view.nodes {
            if let failures = stored.value?.failingControllers, isAlive(node) { gather(failures, of: .agent, on: node) }
        }
        for (controller, byHost) in failing { addSymptom(of: controller, byHost) }
        // A new leader does not know yet whether these controllers work, so their open incidents stay open.
        for subject in around.startingControllers.map(Self.subject(ofController:)) {
            if let finding = openFindings[subject] { add(subject, finding, .endless) }
        }
    }

    private mutating func addSymptom(of controller: ControllerKind, _ byHost: [String: ControllerFailure]) {
        let hosts = byHost.keys.sorted()
        let cause = Cause.controllerFailing(
            controller, on: Array(hosts.prefix(Self.mostHosts)), count: hosts.count,
            detail: hosts.first.flatMap { byHost[$0]?.reason }?.printable(limit: 300))
        // An upgrade restarts what a node's controllers use. It does not excuse the controller that carries it out.
        let isPlanned =
            controller.program == .agent && controller != .maintenance && hosts.allSatisfy { $0 == maintainedNode }
        add(
            Self.subject(ofController: controller), Incident.Finding(.controllerFailing, controller.rawValue, cause),
            isPlanned ? .planned : Self.housekeeping.contains(controller) ? .slow : .brief)
    }

    private static func subject(ofController controller: ControllerKind) -> String {
        "controller/\(controller.rawValue)"
    }
}
