import EtcdAPI
import EtcdClient
import Foundation
import GRPC
import NIOCore

/// Performs one request for `/v2/members`, `/v2/machines` or `/v2/stats`.
struct ClusterCall {
    private struct MemberBody: Decodable {
        let peerURLs: [String]
    }

    private static let largestBodyBytes = 64 << 10

    let exchange: HTTPExchange
    let caller: Caller
    let statistics: Statistics
    let isOfComponent: Bool

    /// - Parameter names: the parts of the path after `/v2`.
    func perform(_ names: [String]) async throws -> Reply {
        if names.first == "members" { return try await performOnMembers(names.dropFirst()) }
        guard exchange.method == "GET" || exchange.method == "HEAD" else {
            return .wrongMethod(allowing: ["GET", "HEAD"])
        }
        switch names {
        case ["machines"]:
            return Reply(status: 200, text: try await members().flatMap(\.clientUrls).joined(separator: ", "))
        case ["stats", "self"]: return try await ownStatistics()
        case ["stats", "leader"]: return try await leaderStatistics()
        case ["stats", "store"]:
            // As with /metrics, the figures are for every identity and user except components.
            _ = try await status()
            return isOfComponent ? .unauthorized : Reply(statistics.json)
        default: return .notFound
        }
    }

    private func members() async throws -> [Etcdserverpb_Member] {
        let list: Etcdserverpb_MemberListResponse = try await caller.call(
            "Cluster/MemberList", Etcdserverpb_MemberListRequest())
        return list.members
    }

    private func status() async throws -> Etcdserverpb_StatusResponse {
        try await caller.call("Maintenance/Status", Etcdserverpb_StatusRequest())
    }

    // MARK: Members

    private func performOnMembers(_ names: ArraySlice<String>) async throws -> Reply {
        switch (exchange.method, names.joined(separator: "/")) {
        case ("GET", ""): return Reply(.object([("members", .list(try await members().map(\.json)))]))
        case ("GET", "leader"):
            let leader = try await status().leader
            let member = try await members().first { $0.id == leader }
            return member.map { Reply($0.json) } ?? Reply(status: 503, message: "During election")
        case ("GET", _): return Reply(status: 404, message: "Not found")
        case ("POST", ""):
            var request = Etcdserverpb_MemberAddRequest()
            request.peerUrls = try peerURLs()
            let answer: Etcdserverpb_MemberAddResponse = try await change("Add", request, urls: request.peerUrls)
            return Reply(status: 201, answer.member.json)
        case ("PUT", let name) where !name.isEmpty:
            var request = Etcdserverpb_MemberUpdateRequest()
            request.id = try id(name)
            request.peerUrls = try peerURLs()
            let _: Etcdserverpb_MemberUpdateResponse = try await change(
                "Update", request, of: request.id, urls: request.peerUrls)
            return Reply(status: 204)
        case ("DELETE", let name) where !name.isEmpty:
            var request = Etcdserverpb_MemberRemoveRequest()
            request.id = try id(name)
            let _: Etcdserverpb_MemberRemoveResponse = try await change("Remove", request, of: request.id)
            return Reply(status: 204)
        default: return .wrongMethod(allowing: ["GET", "POST", "DELETE", "PUT"])
        }
    }

    private func id(_ name: String) throws(Reply) -> UInt64 {
        guard let id = UInt64(name, radix: 16) else { throw Reply(status: 404, message: "No such member: \(name)") }
        return id
    }

    private func peerURLs() throws(Reply) -> [String] {
        guard exchange.mediaType == "application/json" else {
            throw Reply(status: 415, message: "Bad Content-Type \(exchange.mediaType), accept application/json")
        }
        guard exchange.body.readableBytes <= Self.largestBodyBytes,
            let body = try? JSONDecoder().decode(MemberBody.self, from: Data(exchange.body.readableBytesView))
        else { throw Reply(status: 400, message: #"the body must be {"peerURLs": ["URL", …]}"#) }
        return body.peerURLs
    }

    /// Changes the member list, and gives a refusal the status that v2 has for it.
    private func change<Answer: SwiftProtobuf.Message>(
        _ verb: String, _ request: some SwiftProtobuf.Message, of id: UInt64 = 0, urls: [String] = []
    ) async throws -> Answer {
        do {
            return try await caller.call("Cluster/Member" + verb, request)
        } catch let error as EtcdError where !error.isUnauthorized {
            if error.reason == .memberNotFound {
                throw Reply(status: 404, message: "No such member: \(id.hexadecimal)")
            }
            if error.code == .invalidArgument { throw Reply(status: 400, message: error.message) }
            guard error.code == .failedPrecondition else { throw error }
            let taken = try await members().filter { $0.id != id }.flatMap(\.peerUrls)
            if urls.contains(where: taken.contains) { throw Reply(status: 409, message: "membership: peerURL exists") }
            throw error
        }
    }

    // MARK: Statistics

    private func ownStatistics() async throws -> Reply {
        let status = try await status()
        let id = status.header.memberID
        let name = try await members().first { $0.id == id }?.name ?? ""
        return Reply(
            .object([
                ("name", .text(name)), ("id", .text(id.hexadecimal)),
                ("state", .text(status.leader == id ? "StateLeader" : "StateFollower")),
                ("startTime", .time(milliseconds: statistics.startMilliseconds)),
                ("leaderInfo", .object([("leader", .text(status.leader == 0 ? "" : status.leader.hexadecimal))])),
            ]))
    }

    private func leaderStatistics() async throws -> Reply {
        let status = try await status()
        guard status.leader == status.header.memberID else { return Reply(status: 403, message: "not current leader") }
        let followers = try await members().filter { $0.id != status.leader }
        return Reply(
            .object([
                ("leader", .text(status.leader.hexadecimal)),
                ("followers", .object(followers.map { ($0.id.hexadecimal, .object([])) })),
            ]))
    }
}

extension Reply {
    static let unauthorized = Reply(status: 401, message: "Insufficient credentials")
}

extension UInt64 {
    fileprivate var hexadecimal: String { String(self, radix: 16) }
}

extension Etcdserverpb_Member {
    fileprivate var json: JSON {
        .object([
            ("id", .text(id.hexadecimal)), ("name", .text(name)), ("peerURLs", .list(peerUrls.map(JSON.text))),
            ("clientURLs", .list(clientUrls.map(JSON.text))),
        ])
    }
}
