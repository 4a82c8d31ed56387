import Isolation
import LaunchModel
import LocalNode
import NIOCore
import NIOHTTP1
import Waiting
import WebClient

extension NodeGit {
    /// Sends a request to a forge's API, under the organisation's isolation rules. It follows no redirect.
    func send(_ request: ForgeRequest, for organisation: String) async throws -> ForgeAnswer {
        let texts: [String] = [request.method] + Array(request.headers.keys) + Array(request.headers.values)
        guard let url = WebURL(request.url), texts.allSatisfy({ text in text.utf8.allSatisfy { $0 >= 0x20 } }) else {
            throw GitFault(
                .unreachable, "the forge's URL or the token is malformed; correct it by megam git set",
                cause: GitFault.Cause(.malformedRequest))
        }
        var client = WebClient(connectTimeout: .seconds(10))
        client.isClosed = { [context] in context.configuration.isClosed($0) }
        client.packetMark = try await context.isolatedCaller(for: organisation)?.packetMark
        let noConnection = GitFault.Cause(.noConnection, of: url.host)
        let answer: ForgeAnswer?
        do {
            answer = try await within(Duration.seconds(GitLimits.lookSeconds)) { [client] in
                try await Self.exchange(request, with: url, by: client)
            }
        } catch WebClient.Failure.unreachable(let reason), WebClient.Failure.unacceptable(let reason) {
            throw GitFault(.unreachable, line: "the forge's API cannot be reached: \(reason)", cause: noConnection)
        } catch {
            try Task.checkCancellation()
            throw GitFault(.unreachable, line: "the forge's API cannot be reached: \(error)", cause: noConnection)
        }
        guard let answer else {
            throw GitFault(
                .unreachable, "the forge's API has not answered within \(GitLimits.lookSeconds) s",
                cause: GitFault.Cause(.timedOut, of: url.host))
        }
        return answer
    }

    private static func exchange(_ request: ForgeRequest, with url: WebURL, by client: WebClient) async throws
        -> ForgeAnswer
    {
        var headers = HTTPHeaders()
        for (name, value) in request.headers { headers.add(name: name, value: value) }
        var answer = WebClient.Answer.empty
        try await client.stream(
            HTTPMethod(rawValue: request.method), url, headers: headers, body: Array((request.body ?? "").utf8),
            patience: TimeAmount.seconds(Int64(2 * GitLimits.lookSeconds)), onConnection: {},
            receive: { try answer.append($0, limitMebibytes: 4) })
        let body = String(decoding: answer.body, as: UTF8.self)
        return ForgeAnswer(status: answer.status, headers: answer.headersByName, body: body)
    }
}
