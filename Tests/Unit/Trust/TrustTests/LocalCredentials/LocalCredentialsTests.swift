import Certificates
import EtcdClient
import Foundation
import LocalCredentials
import Logging
import Testing
import Trust

/// A voter's data directory, and the writer of its credentials.
private final class Voter {
    let data = FileManager.default.temporaryDirectory.path + "/gulp-credentials-\(UUID())"
    let trust: MachineTrust
    let writer: CredentialsWriter

    init(stage: Stage = .secure) throws {
        trust = try MachineTrust.found(
            in: TrustDirectory(dataDirectory: data), name: "vm1", hosts: ["10.0.0.1", "127.0.0.1"],
            keyring: Keyring(authority: Authority(at: Date())), founding: nil, stage: stage)
        let own = try ["http://10.0.0.1:2379", "http://0.0.0.0:12379"].map { try EtcdEndpoint($0) }
        writer = CredentialsWriter(trust, dataDirectory: data, ownEndpoints: own, logger: Logger(label: "test"))
    }

    deinit { try? FileManager.default.removeItem(atPath: data) }

    var directory: CredentialsDirectory { CredentialsDirectory(dataDirectory: data) }

    func certificate(of program: Identity.Program) throws -> Certificate {
        try Certificate(pem: String(contentsOfFile: directory.file(of: program), encoding: .utf8))
    }

    func choose(
        _ program: Identity.Program = .admin, _ endpoints: [String]? = nil, flags: [EtcdAccess.Flag: String] = [:]
    ) async throws -> StoreChoice {
        try await StoreSearch(
            for: program, endpoints: endpoints?.map { try EtcdEndpoint($0) }, access: EtcdAccess(flags: flags),
            environment: ["GULP_CREDENTIALS": directory.path]
        ).choose()
    }

    func edit(_ change: (inout LocalCluster) -> Void) throws {
        let file = URL(fileURLWithPath: directory.clusterFile)
        var cluster = try TrustJSON.value(LocalCluster.self, from: Array(Data(contentsOf: file)))
        change(&cluster)
        try Data(TrustJSON.bytes(of: cluster)).write(to: file)
    }
}

struct LocalCredentialsTests {
    @Test(arguments: Identity.Program.allCases)
    func aProgramWithoutSettingsGetsItsOwnIdentity(program: Identity.Program) async throws {
        let voter = try Voter()
        try await voter.writer.refresh()
        let choice = try await voter.choose(program)
        let file = voter.directory.file(of: program)
        #expect(choice.endpoints.map(\.url) == ["https://127.0.0.1:12379"])
        #expect(choice.access.tls?.certificateFile == file)
        #expect(try voter.certificate(of: program).identity == .program(program, on: voter.trust.machine))
        #expect(try voter.certificate(of: program).hosts.isEmpty == (program != .analytics))
        #expect(try FileManager.default.attributesOfItem(atPath: file)[.posixPermissions] as? Int == 0o600)
    }

    @Test func aCertificateGetsANewKeyWhenItIsDueOrMissing() async throws {
        let voter = try Voter()
        let start = Date()
        try await voter.writer.refresh(at: start)
        let first = try voter.certificate(of: .engine)
        try await voter.writer.refresh(at: start + 3600)
        #expect(try voter.certificate(of: .engine) == first)
        try await voter.writer.refresh(at: start + 2 * 86_400)
        let second = try voter.certificate(of: .engine)
        #expect(second.publicKey != first.publicKey && second.validity.upperBound > first.validity.upperBound)
        try FileManager.default.removeItem(atPath: voter.directory.file(of: .engine))
        try await voter.writer.refresh(at: start + 2 * 86_400)
        #expect(try voter.certificate(of: .engine) != second)
    }

    @Test func certificatesFollowARotationOfTheAuthority() async throws {
        let voter = try Voter()
        try await voter.writer.refresh()
        var keyring = try #require(voter.trust.keyring)
        let next = try Authority(at: Date())
        try keyring.announce(next)
        keyring.switchAuthority()
        try voter.trust.adopt(SealedKeyring(keyring, for: []))
        try await voter.writer.refresh()
        #expect(try voter.certificate(of: .gateway).isSigned(by: next.key.publicKey))
        #expect(try String(contentsOfFile: voter.directory.authoritiesFile, encoding: .utf8) == keyring.trusted.pem)
    }

