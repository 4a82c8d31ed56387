import EtcdClient
import Foundation
import GRPC
import NIOCore
import Synchronization
import TLS

/// Serves `/v2/` for one member or proxy. Each request is a task, which ends when its client goes away.
package final class V2Service: Sendable {
    /// Sends a plain HTTP request to a proxy's voter, and returns the status, `X-Etcd-Index` and the body.
    package typealias Forward =
        @Sendable (_ method: String, _ target: String, _ body: [UInt8]) async throws -> (Int, Int64, [UInt8])

    package enum Role: Sendable {
        case member
        /// The voter is nil while the proxy has none.
        case proxy(voter: Forward?)
    }

    /// A proxy trusts its voter's word on expiry for this long.
    private static let expiryCheckInterval = Duration.seconds(60)

    let tree: Tree
    /// The router's number for each gRPC path.
    let methods: [String: Int]
    let maxMessageBytes: Int
    let logins = Logins()
    let statistics = Statistics()
    private let prefix: String
    private let turns = Turns()
    private let nextExpiryCheck = Mutex(ContinuousClock.now)

    /// - Parameter methods: the gRPC paths, in the order that the routers number them.
    package init(prefix: String, methods: [String], maxMessageBytes: Int) {
        self.prefix = prefix
        tree = Tree(prefix: prefix)
        self.methods = Dictionary(uniqueKeysWithValues: zip(methods, 0...))
        self.maxMessageBytes = maxMessageBytes
    }

    /// Answers a request that ``V2API/owns(_:)``. Call it on the exchange's event loop, with that loop's router.
    package func handle(_ exchange: HTTPExchange, by router: any RPCLoopService, as role: Role) {
        let port = ClientPort(exchange, router: router)
        let task = Task { port.finish(await reply(to: exchange, on: port, as: role)) }
        exchange.whenClosed {
            port.close()
            task.cancel()
        }
    }

    private func reply(to exchange: HTTPExchange, on port: ClientPort, as role: Role) async -> Reply {
        do {
            let target = try Target(exchange.uri)
            switch (target.names.first?.text, role) {
            case ("keys", _): return await replyOnKeys(target, exchange, on: port, as: role)
            case ("members", _), ("machines", _), ("stats", _):
                let (caller, assembly) = try await caller(of: exchange, on: port)
                let call = ClusterCall(
                    exchange: exchange, caller: caller, statistics: statistics, isOfComponent: assembly != nil)
                return try await call.perform(target.names.map(\.text))
            case (_, .member) where exchange.uri == V2API.expiryPath: return Reply(status: 200, text: prefix)
            default: return .notFound
            }
        } catch let reply as Reply {
            return reply
        } catch {
            let failure = KeyError(error)
            return failure == .unauthorized ? .unauthorized : Reply(status: 500, message: failure.cause)
        }
    }

    /// Returns the caller, and its assembly if it is a component.
    private func caller(of exchange: HTTPExchange, on port: ClientPort) async throws -> (Caller, assembly: String?) {
        guard let credentials = Credentials(header: exchange.header("authorization")) else {
            throw KeyError.unauthorized
        }
        let assembly = credentials.assembly(certified: exchange.clientIdentity?.holder)
        return (try await Caller(credentials, on: port, of: self), assembly)
    }

    private func replyOnKeys(_ target: Target, _ exchange: HTTPExchange, on port: ClientPort, as role: Role) async
        -> Reply
    {
        guard let method = KeyRequest.Method(rawValue: exchange.method) else {
            return .wrongMethod(allowing: KeyRequest.Method.allCases.map(\.rawValue))
        }
        do {
            let hasForm = [.put, .post].contains(method) && exchange.mediaType == "application/x-www-form-urlencoded"
            let form = try Form(hasForm ? Array(buffer: exchange.body) : [], target.query)
            let request = try KeyRequest(method, names: target.names.dropFirst(), form)
            let (caller, assembly) = try await caller(of: exchange, on: port)
            guard let tree = (request.assembly ?? assembly).map(Tree.init(assembly:)) ?? self.tree else {
                throw KeyError(.invalidField, "invalid value for \"assembly\"")
            }
            return try await perform(KeyCall(request: request, tree: tree, caller: caller, turns: turns), as: role)
        } catch {
            return KeyError(error).reply
        }
    }

    private func perform(_ call: KeyCall, as role: Role) async throws -> Reply {
        if call.request.waits {
            statistics.addWatchers(1)
            defer { statistics.addWatchers(-1) }
            try await call.wait()
            return Reply(status: 200)
        }
        let action = call.request.action
        if action != .get, call.request.ttlSeconds != nil, case .proxy(let voter) = role {
            try await checkExpiry(at: voter)
        }
        do {
            let reply = action == .get ? try await call.read() : try await call.change()
            statistics.countSuccess(action)
            return reply
        } catch {
            statistics.countFailure(action)
            throw error
        }
    }

    /// Only voters remove nodes. A proxy must not accept a TTL that would never end.
    private func checkExpiry(at voter: Forward?) async throws {
        guard nextExpiryCheck.withLock({ $0 <= .now }) else { return }
        guard let voter else { throw KeyError(.storeFailed, "no voter of gulpd answers this proxy") }
        let (status, _, body) = try await voter("GET", V2API.expiryPath, [])
        guard status == 200, body.elementsEqual(prefix.utf8) else {
            throw KeyError(.storeFailed, "a TTL needs voters that run with --enable-v2 and the prefix \(prefix)")
        }
        nextExpiryCheck.withLock { $0 = .now + Self.expiryCheckInterval }
    }
}

extension HTTPExchange {
    /// The body's type, in lower case and without parameters.
    var mediaType: String {
        (header("content-type") ?? "").prefix { $0 != ";" }.trimmingCharacters(in: .whitespaces).lowercased()
    }
}

/// The milliseconds since 1970, for the times that are stored and shown.
func wallMilliseconds() -> Int64 { Int64(Date().timeIntervalSince1970 * 1000) }
