import LaunchModel
import Operations

/// Turns observations into findings, without I/O. Its extensions judge the nodes, the network path from outside and the bucket.
struct CheckupRules {
    typealias Finding = Checkup.Finding

    let facts: CheckupFacts
    let view: OutsideView

    var checkup: Checkup {
        let parts: [[Finding]] = [
            facts.gaps.map { Self.finding(about: $0) }, leadership, nodes, clocks, ingressNodes, names, problems,
            certificates,
            bucket,
        ]
        return Checkup(parts.flatMap { $0 })
    }

    /// The cluster's time, which counts for its certificates and backups.
    var now: Timestamp { facts.check?.time ?? view.answeredAt }

    private static func finding(about gap: CheckupFacts.Gap) -> Finding {
        let (topic, subject): (Checkup.Topic, String) =
            switch gap.part {
            case .status: (.engine, "the engine")
            case .routes: (.route, "the routes")
            case .certificates: (.certificate, "the certificates")
            case .bucket: (.bucket, "the bucket")
            case .nodes: (.node, "the nodes and their ingress")
            }
        let start = "\(subject) could not be checked"
        if gap.status == 403 { return Finding(.unknown, topic, start, fix: "let an admin run megam doctor") }
        if gap.status == 404 {
            return Finding(.unknown, topic, "\(start), because the gateway is too old", fix: "run megam upgrade")
        }
        var finding = Finding(.unknown, topic, start, fix: "run megam doctor again")
        finding.detail = gap.detail
        return finding
    }

    private var leadership: [Finding] {
        guard let hasEngine = facts.hasEngine else { return [] }
        guard hasEngine else { return [Finding(.failed, .engine, Cause.noEngine)] }
        var findings = [Finding(.ok, .engine, "an engine leads")]
        if facts.openIncidents > 0 {
            let text = "the cluster has \(Words.count(facts.openIncidents, "open incident"))"
            findings.append(Finding(.warning, .incident, text, fix: "read megam incidents"))
        }
        return findings
    }
}
