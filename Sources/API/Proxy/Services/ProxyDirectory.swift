import EtcdAPI
import EtcdClient
import Foundation
import GRPC
import Logging
import NIOCore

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
        upstream.ask(.range, ByteBuffer(encoding: request), metadata) { outcome in
            do throws(GRPCStatus) {
                let found = try decode(Etcdserverpb_RangeResponse.self, outcome.get()).kvs
                respond(found.compactMap { try? JSONDecoder().decode(Record.self, from: $0.value) })
            } catch {
                call.finish(error)
            }
        }
    }

    /// Keeps this proxy registered until the task is cancelled. The task is a client of the proxy's own addresses.
    func register(through addresses: [SocketAddress], on loop: any EventLoop, logger: Logger) -> Task<Void, Never>? {
        guard let prefix else { return nil }
        let endpoints = addresses.map { EtcdEndpoint(host: $0.ipAddress ?? "localhost", port: $0.port ?? 0) }
        return Task {
            guard let client = try? EtcdClient(endpoints: endpoints, group: loop) else { return }
            while !Task.isCancelled {
                do { try await hold(prefix + own.address, client) } catch {
                    if !Task.isCancelled { logger.warning("cannot register the proxy: \(error)") }
                }
                try? await Task.sleep(for: .seconds(1))
            }
            await client.close()
        }
    }

    private func hold(_ key: String, _ client: EtcdClient) async throws {
        let keeper = try await client.keepLease(timeToLive: .seconds(ttlSeconds))
        defer { keeper.stop() }
        _ = try await client.put(key, [UInt8](JSONEncoder().encode(own)), lease: keeper.lease)
        _ = try? await keeper.waitUntilLost()
        // A new task, because a cancelled task can make no call.
        await Task { _ = try? await keeper.revoke(timeout: .seconds(1)) }.value
    }
}
