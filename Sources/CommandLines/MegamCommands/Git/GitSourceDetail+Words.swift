import Deployments
import LaunchModel

extension GitCommit {
    /// `1a2b3c4d (main) Fix the cart, by Ada`
    var summaryWithAuthor: String { summary + (author.map { ", by \(printable($0))" } ?? "") }

    /// `1a2b3c4d (main) Fix the cart`
    var summary: String {
        let ending: String = subject.map { " \($0)" } ?? ""
        return printable("\(shortID) (\(shortRef))\(ending)")
    }
}

extension GitSource {
    /// `branch main`, or `tags v*`
    var followed: String {
        switch choice {
        case .branch(let name): return "branch \(name)"
        case .tags(let pattern): return "tags \(pattern)"
        case .defaultBranch: return "the default branch"
        }
    }
}

/// Describes a git source for people.
extension GitSourceDetail {
    /// The arguments that name it in `megam git`.
    var arguments: String {
        let owner = source.organisation == Ownership.standard ? "" : " --organisation \(source.organisation)"
        return printable(source.assembly + owner)
    }

    /// The deploy key, while the repository refuses it.
    var missingKey: String? { fault?.kind == .denied ? publicKey : nil }

    /// It is `ok` only if the last commit's deployment has succeeded, and the present revision has that commit.
    var state: String {
        if source.removedAt != nil { return "removing" }
        if let fault { return fault.kind.rawValue }
        guard isDeployed, let outcome else { return "waiting" }
        if outcome == .queued || outcome == .running { return "deploying" }
        if outcome != .succeeded, outcome != .stored { return outcome.rawValue }
        if hasHead != true { return revision == nil ? "waiting" : "replaced" }
        if let forgeFault { return forgeFault.kind.rawValue }
        return outcome == .stored ? "stored" : "ok"
    }

    /// The command that prints the log of the last commit's deployment.
    private var logCommand: String? {
        guard let deployment else { return nil }
        let owner = source.organisation == Ownership.standard ? "" : " --organisation \(source.organisation)"
        return "megam deployments show \(source.assembly) \(deployment)\(owner)"
    }

    /// Describes the present revision, unless it has the last commit.
    private var otherRevision: String? {
        guard let revision else { return "none; the assembly is not launched" }
        if hasHead == true { return nil }
        guard let revisionCommit else { return "\(revision), whose files are not from a commit" }
        return "\(revision), of another commit: \(revisionCommit.summary)"
    }

    /// The lines below its row in `megam git`.
    var notes: [String] {
        var lines: [String] = []
        if let outcome, outcome != .succeeded, let logCommand { lines.append("log: \(logCommand)") }
        if let otherRevision { lines.append("revision: \(otherRevision)") }
        return lines
    }

    /// The paragraphs that `megam why` adds.
    ///
    /// - Parameter hasFindings: they may advise `megam update`, whose files the next push would replace.
    func explanation(hasFindings: Bool) -> [String] {
        guard source.removedAt == nil else { return [] }
        var found: [(text: String, next: String)] = []
        let showing = "megam git show \(arguments); megam git set \(arguments) changes the token or the branch"
        if let fault { found.append(("pushes are not deployed: \(fault.text)", showing)) }
        if let forgeFault { found.append(("statuses and previews wait: \(forgeFault.text)", showing)) }
        if outcome == .failed, let head, let logCommand {
            let ending: String = reason.map { ": \($0)" } ?? ""
            let other: String =
                waitsForValues == true ? "set the value that it lacks, if any, which deploys it again; or " : ""
            found.append(
                (
                    "the deployment of \(head.summary) has failed\(ending)",
                    "\(other)push a fix, in place of megam update; \(logCommand) has the log"
                ))
        } else if hasFindings {
            found.append(
                (
                    "\(source.assembly) follows \(source.followed) of \(source.url)",
                    "to change its file, push a fix, in place of megam update"
                ))
        }
        return found.map { "git: \(printable($0.text))\n    next: \(printable($0.next))\n" }
    }

    /// The lines of `megam git show`.
    var fieldText: String {
        var fields: [(String, String?)] = [("assembly", source.assembly)]
        fields.append(("organisation", source.organisation))
        fields.append(("repository", source.url))
        fields.append(("follows", source.followed))
        fields.append(("folder", source.folder))
        fields.append(("file", source.file))
        fields.append(("poll", "\(source.pollSeconds ?? GitLimits.usualPollSeconds)s"))
        fields.append(("token", hasToken ? "stored" : "none"))
        fields.append(("forge", source.forge.map { "\($0.kind.rawValue) at \($0.api)" }))
        fields.append(("state", state))
        fields.append(("commit", head?.summary))
        fields.append(("deployment", deployment.map { "\($0)" }))
        fields.append(("outcome", outcome?.rawValue))
        fields.append(("reason", reason))
        fields.append(("log", logCommand))
        fields.append(("revision", otherRevision ?? revision.map { "\($0)" }))
        fields.append(("fault", fault?.text))
        fields.append(("forge's fault", forgeFault?.text))
        fields.append(("forks", forks.map { "\(Words.count($0, "pull request")), without a preview" }))
        let allowing = "megam preview set \(source.assembly) --bots"
        fields.append(("bots", bots.map { "\(Words.count($0, "pull request")), without a preview (\(allowing))" }))
        let limit = "only \(GitLimits.pulls) are followed, so close some"
        fields.append(("not followed", unfollowed.map { "at least \(Words.count($0, "pull request")); \(limit)" }))
        for line in (publicKey ?? "").split(separator: "\n") { fields.append(("deploy key", String(line))) }
        for line in (knownHosts ?? "").split(separator: "\n") { fields.append(("host key", String(line))) }
        return Words.fields(fields)
    }
}
