import Foundation
import LaunchModel
import SeededRandom
import Testing

@testable import Deployments

private let sha = String(repeating: "a", count: 40)

private func api(_ kind: GitSource.Forge.Kind) throws -> ForgeAPI {
    let forge = GitSource.Forge(kind, api: "https://forge.test/api", repository: "acme/shop")
    return try #require(ForgeAPI(forge, token: "T"))
}

/// Returns a request as `METHOD PATH`.
private func line(_ request: ForgeRequest) -> String {
    "\(request.method) \(request.url.dropFirst("https://forge.test/api".count))"
}

private func fields(_ request: ForgeRequest) throws -> [String: String] {
    try JSONDecoder().decode([String: String].self, from: Data((request.body ?? "").utf8))
}

private func hubPull(head: String) -> String {
    #"[{"number":7,"state":"open","head":{"sha":"\#(sha)",\#(head)},"base":{"repo":{"id":1}}}]"#
}

@Suite struct ForgeAPITests {
    private let failure = CommitStatus(commit: sha, state: .failure, context: "megam/shop", text: "no", link: "L")

    @Test func gitHubsRequests() throws {
        let hub = try api(.github)
        let status = hub.post(failure)
        let sent = try fields(status)
        #expect(line(status) == "POST /repos/acme/shop/statuses/\(sha)")
        #expect(sent == ["state": "failure", "context": "megam/shop", "description": "no", "target_url": "L"])
        #expect(status.headers["Authorization"] == "Bearer T")
        #expect(status.headers["User-Agent"] == "megam")
        #expect(line(hub.listPulls(page: 2)) == "GET /repos/acme/shop/pulls?state=open&per_page=30&page=2")
        #expect(line(hub.editComment(9, on: 7, to: "x")) == "PATCH /repos/acme/shop/issues/comments/9")
    }

    @Test func giteasRequests() throws {
        let tea = try api(.gitea)
        #expect(tea.readRepository().headers["Authorization"] == "token T")
        #expect(line(tea.listPulls(page: 1)) == "GET /repos/acme/shop/pulls?state=open&limit=30&page=1")
        #expect(line(tea.listComments(on: 7, page: 1)) == "GET /repos/acme/shop/issues/7/comments")
    }

    @Test func gitLabsRequests() throws {
        let lab = try api(.gitlab)
        let status = lab.post(failure)
        let sent = try fields(status)
        #expect(line(status) == "POST /projects/acme%2Fshop/statuses/\(sha)")
        #expect(sent == ["state": "failed", "name": "megam/shop", "description": "no", "target_url": "L"])
        #expect(status.headers["PRIVATE-TOKEN"] == "T")
        #expect(line(lab.editComment(9, on: 7, to: "x")) == "PUT /projects/acme%2Fshop/merge_requests/7/notes/9")
    }

    @Test func onlyABranchOfTheSameRepositoryIsNoFork() throws {
        let heads: [(String, Bool)] = [
            (#""label":"fix","ref":"fix","repo":{"id":1}"#, false),
            (#""label":"main","ref":"main","repo":{"id":2}"#, true),
            (#""label":"fix","ref":"fix","repo":null"#, true),
            (#""label":"","ref":"refs/pull/7/head","repo":{"id":1}"#, true),
        ]
        for (head, isFork) in heads {
            let found = try api(.gitea).pulls(in: ForgeAnswer(status: 200, body: hubPull(head: head)))
            #expect(found.map { $0.isFork } == [isFork])
            #expect(found.first?.head?.id == sha && found.first?.head?.ref == "refs/pull/7/head")
        }
    }

    @Test func aRedirectIsFollowedOnlyWithinTheAPI() throws {
        let hub = try api(.github)
        let request = hub.postComment("text", on: 7)
        let inner = hub.forge.api + "/repositories/5/issues/7/comments"
        func next(_ location: String) -> ForgeRequest? {
            hub.following(ForgeAnswer(status: 307, headers: ["location": location]), of: request)
        }
        #expect(next(inner)?.url == inner && next(inner)?.body == request.body)
        for outer in [
            "https://other.test/a", "//other.test/a", hub.forge.api + ".other.test/a", hub.forge.api + "/../a",
        ] {
            #expect(next(outer) == nil)
        }
    }

    @Test func aMergeRequestIsClosedOnlyIfGitLabSaysSo() throws {
        let body = """
            [{"iid":1,"state":"locked","sha":"\(sha)","source_project_id":3,"target_project_id":3},
             {"iid":2,"state":"merged","sha":"--upload-pack=x","source_project_id":null,"target_project_id":3}]
            """
        let found = try api(.gitlab).pulls(in: ForgeAnswer(status: 200, body: body))
        let head = GitCommit(id: sha, ref: "refs/merge-requests/1/head")
        let expected: [PullRequest] = [
            PullRequest(number: 1, head: head, isFork: false, isClosed: false),
            PullRequest(number: 2, head: nil, isFork: true, isClosed: true),
        ]
        #expect(found == expected)
    }

    @Test func aRateLimitIsNoRefusalOfTheToken() throws {
        let answers: [(ForgeAnswer, GitFault.Kind)] = [
            (ForgeAnswer(status: 401), .denied), (ForgeAnswer(status: 403), .denied),
            (ForgeAnswer(status: 404), .denied), (ForgeAnswer(status: 429), .busy),
            (ForgeAnswer(status: 403, headers: ["x-ratelimit-remaining": "0"]), .busy),
            (ForgeAnswer(status: 403, headers: ["retry-after": "60"]), .busy), (ForgeAnswer(status: 301), .other),
            (ForgeAnswer(status: 200, body: "<html>"), .other),
        ]
        let hub = try api(.github)
        for (answer, kind) in answers {
            var found: GitFault.Kind?
            do { try hub.requireRepository(in: answer) } catch let fault as GitFault { found = fault.kind }
            #expect(found == kind)
        }
    }

    @Test func aDamagedListingGivesAFaultOrOnlyCommitIDs() throws {
        var random = SplitMix64(seed: 7)
        let hub = try api(.github)
        let whole = Array(hubPull(head: #""repo":{"id":1}"#).utf8)
        var refused = 0
        for _ in 0..<2_000 {
            var bytes = whole
            let index = random.next(below: bytes.count)
            bytes[index] = UInt8(random.next(below: 256))
            do {
                let answer = ForgeAnswer(status: 200, body: String(decoding: bytes, as: UTF8.self))
                for pull in try hub.pulls(in: answer) { #expect(GitCommit.isID(pull.head?.id ?? sha)) }
            } catch is GitFault {
                refused += 1
            }
        }
        #expect(refused > 0 && refused < 2_000)
    }
}
