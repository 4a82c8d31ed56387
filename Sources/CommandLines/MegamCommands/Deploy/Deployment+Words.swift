import Deployments
import LaunchModel

/// Describes a deployment for people.
extension Deployment {
    /// `deployment 7 of shop`
    var title: String { "deployment \(number) of \(printable(assembly))" }

    /// The arguments that name it in `megam deployments`. Several organisations may have used one name.
    var arguments: String {
        let owner = organisation == Ownership.standard ? "" : " --organisation \(organisation)"
        return printable("\(assembly) \(number)\(owner)")
    }

    /// Names the commands for a deployment that has not ended.
    var pathsOn: String {
        "megam deployments show \(arguments) -f follows it, and megam deployments cancel \(arguments) ends it"
    }

    /// The time from its order to its end; nil until then.
    var took: String? { endedAt.map { Words.age(since: time, now: $0) } }

    /// The error for a deployment that has ended; nil if it has ended well.
    var failure: CommandFailure? {
        let verb: String
        switch state {
        case .succeeded, .stored: return nil
        case .failed: verb = "has failed"
        case .cancelled: verb = "was cancelled"
        case .superseded: verb = "was superseded"
        case .queued, .running, .other: verb = "has ended in a way that this release of megam does not know"
        }
        let ofAssembly: [Reason.Kind?] = [.rollout, .unreachable, .rehearsal]
        let isAssemblyError = state == .failed && ofAssembly.contains(reason?.kind)
        let why: String = reason.map { ": \(printable($0.text))" } ?? ""
        return CommandFailure(isAssemblyError ? .assemblyError : .failed, "\(title) \(verb)\(why)")
    }

    /// The result of a deployment that has ended well, in one line.
    var outcome: String {
        let name = printable(assembly)
        let number: String = revision.map { "\($0)" } ?? "-"
        if state == .stored { return "\(name) is stopped, at revision \(number); megam start \(name) runs it" }
        if changed == false { return "nothing to change: \(name) runs at revision \(number)" }
        return "deployed \(name), revision \(number), in \(took ?? "-")"
    }
}

extension DeploymentProgress {
    /// Returns its lines for people, with a note on those that the log has dropped before them.
    func logLines(askedFrom line: Int) -> [String] {
        var texts: [String] = []
        if offset > line { texts.append("(the log has left out \(Words.count(offset - line, "line")))") }
        for entry in lines {
            let prefix: String = entry.component.map { "\($0) | " } ?? ""
            texts.append(printable(prefix + withoutColours(entry.text)))
        }
        return texts
    }
}

extension Deployment.Source {
    /// `compose.yaml`, `settings: LOG, KEY`, or the commit.
    var summary: String {
        if let commit { return commit.summary }
        guard kind == .settings, let settings, !settings.isEmpty else { return fileName ?? kind.rawValue }
        return "settings: \(settings.joined(separator: ", "))"
    }
}
