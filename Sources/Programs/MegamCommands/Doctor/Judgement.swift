import CloudModel
import CloudOperations
import LaunchModel
import Operations

/// Turns observations into findings, without I/O. Its extensions judge the nodes, and the way from outside.
struct Judgement {
    typealias Finding = Checkup.Finding

    let facts: CheckupFacts
    let view: OutsideView

    var checkup: Checkup {
        let parts: [[Finding]] = [
            facts.gaps.map { Self.finding(about: $0) }, leadership, nodes, clocks, doors, names, problems, certificates,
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
            case .nodes: (.node, "the nodes and their doors")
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
        guard hasEngine else {
            return [Finding(.failed, .engine, "no engine leads, so nothing is placed or healed", fix: "start megamd")]
        }
        var findings = [Finding(.ok, .engine, "an engine leads")]
        if facts.openIncidents > 0 {
            let text = "the cluster has \(Words.count(facts.openIncidents, "open incident"))"
            findings.append(Finding(.warning, .incident, text, fix: "read megam incidents"))
        }
        return findings
    }

    private var bucket: [Finding] {
        guard !facts.gaps.contains(where: { $0.part == .bucket }) else { return [] }
        guard let status = facts.bucket else {
            let fix = "run megam offsite set s3:https://HOST/BUCKET/PREFIX"
            return [Finding(.todo, .bucket, "the cluster has no bucket for its backups", fix: fix)]
        }
        if let failure = status.failure {
            var finding = Finding(
                .failed, .bucket, "the last backup to the bucket has failed on \(status.node ?? "a voter")",
                fix: "correct the bucket or its keys by megam offsite set, or try again by megam offsite run")
            finding.detail = failure
            return [finding]
        }
        guard let time = status.time else {
            return [Finding(.unknown, .bucket, "no backup has reached the bucket yet", fix: "run megam offsite run")]
        }
        let text = "the last backup reached the bucket \(Words.age(since: time, now: now)) ago"
        // A backup may take a while, and one may be missed during an election.
        let ageSeconds = (Double(now.milliseconds) - Double(time.milliseconds)) / 1_000
        if ageSeconds > 2 * Double(status.everySeconds) + 600 {
            return [Finding(.failed, .bucket, "\(text), and the next is overdue", fix: "megam offsite run shows why")]
        }
        if let loss = status.loss, now.milliseconds - loss.noticedAt.milliseconds < 86_400_000 {
            let lack = "\(text), but those up to \(Words.time(loss.newest)) have vanished from it"
            return [Finding(.warning, .bucket, lack, fix: "find out what deletes them, such as a lifecycle rule")]
        }
        guard let missing = status.missingFiles else { return [Finding(.ok, .bucket, text)] }
        let lack = "\(text), but lacks \(Words.count(missing, "bundle")) of files or images that no node has"
        return [Finding(.warning, .bucket, lack, fix: "megam update FILE sends those of the present revision again")]
    }
}
