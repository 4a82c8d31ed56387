import Foundation
import LaunchModel

/// A commit status, as it is sent to a forge.
package struct CommitStatus: Hashable, Sendable {
    package enum State: Sendable { case pending, success, failure, cancelled }

    package var commit: String
    package var state: State
    package var context: String
    package var text: String
    /// The address of the deployment's log.
    package var link: String?
}

/// A pull request, or a merge request of GitLab.
package struct PullRequest: Hashable, Sendable {
    package var number: Int
    /// nil if the forge names no commit, as it may for a moment after the opening.
    package var head: GitCommit?
    /// It is not proven that its commits come from somebody who may push to the repository.
    package var isFork: Bool
    package var isClosed: Bool
    /// A program such as Dependabot or Renovate has opened it.
    package var isOfBot = false
    package var title: String?
}

/// Makes the requests to the API of GitHub, GitLab or Gitea. It sends nothing.
package struct ForgeAPI: Sendable {
    static let pullsPerPage = 30
    static let commentsPerPage = 100

    let forge: GitSource.Forge
    private let token: String

    /// Returns nil if there is no API to call.
    package init?(_ forge: GitSource.Forge?, token: String?) {
        guard let forge, forge.kind != .plain, let token else { return nil }
        self.forge = forge
        self.token = token
    }

    var isGitLab: Bool { forge.kind == .gitlab }

    /// Gitea answers with all comments at once.
    var pagesComments: Bool { forge.kind != .gitea }

    func readRepository() -> ForgeRequest { request("GET", "") }

    /// Only Gitea has this path.
    func readCommit(_ id: String) -> ForgeRequest {
        request("GET", "/git/commits/\(id)?stat=false&files=false&verification=false")
    }

    func post(_ status: CommitStatus) -> ForgeRequest {
        var fields: [String: String] = ["state": name(of: status.state), "description": status.text]
        fields[isGitLab ? "name" : "context"] = status.context
        fields["target_url"] = status.link
        return request("POST", "/statuses/\(status.commit)", fields)
    }

    /// - Parameter page: counts from 1.
    func listPulls(page: Int) -> ForgeRequest {
        let start = isGitLab ? "/merge_requests?state=opened" : "/pulls?state=open"
        let size = forge.kind == .gitea ? "limit" : "per_page"
        return request("GET", "\(start)&\(size)=\(Self.pullsPerPage)&page=\(page)")
    }

    func readPull(_ number: Int) -> ForgeRequest {
        request("GET", isGitLab ? "/merge_requests/\(number)" : "/pulls/\(number)")
    }

    func listComments(on number: Int, page: Int) -> ForgeRequest {
        let query = pagesComments ? "?per_page=\(Self.commentsPerPage)&page=\(page)" : ""
        return request("GET", commentsPath(number) + query)
    }

    func postComment(_ text: String, on number: Int) -> ForgeRequest {
        request("POST", commentsPath(number), ["body": text])
    }

    func editComment(_ id: Int64, on number: Int, to text: String) -> ForgeRequest {
        if isGitLab { return request("PUT", "\(commentsPath(number))/\(id)", ["body": text]) }
        return request("PATCH", "/issues/comments/\(id)", ["body": text])
    }

    /// Returns the request that a redirect asks for; nil for any other answer, and if the token would leave the API.
    func following(_ answer: ForgeAnswer, of request: ForgeRequest) -> ForgeRequest? {
        guard [301, 302, 307, 308].contains(answer.status), let location = answer.headers["location"],
            let whole = URL(string: location, relativeTo: URL(string: request.url))?.absoluteString,
            whole.hasPrefix(forge.api + "/"), !whole.contains("/..")
        else { return nil }
        var next = request
        next.url = whole
        return next
    }

    /// Returns a request to GitLab with the project's number in place of its path.
    func naming(project id: Int64, in request: ForgeRequest) -> ForgeRequest {
        var next = request
        next.url = "\(forge.api)/projects/\(id)" + request.url.dropFirst(readRepository().url.count)
        return next
    }

    private func commentsPath(_ number: Int) -> String {
        isGitLab ? "/merge_requests/\(number)/notes" : "/issues/\(number)/comments"
    }

    private func name(of state: CommitStatus.State) -> String {
        switch state {
        case .pending: return isGitLab ? "running" : "pending"
        case .success: return "success"
        case .failure: return isGitLab ? "failed" : "failure"
        case .cancelled: return isGitLab ? "canceled" : "error"
        }
    }

    /// - Parameter path: follows the repository's own path.
    private func request(_ method: String, _ path: String, _ fields: [String: String]? = nil) -> ForgeRequest {
        var headers: [String: String] = ["User-Agent": "megam"]
        var place = "/repos/\(forge.repository)"
        switch forge.kind {
        case .github:
            headers["Authorization"] = "Bearer \(token)"
            headers["Accept"] = "application/vnd.github+json"
        case .gitlab:
            headers["PRIVATE-TOKEN"] = token
            place = "/projects/" + forge.repository.split(separator: "/").joined(separator: "%2F")
        case .gitea, .plain: headers["Authorization"] = "token \(token)"
        }
        var body: String?
        if let fields, let data = try? JSONEncoder().encode(fields) {
            headers["Content-Type"] = "application/json"
            body = String(decoding: data, as: UTF8.self)
        }
        return ForgeRequest(method, forge.api + place + path, headers: headers, body: body)
    }
}
