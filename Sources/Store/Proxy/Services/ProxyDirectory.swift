import EtcdAPI
import Foundation
import GRPC
import Logging
import NIOCore
import Waiting

/// Lists proxies in place of the members, as etcd's grpc-proxy does, so that a client that follows the member list
/// does not leave the proxy and its namespace.
struct ProxyDirectory: Sendable {
    /// The value of a registration, in the form that etcd's proxies read and write.
    private struct Record: Codable {
        var operation: Int?
        var address: String
        /// A JSON object with the host's `name`.
        var metadata: String?

        enum CodingKeys: String, CodingKey {
            case operation = "Op"
            case address = "Addr"
            case metadata = "Metadata"
        }

        var member: Etcdserverpb_Member {
            var member = Etcdserverpb_Member()
            let fields = try? JSONDecoder().decode([String: String].self, from: Data((metadata ?? "").utf8))
            member.name = fields?["name"] ?? ""
            member.clientUrls = [address]
            return member
        }
    }

    private let own: Record
    private let prefix: String?
    private let ttlSeconds: Int

    /// - Parameter prefix: where the proxies register; nil to list this proxy alone.
    init(address: String, prefix: String?, ttlSeconds: Int) {
        var host = [CChar](repeating: 0, count: 256)
        gethostname(&host, 255)
        let name = String(decoding: host.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
        let metadata = (try? JSONEncoder().encode(["name": name])).map { String(decoding: $0, as: UTF8.self) }
        own = Record(operation: 0, address: address, metadata: metadata)
        self.prefix = prefix.map { $0 + "/" }
        self.ttlSeconds = ttlSeconds
    }

    /// Answers a `MemberList` call.
    func list(for call: RPCCall, _ metadata: CallMetadata, _ upstream: Upstream) {
        func respond(_ records: [Record]) {
            var list = Etcdserverpb_MemberListResponse()
            list.header = upstream.monitor.link?.header ?? Etcdserverpb_ResponseHeader()
            // An empty list would leave a client without any endpoint.
            list.members = (records.isEmpty ? [own] : records).map(\.member)
            call.respond(list)
        }
        guard let prefix else { return respond([]) }
        var request = Etcdserverpb_RangeRequest()
        request.key = Data(prefix.utf8)
        request.rangeEnd = Namespace.end(ofPrefix: request.key)
        let isWanted = { call.isOpen }
        upstream.ask(.range, ByteBuffer(encoding: request), metadata, while: isWanted) { outcome in
            do throws(GRPCStatus) {
                let found = try decode(Etcdserverpb_RangeResponse.self, outcome.get()).kvs
                respond(found.compactMap { try? JSONDecoder().decode(Record.self, from: $0.value) })
            } catch {
                // A user needs no right to the registrations to stay on this proxy.
                if error.code == .permissionDenied { respond([]) } else { call.finish(error) }
            }
        }
    }

    /// Makes a call of the proxy's own.
    typealias OwnCall = @Sendable (ProxyMethod, ByteBuffer) async throws -> ByteBuffer

    /// Keeps this proxy registered until the task is cancelled.
    func register(logger: Logger, by call: @escaping OwnCall) -> Task<Void, Never>? {
        guard let prefix else { return nil }
        return Task {
            let loop = ControlLoop(
                to: "register the proxy", logger: logger, retries: .seconds(1) ... .seconds(2), quietFailures: 0)
            await loop.run {
                try await hold(prefix + own.address, call)
                return .after(.seconds(1))
            }
        }
    }

    private func hold(_ key: String, _ call: OwnCall) async throws {
        let grant = Etcdserverpb_LeaseGrantRequest.with { $0.ttl = Int64(ttlSeconds) }
        let lease = try await call(.leaseGrant, ByteBuffer(encoding: grant)).integerField(2)
        // The requests that renew and revoke a lease have the same single field.
        let naming = ByteBuffer(encoding: Etcdserverpb_LeaseKeepAliveRequest.with { $0.id = lease })
        var put = Etcdserverpb_PutRequest()
        put.key = Data(key.utf8)
        put.value = try JSONEncoder().encode(own)
        put.lease = lease
        do {
            _ = try await call(.put, ByteBuffer(encoding: put))
            while true {
                try await Task.sleep(for: .seconds(ttlSeconds) / 3)
                // After a failed renewal the next one shows whether the lease has lasted.
                if let answer = try? await call(.renewal, naming), answer.integerField(3) <= 0 { return }
            }
        } catch {
            _ = try? await call(.leaseRevoke, naming)
            if !Task.isCancelled { throw error }
        }
    }
}
