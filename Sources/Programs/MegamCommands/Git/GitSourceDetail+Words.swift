import Deployments
import LaunchModel

extension GitCommit {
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

    /// `ok`, `removing`, or the kind of its fault.
    var state: String {
        if source.removedAt != nil { return "removing" }
        let first: GitFault? = fault ?? forgeFault
        return first?.kind.rawValue ?? "ok"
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
        fields.append(("fault", fault?.text))
        fields.append(("forge's fault", forgeFault?.text))
        fields.append(("forks", forks.map { "\(Words.count($0, "pull request")), without a preview" }))
        for line in (publicKey ?? "").split(separator: "\n") { fields.append(("deploy key", String(line))) }
        for line in (knownHosts ?? "").split(separator: "\n") { fields.append(("host key", String(line))) }
        return Words.fields(fields)
    }
}
