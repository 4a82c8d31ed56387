import Foundation
import LaunchModel
import Synchronization

@testable import REST

struct Order: Codable {
    var name: String
    var count: UInt8?
    var role: Role?
    var time: Timestamp?
    var labels: [String: Double]?
    var parts: [Order]?
}

/// A small API that notes the steps of its calls. A bearer token is the name of a role.
final class Shop: Authenticator, Auditor {
    let steps = Mutex<[String]>([])
    let refreshed: @Sendable (Caller) throws -> Caller?

    init(refreshed: @escaping @Sendable (Caller) throws -> Caller? = { $0 }) { self.refreshed = refreshed }

    func add(step: String) { steps.withLock { $0.append(step) } }

    func authenticate(_ head: CallHead, body: @Sendable () async throws -> [UInt8]) async throws -> Caller {
        guard let role = head.bearerToken.flatMap(Role.init) else { throw Problem.unauthorized("log in") }
        if head.headers["signed"] != nil { _ = try await body() }
        return Caller(email: "ada", isAdmin: false, roles: ["acme": role], credential: .bearer)
    }

    func refresh(_ caller: Caller) throws -> Caller? { try refreshed(caller) }

    func begin(_ call: AuditedCall) throws -> Int64 {
        if call.subject == "unrecorded" { throw Problem.unavailable(.database, "away") }
        add(step: "begin")
        return 1
    }

    func amend(_ call: AuditedCall, entry: Int64) { add(step: "amend:\(call.detail ?? "")") }

    func finish(_ call: AuditedCall, entry: Int64?) { add(step: "finish:\(call.status)") }

    func table() throws -> RouteTable {
        let name = Parameter.path("name", "")
        let routes: [Route] = [
            .json(.get, "/{rest*}", "", parameters: [Parameter.path("rest", "")]) { _ in "rest" }.hidden(),
            .json(.get, "/orders", "", parameters: Paging.parameters) { try $0.page([10, 9, 2]) { $0 } },
            .json(.get, "/orders/{name}", "", parameters: [name]) { call in
                call.setVersion("7.1")
                return try Encoded(Order(name: call[name]))
            },
            .json(.put, "/orders/{name}", "", access: .role(.operator), parameters: [name], body: Order.self) {
                try $0.requireVersion("7.1")
                self.add(step: "handle")
                return $1
            }.conditional(),
            .json(.get, "/orders/broken", "") { _ -> Int in throw RecordError("secret") },
            .json(.post, "/close", "") { _ in NoContent() },
            .json(.delete, "/close", "", access: .admin) { _ in NoContent() },
            .events("/events", "", of: String.self) { _ in EventFeed { _ in try await Task.sleep(for: .seconds(60)) } },
        ]
        var table = try RouteTable(routes, authenticator: self, auditor: self)
        table.streamCheckInterval = .milliseconds(1)
        return table
    }

    /// Sends `METHOD TARGET [BODY]`, as an owner unless the headers say otherwise.
    func ask(_ line: String, _ headers: [String: String] = [:]) async throws -> Reply {
        let words = line.split(separator: " ", maxSplits: 2).map(String.init) + [""]
        let head = CallHead(method: words[0], target: words[1], headers: Self.headers.merging(headers) { $1 })
        let read: RouteTable.ReadBody = { _ in
            self.add(step: "read")
            return Array(words[2].utf8)
        }
        return try await table().answer(head, readBody: read) { self.add(step: "\($0)") }.reply
    }

    static let headers = ["authorization": "Bearer owner", "content-type": "Application/JSON; charset=utf-8"]
}

extension Reply {
    var text: String { if case .bytes(let bytes) = body { String(decoding: bytes, as: UTF8.self) } else { "" } }
}
