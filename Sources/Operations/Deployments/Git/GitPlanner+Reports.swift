import LaunchModel

/// Decides the commit statuses. A report stays in the status until the forge has its final state.
extension GitPlanner {
    /// The reports that the forge lacks. The newest come first, so that one which is always refused blocks no later one.
    var dueReports: [GitStatus.Report] {
        Array(status.reports.filter { $0.verdict != nil || $0.isPending != true }.reversed())
    }

    /// Its text never quotes a reason, because the repository may be public.
    func commitStatus(of report: GitStatus.Report) -> CommitStatus {
        let name = source.assembly
        var shown = CommitStatus(
            commit: report.commit, state: .pending,
            context: isOfPreview(report) ? "megam/\(name)/preview" : "megam/\(name)",
            text: "deploying", link: link(toDeployment: report.deployment, of: report.assembly))
        guard let verdict = report.verdict else { return shown }
        let revision: String = report.revision.map { " as revision \($0)" } ?? ""
        switch verdict {
        case .succeeded, .stored:
            shown.state = .success
            shown.text = verdict == .stored ? "stored\(revision); \(name) is stopped" : "deployed\(revision)"
            if report.isInherited == true, verdict == .succeeded { shown.text = "nothing of \(name) has changed" }
        case .failed:
            shown.state = .failure
            shown.text = "failed; see the log"
        case .replaced:
            shown.state = .cancelled
            shown.text = "replaced by a later push"
        case .notLive:
            shown.state = .cancelled
            shown.text = "not live; a rollback or other files have replaced it"
        case .cancelled:
            shown.state = .cancelled
            shown.text = "cancelled"
        case .removed:
            shown.state = .cancelled
            shown.text = "the source was removed"
        }
        return shown
    }

    func link(toDeployment number: Int, of assembly: String) -> String? {
        guard let page = source.page else { return nil }
        return "\(page)/#/deployments/\(assembly)/\(number)?organisation=\(source.organisation)"
    }

    mutating func noteSent(_ report: GitStatus.Report) {
        guard report.verdict == nil else { return drop(report) }
        if let index = status.reports.firstIndex(of: report) { status.reports[index].isPending = true }
    }

    mutating func drop(_ report: GitStatus.Report) { status.reports.removeAll { $0 == report } }

    mutating func addReport(of attempt: GitStatus.Attempt, isInherited: Bool) {
        guard forge != nil, attempt.assembly == source.assembly || reportsPreviews else { return }
        var report = GitStatus.Report(
            commit: attempt.commit.id, assembly: attempt.assembly, deployment: attempt.deployment, since: now)
        if isInherited { report.isInherited = true }
        if attempt.hasSucceeded == true { report.verdict = attempt.standing ?? .succeeded }
        // A commit has one status for each context, so the new report closes an earlier one too.
        var kept = status.reports.filter { $0.commit != report.commit || isOfPreview($0) != isOfPreview(report) }
        if kept.count >= GitLimits.reports { kept.remove(at: kept.firstIndex(where: { $0.isPending != true }) ?? 0) }
        status.reports = kept + [report]
    }

    /// Gives each report whose deployment has ended its verdict, and drops those that were tried for long enough.
    mutating func settleReports() {
        guard forge != nil else {
            status.reports = []
            status.forgeFault = nil
            return
        }
        var kept: [GitStatus.Report] = []
        for var report in status.reports {
            if now.milliseconds - report.since.milliseconds > GitLimits.reportMilliseconds { continue }
            if report.verdict == nil, let ended = verdict(on: report) {
                report.verdict = ended
                report.revision = deployment(report.deployment, of: report.assembly)?.revision
            }
            kept.append(report)
        }
        status.reports = kept
    }

    /// At GitLab a status becomes a job of the commit's pipeline, and so could block or allow a merge.
    private var reportsPreviews: Bool { facts.settings?.rules.statuses ?? (source.forge?.kind != .gitlab) }

    private func isOfPreview(_ report: GitStatus.Report) -> Bool { report.assembly != source.assembly }

    private func verdict(on report: GitStatus.Report) -> GitStatus.Report.Verdict? {
        guard let found = deployment(report.deployment, of: report.assembly) else { return .cancelled }
        guard found.hasEnded else { return source.removedAt == nil ? nil : .removed }
        switch found.state {
        case .succeeded: return .succeeded
        case .stored: return .stored
        case .failed: return .failed
        case .cancelled, .superseded, .queued, .running, .other:
            let hasSuccessor = attempts.contains { $0.assembly == report.assembly && $0.deployment > report.deployment }
            return hasSuccessor ? .replaced : .cancelled
        }
    }
}
