import LaunchModel
import Operations
import Waiting

/// Shows what keeps a node from starting a container, such as a pull that the registry refuses. No event reports that.
struct PreparationNews {
    private static let pause = Duration.seconds(2)

    /// Replicas have the same news, and a failed pull is tried again, so each text is shown once.
    private var shown: Set<String> = []

    /// Runs until it is cancelled. It ends at a failure, which the wait beside it reports if it matters.
    static func show(of name: String, in session: Session) async {
        var news = PreparationNews()
        for await _ in Ticks(every: pause) {
            guard let detail = try? await session.cluster.show(name) else { return }
            let containers = Set(detail.specification.components.filter { $0.kind == .container }.map(\.name))
            guard !containers.isEmpty else { return }
            var lines = detail.instances.filter { containers.contains($0.instance.component) }.map {
                news.line(about: $0.instance, report: $0.report)
            }
            lines.append(news.line(aboutUpdate: detail.state?.rolloutCause))
            for case let line? in lines { session.progress(printable(line)) }
        }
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
