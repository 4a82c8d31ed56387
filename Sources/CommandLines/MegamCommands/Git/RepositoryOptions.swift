import ArgumentParser
import Deployments
import Foundation
import LaunchModel

/// The flags of a git source, which `deploy URL` and `git set` share.
struct RepositoryOptions: ParsableArguments {
    static let tokenVariable = "MEGAM_GIT_TOKEN"
    static let tokenAdvice = "save the token in a file, and give that by --token-file PATH"

    @Option(help: "The branch to follow (default: the repository's default branch).")
    var branch: String?

    @Option(
        help: ArgumentHelp("Follow the highest version among the tags that match, such as v*.", valueName: "pattern"))
    var tags: String?

    @Option(help: "The project's folder within the repository.")
    var folder: String?

    @Option(
        help: "The project's file, from that folder. With --folder ., a Dockerfile in a subfolder builds from the root."
    )
    var file: String?

    @Option(
        help: ArgumentHelp(
            "A file with the forge's token; - reads standard input (default: $MEGAM_GIT_TOKEN).", valueName: "path"))
    var tokenFile: String?

    @Option(help: ArgumentHelp("The user name that goes with the token, if the host needs one.", valueName: "user"))
    var gitUser: String?

    @Option(help: "github, gitlab, gitea, or plain for no statuses and previews (default: the cluster finds out).")
    var forge: String?

    @Option(
        name: .customLong("forge-url"),
        help: ArgumentHelp("The forge's web address, if it does not follow from the URL.", valueName: "url"))
    var forgeURL: String?

    @Option(help: "How often the cluster looks for commits (default: 30s).", transform: duration)
    var poll: Duration?

    /// The first of these flags that is given.
    var firstGiven: String? {
        let flags: [(name: String, isGiven: Bool)] = [
            ("--branch", branch != nil), ("--tags", tags != nil), ("--folder", folder != nil), ("--file", file != nil),
            ("--token-file", tokenFile != nil), ("--git-user", gitUser != nil), ("--forge", forge != nil),
            ("--forge-url", forgeURL != nil), ("--poll", poll != nil),
        ]
        return flags.first { $0.isGiven }?.name
    }

    func validate() throws {
        if let tokenFile, tokenFile != "-", access(tokenFile, F_OK) != 0 {
            // The value may be the token itself, so it is not quoted.
            throw ValidationError("the value of --token-file names no file; \(Self.tokenAdvice)")
        }
        if branch != nil, tags != nil { throw ValidationError("give only one of --branch and --tags") }
        if let forge, !forge.isEmpty, GitSource.Forge.Kind(rawValue: forge) == nil {
            throw ValidationError("--forge must be github, gitlab, gitea or plain")
        }
        if let poll, !GitLimits.pollSeconds.contains(Int(poll.components.seconds)) {
            let (least, most) = (GitLimits.pollSeconds.lowerBound, GitLimits.pollSeconds.upperBound)
            throw ValidationError("--poll must be from \(least)s to \(most)s")
        }
    }

    /// Returns the change that the flags ask for. It reads the token.
    func change(in session: Session) throws -> GitChange {
        var change = GitChange()
        change.branch = branch
        change.tags = tags
        change.folder = folder
        change.file = file
        change.user = gitUser
        change.forge = forge
        change.forgeURL = forgeURL
        change.pollSeconds = poll.map { Int($0.components.seconds) }
        var token: String? = session.environment[Self.tokenVariable]
        if token?.isEmpty == true { token = nil }
        if let tokenFile { token = try session.secretValue(prompt: "Token", file: tokenFile) }
        change.token = token?.trimmingCharacters(in: .whitespacesAndNewlines)
        return change
    }

    /// Makes a name of the last part of the folder, or else of the repository. It is empty if that has no letter or digit.
    func assemblyName(for url: GitURL) -> String { Self.assemblyName(for: url, folder: folder) }

    static func assemblyName(for url: GitURL, folder: String?) -> String {
        let parts: [Substring] = "\(url.repository)/\(folder ?? "")".split(separator: "/")
        let last: String = parts.last { $0 != "." }?.lowercased() ?? ""
        let words: [Substring] = last.split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
        var name = String(words.joined(separator: "-").prefix(63))
        if name.hasSuffix("-") { name.removeLast() }
        return name
    }
}
