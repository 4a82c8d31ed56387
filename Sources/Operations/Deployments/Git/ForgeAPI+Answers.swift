import Foundation
import LaunchModel

/// Reads a forge's answers. Each function throws a `GitFault`, whose text quotes nothing of the answer.
extension ForgeAPI {
    struct Comment: Decodable, Hashable, Sendable {
        var id: Int64
        var body: String?
    }

    private struct Identified: Decodable {
        var id: Int64
    }

    private struct Author: Decodable {
        var login: String?
        var username: String?
        var type: String?

        /// Only GitHub says so. GitLab gives the users of its access tokens names such as `project_7_bot_1a2b`.
        var isBot: Bool {
            let name: String = (login ?? username ?? "").lowercased()
            let isOfToken: Bool = (name.hasPrefix("project_") || name.hasPrefix("group_")) && name.contains("_bot")
            return type == "Bot" || name.hasSuffix("[bot]") || isOfToken
        }
    }

    /// A pull request in the form of GitHub and Gitea.
    private struct HubPull: Decodable {
        struct Branch: Decodable {
            var label: String?
            var ref: String?
            var sha: String?
            var repo: Identified?
        }

        var number: Int
        var title: String?
        var state: String?
        var head: Branch?
        var base: Branch?
        var user: Author?
    }

    private struct LabPull: Decodable {
        enum CodingKeys: String, CodingKey {
            case iid, title, state, sha, author
            case branch = "source_branch"
            case source = "source_project_id"
            case target = "target_project_id"
        }

        var iid: Int
        var title: String?
        var state: String?
        var sha: String?
        var source: Int64?
        var target: Int64?
        var branch: String?
        var author: Author?
    }

    /// Throws unless the forge has done what it was asked.
    func requireSuccess(_ answer: ForgeAnswer, to work: ForgeWork) throws {
        if (200..<300).contains(answer.status) { return }
        let start = "cannot \(work.rawValue) at \(forge.api): status \(answer.status)"
        if Self.isThrottled(answer) {
            throw GitFault(
                .busy, "\(start); the forge limits its calls", cause: GitFault.Cause(.throttled, of: forge.api))
        }
        let cause = GitFault.Cause(.httpStatus, of: forge.api, call: "\(work)", status: answer.status)
        switch answer.status {
        case 401: throw GitFault(.denied, "\(start); the token is wrong, revoked or expired", cause: cause)
        case 403, 404:
            let rights: String = work.rights(at: forge.kind)
            let advice = "the token needs access to \(forge.repository), with \(rights)"
            throw GitFault(.denied, "\(start); \(advice)", cause: cause)
        case 300..<400:
            throw GitFault(
                .other, "\(start); if the repository has moved, give its new address by megam git set --url URL",
                cause: cause)
        default: throw GitFault(.other, start, cause: cause)
        }
    }

    /// Whether the forge accepts the token, and hides or refuses this one thing.
    static func isOutOfReach(_ answer: ForgeAnswer) -> Bool {
        (answer.status == 403 || answer.status == 404) && !isThrottled(answer)
    }

    /// A web server may answer any path with a page, so the status alone proves nothing.
    func requireRepository(in answer: ForgeAnswer) throws { _ = try repositoryID(in: answer) }

    func repositoryID(in answer: ForgeAnswer) throws -> Int64 {
        try decode(Identified.self, from: answer, to: .readRepository).id
    }

    func pulls(in answer: ForgeAnswer) throws -> [PullRequest] {
        let work = ForgeWork.listPulls
        if isGitLab { return try decode([LabPull].self, from: answer, to: work).map { pull(fromLab: $0) } }
        return try decode([HubPull].self, from: answer, to: work).map { pull(fromHub: $0) }
    }

    func pull(in answer: ForgeAnswer) throws -> PullRequest {
        let work = ForgeWork.readPull
        if isGitLab { return pull(fromLab: try decode(LabPull.self, from: answer, to: work)) }
        return pull(fromHub: try decode(HubPull.self, from: answer, to: work))
    }

    func comments(in answer: ForgeAnswer) throws -> [Comment] {
        try decode([Comment].self, from: answer, to: .readComments)
    }

    func commentID(in answer: ForgeAnswer) throws -> Int64 {
        try decode(Identified.self, from: answer, to: .writeComment).id
    }

    /// GitHub's secondary limit may have no header, and then only its message tells it from a missing right.
    static func isThrottled(_ answer: ForgeAnswer) -> Bool {
        guard answer.status == 403 else { return answer.status == 429 }
        return answer.headers["x-ratelimit-remaining"] == "0" || answer.headers["retry-after"] != nil
            || answer.body.prefix(1_000).lowercased().contains("rate limit")
    }

    private func decode<Value: Decodable>(_ type: Value.Type, from answer: ForgeAnswer, to work: ForgeWork) throws
        -> Value
    {
        try requireSuccess(answer, to: work)
        guard let value = try? JSONDecoder().decode(type, from: Data(answer.body.utf8)) else {
            let start = "cannot \(work.rawValue) at \(forge.api)"
            let cause = GitFault.Cause(.unreadableAnswer, of: forge.api, call: "\(work)")
            throw GitFault(.other, "\(start): the answer is not that of \(forge.kind.rawValue)", cause: cause)
        }
        return value
    }

    private func pull(fromHub found: HubPull) -> PullRequest {
        let own: Int64? = found.base?.repo?.id
        let isSameRepository: Bool = own != nil && found.head?.repo?.id == own
        let ref = "refs/pull/\(found.number)/head"
        // Gitea lets every reader open a request by a push to refs/for/ (AGit). That names this repository and no branch.
        let lacksBranch: Bool = found.head?.label == "" || found.head?.ref == ref
        return PullRequest(
            number: found.number, head: Self.commit(found.head?.sha, at: ref, of: found.head?.ref),
            isFork: !isSameRepository || lacksBranch,
            isClosed: found.state == "closed", isOfBot: Self.isBot(found.user, branch: found.head?.ref),
            title: found.title?.printable(limit: 100))
    }

    private func pull(fromLab found: LabPull) -> PullRequest {
        let isSameRepository: Bool = found.target != nil && found.source == found.target
        let isClosed: Bool = found.state == "closed" || found.state == "merged"
        let head = Self.commit(found.sha, at: "refs/merge-requests/\(found.iid)/head", of: found.branch)
        return PullRequest(
            number: found.iid, head: head, isFork: !isSameRepository, isClosed: isClosed,
            isOfBot: Self.isBot(found.author, branch: found.branch), title: found.title?.printable(limit: 100))
    }

    /// A bot that a team runs itself has an ordinary account, and is known by its branches.
    private static func isBot(_ author: Author?, branch: String?) -> Bool {
        author?.isBot == true || ["dependabot/", "renovate/"].contains { branch?.hasPrefix($0) == true }
    }

    private static func commit(_ id: String?, at ref: String, of branch: String?) -> GitCommit? {
        guard let id, GitCommit.isID(id) else { return nil }
        var commit = GitCommit(id: id, ref: ref)
        commit.branch = branch?.printable(limit: 255)
        return commit
    }
}
