import Foundation
import LaunchModel
import LocalNode
import NIOCore
import NIOHTTP1
import TLS
import TOSCALifecycle
import WebClient

/// Reaches the hosts' records through the node's agent, for a store that demands TLS or a login.
struct AgentRelay: Sendable {
    private let base: String
    private let authorities: String?

    /// - Parameters:
    ///   - events: the URL in `MEGAM_EVENTS`, whose key also opens the route of the records.
    ///   - authorities: the file in `MEGAM_STORE_CACERT`, which verifies the agent in a secure cluster.
    init?(events: String?, authorities: String? = nil) {
        self.authorities = authorities
        guard let events, events.hasSuffix("/events") else { return nil }
        base = events.dropLast("events".count) + "lifecycle"
    }

    /// Writes the record, or renews its lease.
    func keep(_ record: HostRecord) async throws { _ = try await send(.PUT, "/\(record.id)", record.json) }

    func keep(_ progress: WorkflowProgress) async throws {
        _ = try await send(.PUT, "/progress/\(progress.host)", progress.json)
    }

    func delete(_ record: HostRecord) async throws { _ = try await send(.DELETE, "/\(record.id)") }

    /// Returns the records when they have changed after the revision, or after some seconds; at once for 0.
    func read(after revision: Int64) async throws -> RelayedRecords {
        try RelayedRecords(json: await send(.GET, "?after=\(revision)&wait=20s"))
    }

    /// Errors leave the URL out, because it holds the assembly's key.
    private func send(_ method: HTTPMethod, _ path: String, _ body: [UInt8] = []) async throws -> [UInt8] {
        guard let url = WebURL(base + path) else { throw AgentError("MEGAM_EVENTS is not a URL") }
        var status = 0
        var answer: [UInt8] = []
        let web = WebClient(connectTimeout: .seconds(5)) { [authorities] in try TLSClient(authorities: authorities) }
        try await web.stream(
            method, url, headers: [:], body: body, patience: .seconds(40), onConnection: {},
            receive: { piece in
                switch piece {
                case .head(let code, _): status = code
                case .body(let bytes): answer += Array(buffer: bytes)
                }
            })
        guard (200..<300).contains(status) else {
            let text = String(decoding: answer, as: UTF8.self).trimmingCharacters(in: .newlines)
            throw AgentError("the agent answers \(status): \(text)")
        }
        return answer
    }
}
