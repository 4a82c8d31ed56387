import LaunchModel
import Operations

/// A run that is up and does not count as running yet, for example because it listens at the wrong port.
package struct SlowStart: Hashable, Sendable {
    /// A program that is ready within this time is not worth a word.
    private static let quietMilliseconds: Int64 = 15_000

    /// The instance, and its agent's reason.
    package let text: String
    /// The reason to give the launch up; nil while the run has time left.
    package let failure: Deployment.Reason?

    /// Returns nil for any other run, and for one that has only just started.
    init?(_ instance: InstanceID, of component: ComponentSpecification, report: Report, now: Timestamp) {
        guard report.state == .starting, report.pid != nil, let reason = report.reason, let start = report.startedAt
        else { return nil }
        // A run that has been ready also reports `starting` while it is replaced.
        let age = now.milliseconds - max(start, report.since).milliseconds
        // A launch gets the time of an update, and at least `ready-after` and the check's grace.
        let deadline = max(component.healthDeadlineMilliseconds, component.readyAfterMilliseconds)
        let isLate = component.isJob != true && age > max(deadline, component.health?.graceMilliseconds ?? 0)
        guard isLate || age > Self.quietMilliseconds else { return nil }
        text = "\(instance) \(reason)"
        let advice =
            "it stays launched; correct it and deploy again, or give a slow program more by update.healthy-within"
        failure = isLate ? Deployment.Reason(.rollout, "\(text); \(advice)") : nil
    }

    /// Returns the slow starts of an assembly.
    package static func all(in detail: AssemblyDetail, now: Timestamp) -> [SlowStart] {
        detail.instances.compactMap { place in
            guard let report = place.report, let component = detail.specification.component(place.instance.component)
            else { return nil }
            return SlowStart(place.instance, of: component, report: report, now: now)
        }
    }
}
