import Foundation
import TLS
import Testing

@testable import Transport

@Suite struct SecurePeerTests {
    @Test func onePortServesPlainAndSecureMembersWhileAClusterGoesOverToTLS() async throws {
        let folder = NSTemporaryDirectory() + "peer-tls-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let keyPair = try SelfSignedCertificate.keyPair(in: folder, hosts: ["127.0.0.1"], years: 1)
        var dialling = TLSClientSettings()
        dialling.authoritiesFile = keyPair.certificateFile
        var options = TestMember.patient()
        options.tlsServer = try TLSServer(TLSServerSettings(keyPair: keyPair), logger: nil)
        options.tlsClient = try TLSClient(dialling)
        options.acceptsPlainToo = true
        let (both, secure) = (try await TestMember(1, options: options), try await TestMember(2, options: options))
        let plain = try await TestMember(3, options: TestMember.patient())
        try await withMembers(both, secure, plain) {
            secure.transport.setPeers([both.id: [both.address]])
            plain.transport.setPeers([both.id: [.network(host: "127.0.0.1", port: both.port)]])
            try await eventually("both to connect") {
                [secure, plain].allSatisfy { $0.transport.statistics()[both.id]?.isConnected == true }
            }
        }
    }

    @Test func stalledHandshakesDoNotLockAMemberOut() async throws {
        let folder = NSTemporaryDirectory() + "peer-tls-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: folder) }
        var listening = TLSServerSettings(
            keyPair: try SelfSignedCertificate.keyPair(in: folder, hosts: ["127.0.0.1"], years: 1))
        listening.handshakeTimeout = .minutes(10)
        var dialling = TLSClientSettings()
        dialling.authoritiesFile = listening.keyPair.certificateFile
        var options = TestMember.patient()
        options.tlsServer = try TLSServer(listening, logger: nil)
        options.tlsClient = try TLSClient(dialling)
        // The listener is one of them.
        options.maxConnections = 4
        let (a, b) = (try await TestMember(1, options: options), try await TestMember(2, options: options))
        try await withMembers(a, b) {
            var strangers: [RawPeer] = []
            func stall(count: Int, leaving open: Int) async throws {
                for _ in 0..<count { strangers.append(try await RawPeer(.network(host: "127.0.0.1", port: b.port))) }
                try await eventually("the oldest to be closed") { strangers.count(where: \.isOpen) == open }
            }
            try await stall(count: 6, leaving: 3)
            a.transport.setPeers([b.id: [b.address]])
            try await eventually("the member to connect") { a.transport.statistics()[b.id]?.isConnected == true }
            try await stall(count: 6, leaving: 2)
            #expect(a.transport.statistics()[b.id]?.isConnected == true)
        }
    }
}
