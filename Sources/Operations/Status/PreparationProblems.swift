import LaunchModel

/// Finds what keeps a node from starting a container, such as a pull that the registry refuses. No event reports that.
package struct PreparationProblems: Sendable {
    /// The time between two looks.
    package static let pause = Duration.seconds(2)

    /// Replicas have the same problems, and a failed pull is tried again, so each text is shown once.
    private var shown: Set<String> = []

    package init() {}

    /// Returns the lines that are new.
    package mutating func lines(in detail: AssemblyDetail) -> [String] {
        let containers = Set(detail.specification.components.filter { $0.kind == .container }.map(\.name))
        guard !containers.isEmpty else { return [] }
        var lines = detail.instances.filter { containers.contains($0.instance.component) }.map {
            line(about: $0.instance, report: $0.report)
        }
        lines.append(line(aboutUpdate: detail.state?.rolloutCause))
        return lines.compactMap(\.self)
    }

    /// Before a first run, a report's reason is the step or the failure of its preparation.
    mutating func line(about instance: InstanceID, report: Report?) -> String? {
        guard let report, [.starting, .waiting].contains(report.state), report.pid == nil, report.lastEnd == nil else {
            return nil
        }
        return line(about: instance, text: report.reason)
    }

    /// An update pulls in its preflight, while the old run serves on.
    mutating func line(aboutUpdate cause: Cause?) -> String? {
        guard let preparing = cause?.first(.preparing), let instance = preparing.instance else { return nil }
        return line(about: instance, text: preparing.detail)
    }

    private mutating func line(about instance: InstanceID, text: String?) -> String? {
        guard let text, shown.insert(text).inserted else { return nil }
        return "\(instance): \(text)"
    }
}