    @Test func onlyEndpointsOfThisClusterGetTheCredentials() async throws {
        let voter = try Voter()
        try await voter.writer.refresh()
        try voter.edit { $0.members = ["http://10.0.0.2:2379"] }
        let own = try await voter.choose(.engine, ["http://10.0.0.9:2379", "http://10.0.0.2:2379"])
        #expect(own.endpoints.map(\.url) == ["https://10.0.0.9:2379", "https://10.0.0.2:2379"] && own.isLocal)
        #expect(try await voter.choose(.engine, ["localhost:12379"]).isLocal)
        for other in ["10.0.0.3:2379", "10.0.0.2:2479", "127.0.0.1:2379"] {
            let choice = try await voter.choose(.engine, [other])
            #expect(choice.access == EtcdAccess() && choice.endpoints.map(\.description) == [other])
            #expect(choice.stage == nil && choice.ownTLS == nil)
        }
    }

    @Test func flagsWinAndALoginGetsOnlyTheAuthority() async throws {
        let voter = try Voter()
        try await voter.writer.refresh()
        #expect(try await !voter.choose(flags: [.cacert: voter.directory.authoritiesFile]).isLocal)
        #expect(try await voter.choose(flags: [.skipsVerification: "true"]).access.tls == nil)
        let tls = try #require(await voter.choose(flags: [.user: "ann:secret"]).access.tls)
        #expect(tls.authoritiesFile == voter.directory.authoritiesFile && tls.certificateFile == nil)
    }

    @Test func aMigrationDialsTLSFromTheSecondStage() async throws {
        let voter = try Voter(stage: .admitted)
        #expect(try await voter.choose().stage == nil)
        try await voter.writer.refresh()
        let admitted = try await voter.choose(.analytics)
        #expect(admitted.stage == .admitted && admitted.access.tls == nil && admitted.ownTLS != nil)
        try voter.trust.advance(to: .encrypted)
        try await voter.writer.refresh()
        #expect(try await voter.choose(.analytics).access.tls != nil)
    }

    @Test func aProgramWaitsForAnnouncedCredentials() async throws {
        let voter = try Voter()
        CredentialsWriter.announce(dataDirectory: voter.data)
        await #expect(throws: CredentialsProblem.notWritten(directory: voter.directory.path)) {
            try await voter.choose()
        }
    }

    @Test func aWorkerHasNoneAndSendsLoginsToTheVoters() async throws {
        let voter = try Voter()
        try await voter.writer.refresh()
        try voter.edit {
            $0.machine = Machine(role: .worker, name: "vm4", id: "4")
            $0.members = ["https://10.0.0.2:2379"]
        }
        await #expect(throws: CredentialsProblem.worker(.engine)) { try await voter.choose(.engine) }
        #expect(try await voter.choose(flags: [.user: "ann:secret"]).endpoints.map(\.url) == ["https://10.0.0.2:2379"])
    }

    @Test func aRevokedMachineLosesItsKeys() async throws {
        let voter = try Voter()
        try await voter.writer.refresh()
        try voter.trust.add([Revocation(id: voter.trust.machine.id, name: "vm1", role: .voter, time: Date())])
        try await voter.writer.refresh()
        #expect(!FileManager.default.fileExists(atPath: voter.directory.file(of: .admin)))
        await #expect(throws: CredentialsProblem.revoked) { try await voter.choose() }
    }

    @Test(arguments: ["", "/cluster.json", "/ca.crt"])
    func filesThatOthersCanChangeAreRefused(name: String) async throws {
        let voter = try Voter()
        try await voter.writer.refresh()
        let path = voter.directory.path + name
        chmod(path, 0o777)
        await #expect(throws: CredentialsProblem.writableByOthers(path: path)) { try await voter.choose() }
    }

    @Test func theWriterFollowsNoLink() async throws {
        let voter = try Voter()
        try FileManager.default.createSymbolicLink(atPath: voter.directory.path, withDestinationPath: "trust")
        await #expect(throws: (any Error).self) { try await voter.writer.refresh() }
    }
}
