import Certificates
import EtcdClient
import Foundation
import GRPC
import NIOCore
import NIOPosix
import TLS
import Testing

@testable import Trust

/// Answers each call with the identity of its caller.
private final class Mirror: RPCLoopService {
    func handle(_ batch: [RPCEvent]) {
        for case .message(let call, _) in batch {
            call.respond { $0.writeString(call.clientIdentity?.holder?.description ?? "nobody") }
        }
    }

    func handleHTTP(_ request: HTTPExchange) { request.respond(status: 404) }
}

/// The machines of one cluster, and their servers. No certificate names the address that is dialled.
private final class Site {
    let folder = NSTemporaryDirectory() + "connections-\(UUID().uuidString)"
    var authority: Authority
    private var servers: [RPCServer] = []

    init() throws { authority = try Authority(at: Date()) }

    func machine(_ name: String, _ role: Machine.Role) throws -> MachineTrust {
        let directory = TrustDirectory(dataDirectory: "\(folder)/\(name)")
        let key = try directory.key().publicKey
        let machine = Machine(role: role, name: name, id: key.id)
        let certificate = try authority.issue(
            for: key, identity: .machine(machine), hosts: CertifiedHost.list(["elsewhere.test"]), lifetime: 86_400,
            at: Date())
        let membership = MachineTrust.Membership(
            machine: machine, certificate: certificate, trusted: [authority.certificate], labels: [:], version: 1,
            stage: .secure)
        return try MachineTrust(directory, membership)
    }

    func serve(_ settings: TLSServerSettings) async throws -> Int {
        let methods = [RPCMethod(path: "/test.Mirror/Ask")]
        let server = try await RPCServer(group: MultiThreadedEventLoopGroup.singleton, methods: methods) { _ in Mirror()
        }
        servers.append(server)
        let security = RPCSecurity.tls(try TLSServer(settings, logger: nil))
        return try #require(try await server.listen(host: "127.0.0.1", port: 0, security: security).port)
    }

    /// Makes an intermediate authority whose root nobody here trusts.
    func adoptIntermediateAuthority() throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let make = "openssl req -x509 -newkey rsa:2048 -nodes -days 9 -addext keyUsage=critical,keyCertSign"
        let shell = Process()
        shell.executableURL = URL(fileURLWithPath: "/bin/sh")
        shell.arguments = [
            "-ec",
            "cd \(folder); exec 2>errors; \(make) -subj /CN=root -keyout root.key -out root.crt; "
                + "\(make) -subj /CN=own -keyout own.key -out own.crt -CA root.crt -CAkey root.key",
        ]
        try shell.run()
        shell.waitUntilExit()
        func text(_ file: String) throws -> String { try String(contentsOfFile: "\(folder)/\(file)", encoding: .utf8) }
        authority = try Authority(
            certificate: Certificate(pem: text("own.crt")), key: PrivateKey(pem: text("own.key")), at: Date())
    }

    static func run(_ body: (Site) async throws -> Void) async throws {
        let site = try Site()
        defer { try? FileManager.default.removeItem(atPath: site.folder) }
        var failure: (any Error)?
        do { try await body(site) } catch { failure = error }
        for server in site.servers { await server.shutdown(deadline: .zero) }
        if let failure { throw failure }
    }
}

private func connect(to port: Int, _ settings: TLSClientSettings) async throws -> RPCClient {
    var options = RPCClientOptions()
    options.tls = try TLSClient(settings)
    return try await RPCClient.connect(
        group: MultiThreadedEventLoopGroup.singleton, host: "127.0.0.1", port: port, timeout: .minutes(5),
        options: options)
}

/// Returns the caller that the server sees, or the reason for which the handshake has failed.
private func ask(_ port: Int, _ settings: TLSClientSettings) async throws -> String {
    do {
        let client = try await connect(to: port, settings)
        let answer = try await client.unary(path: "/test.Mirror/Ask", message: [UInt8]())
        await client.close()
        return String(decoding: answer, as: UTF8.self)
    } catch let error as RPCError {
        // A server that refuses a client may reset the connection before the client has read the alert.
        return (error.tlsFailure?.reason ?? .refusedByPeer).rawValue
    }
}

private func awaitEnd(of client: RPCClient) async throws {
    let ended = client.closed.eventLoop.makePromise(of: Bool.self)
    let timer = client.closed.eventLoop.scheduleTask(in: .minutes(5)) { ended.succeed(false) }
    client.closed.whenComplete { _ in ended.succeed(true) }
    #expect(try await ended.futureResult.get(), "the connection is still open")
    timer.cancel()
}

