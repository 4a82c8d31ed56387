import CloudModel
import CloudOperations
import LaunchModel
import Operations

/// The cluster's bucket as the voters have just found it, and the backups in it.
extension CheckupRules {
    var bucket: [Finding] {
        guard !facts.gaps.contains(where: { $0.part == .bucket }) else { return [] }
        guard let status = facts.bucket else {
            let fix = "run megam offsite set s3:https://HOST/BUCKET/PREFIX"
            return [Finding(.todo, .bucket, "the cluster has no bucket for its backups", fix: fix)]
        }
        return accessToBucket + [finding(aboutBackups: status)]
    }

    private var bucketTests: [(node: String, test: BucketTest)] {
        (facts.check?.nodes ?? []).compactMap { node in node.bucket.map { (node.name, $0) } }
    }

    /// Any voter may have to make the next backup, so each one counts.
    private var accessToBucket: [Finding] {
        guard !bucketTests.isEmpty else {
            let fix = "run megam offsite run, which tries it by a backup"
            return [Finding(.unknown, .bucket, "no voter has tested its access to the bucket", fix: fix)]
        }
        return bucketTests.map { node, test in
            guard let failure = test.failure else {
                return Finding(.ok, .bucket, "\(node) has read and written in the bucket", node: node)
            }
            var finding = Finding(
                .failed, .bucket, "\(node) cannot use the bucket",
                fix: "see that \(node) reaches it, or correct the bucket or its keys by megam offsite set", node: node)
            finding.detail = failure
            return finding
        }
    }

    private func finding(aboutBackups status: OffsiteStatus) -> Finding {
        if let failure = status.failure {
            let text = "the last backup to the bucket has failed on \(status.node ?? "a voter")"
            let worksNow = !bucketTests.isEmpty && bucketTests.allSatisfy { $0.test.failure == nil }
            let isCovered = status.time != nil && !isOverdue(status) && !lacksLastBackup(status)
            let fix =
                worksNow
                ? "the bucket works now, so try again by megam offsite run"
                : "correct the bucket or its keys by megam offsite set, or try again by megam offsite run"
            var finding = Finding(worksNow && isCovered ? .warning : .failed, .bucket, text, fix: fix)
            finding.detail = failure
            return finding
        }
        guard let time = status.time else {
            return Finding(.unknown, .bucket, "no backup has reached the bucket yet", fix: "run megam offsite run")
        }
        let text = "the last backup reached the bucket \(Words.age(since: time, now: now)) ago"
        if lacksLastBackup(status) {
            let fix = "run megam offsite run, and find out what deletes backups, such as a lifecycle rule"
            return Finding(.failed, .bucket, "\(text), but it is not there any more", fix: fix)
        }
        if isOverdue(status) {
            return Finding(.failed, .bucket, "\(text), and the next is overdue", fix: "megam offsite run shows why")
        }
        if let loss = status.loss, now.milliseconds - loss.noticedAt.milliseconds < 86_400_000 {
            let lack = "\(text), but those up to \(Words.time(loss.newest)) have vanished from it"
            return Finding(.warning, .bucket, lack, fix: "find out what deletes them, such as a lifecycle rule")
        }
        guard let missing = status.missingFiles else { return Finding(.ok, .bucket, text) }
        let lack = "\(text), but lacks \(Words.count(missing, "bundle")) of files or images that no node has"
        return Finding(.warning, .bucket, lack, fix: "megam update FILE sends those of the present revision again")
    }

    /// A backup may take a while, and one may be missed during an election.
    private func isOverdue(_ status: OffsiteStatus) -> Bool {
        guard let time = status.time else { return false }
        let ageSeconds = (Double(now.milliseconds) - Double(time.milliseconds)) / 1_000
        return ageSeconds > 2 * Double(status.everySeconds) + 600
    }

    /// The status is read before the voters list the bucket, so its backup must be in their lists.
    private func lacksLastBackup(_ status: OffsiteStatus) -> Bool {
        guard let number = status.number else { return false }
        return bucketTests.contains { $0.test.failure == nil && ($0.test.newestBackup ?? 0) < number }
    }
}