extension MachineTrust {
    fileprivate func revoke(_ other: MachineTrust) throws {
        try add([Revocation(id: other.machine.id, name: other.machine.name, role: other.machine.role, time: Date())])
    }
}

@Suite struct ConnectionTests {
    @Test(arguments: [false, true])
    func eachSideAcceptsOnlyTheIdentitiesThatItExpects(hasIntermediateAuthority: Bool) async throws {
        try await Site.run { site in
            if hasIntermediateAuthority { try site.adoptIntermediateAuthority() }
            let (voter, worker) = (try site.machine("v1", .voter), try site.machine("w1", .worker))
            let (ofVoter, ofWorker) = (
                try await site.serve(voter.clientPortSettings), try await site.serve(worker.clientPortSettings)
            )
            let expectations: [(IdentityRule.Holders, accepted: Int?)] = [
                (.voters, ofVoter), (.store, ofVoter), (.node("w1"), ofWorker), (.node("w2"), nil),
                (.voter("v1"), ofVoter),
                (.voter("w1"), nil), (.program(.analytics), nil),
            ]
            let other = try site.machine("w2", .worker)
            for (holders, accepted) in expectations {
                for port in [ofVoter, ofWorker] {
                    let outcome = try await ask(port, other.clientSettings(expecting: holders))
                    #expect(outcome == (port == accepted ? "worker w2" : "wrong-name"), "\(holders)")
                }
            }
            #expect(try await ask(ofWorker, worker.clientTLS.settings(expecting: .store)) == "worker w1")

            var anonymous = other.clientSettings(expecting: .voters)
            anonymous.keyPair = nil
            #expect(try await ask(ofVoter, anonymous) == "nobody")
            let ofPeers = try await site.serve(voter.serverSettings(admitting: .voters))
            #expect(try await ask(ofPeers, anonymous) == "refused-by-peer")
            #expect(try await ask(ofPeers, other.clientSettings(expecting: .voters)) == "refused-by-peer")
            #expect(try await ask(ofPeers, site.machine("v2", .voter).clientSettings(expecting: .voters)) == "voter v2")
        }
    }

    @Test(arguments: ["127.0.0.1", "127.9.9.9", "::1", "::ffff:127.0.0.1", "10.127.0.1", "::ffff:10.0.0.1", "fd00::1"])
    func onlyLoopbackCountsAsThisMachine(_ address: String) throws {
        let isLoopback = !address.contains("10.") && !address.hasPrefix("fd")
        #expect(try SocketAddress(ipAddress: address, port: 1).isOfThisMachine == isLoopback)
    }

    @Test func aClientWithoutAnIdentityChecksTheHostName() async throws {
        try await Site.run { site in
            let voter = try site.machine("v1", .voter)
            let settings = try EtcdTLS(authoritiesFile: voter.directory.authoritiesFile).settings(expecting: .store)
            #expect(try await ask(site.serve(voter.clientPortSettings), settings) == "wrong-name")
        }
    }

    @Test func aRevocationEndsOpenConnectionsOnEitherSide() async throws {
        try await Site.run { site in
            let (server, revoked) = (try site.machine("v1", .voter), try site.machine("w1", .worker))
            let (revoking, bystander) = (try site.machine("w2", .worker), try site.machine("w3", .worker))
            let port = try await site.serve(server.clientPortSettings)
            var clients: [RPCClient] = []
            for machine in [revoked, revoking, bystander] {
                clients.append(try await connect(to: port, machine.clientSettings(expecting: .voters)))
            }
            try server.revoke(revoked)
            try revoking.revoke(server)
            for client in clients[..<2] { try await awaitEnd(of: client) }
            #expect(await clients[2].isConnected)
            #expect(try await ask(port, revoked.clientSettings(expecting: .voters)) == "refused-by-peer")
            #expect(try await ask(port, revoking.clientSettings(expecting: .voters)) == "revoked")
        }
    }

    @Test func aConnectionEndsWhenItsAuthorityIsDropped() async throws {
        try await Site.run { site in
            let (server, old) = (try site.machine("v1", .voter), try site.machine("w1", .worker))
            let former = site.authority.certificate
            site.authority = try Authority(at: Date())
            let new = try site.machine("w2", .worker)
            for machine in [server, new] { try machine.change { $0.trusted = [former, site.authority.certificate] } }
            let port = try await site.serve(server.clientPortSettings)
            let leaving = try await connect(to: port, old.clientSettings(expecting: .voters))
            let staying = try await connect(to: port, new.clientSettings(expecting: .voters))
            try server.change { $0.trusted = [site.authority.certificate] }
            try await awaitEnd(of: leaving)
            #expect(await staying.isConnected)
        }
    }
}
