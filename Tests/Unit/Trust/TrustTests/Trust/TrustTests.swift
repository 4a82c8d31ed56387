import Certificates
import Foundation
import Testing

@testable import Trust

private let now = Date(timeIntervalSince1970: 1_800_000_000)

@Suite struct JoinURLTests {
    private static let secret = String(repeating: "5a", count: 32)
    private static let pin = "pin" + String(repeating: "0f", count: 16)

    @Test(arguments: [
        "http://10.0.0.9:2479/abc#voter.\(secret).size3", "gulp://10.0.0.1:2379,[fd00::1]:2379#worker.\(secret).\(pin)",
    ])
    func aURLIsReadAsItWasWrittenAndPrintsNoSecret(_ text: String) throws {
        let url = try JoinURL(" \(text)\r\n")
        #expect(url.text == text)
        #expect(!"\(url)".contains(Self.secret))
        for length in 0..<text.count {
            let error = #expect(throws: JoinURL.Invalid.self) { try JoinURL(String(text.prefix(length))) }
            #expect(error?.description.contains("5a5a") == false)
        }
    }

    @Test(arguments: [
        "http://a/t#worker.\(secret).size3", "gulp://a:1#voter.\(secret).size3", "http://a/t#voter.\(secret).size0",
    ])
    func onlyAVotersDiscoveryURLFoundsACluster(_ text: String) {
        #expect(JoinURL.isMeant(by: text))
        #expect(throws: JoinURL.Invalid.self) { try JoinURL(text) }
    }
}

@Suite struct AdmissionTests {
    private let key: PrivateKey
    private let secret = SecretKey.random()
    private var keyring: Keyring

    init() throws {
        key = try PrivateKey()
        keyring = Keyring(authority: try Authority(at: now))
    }

    private func request() throws -> Signed<Application> {
        let application = Application(
            name: "vm4", key: key.publicKey, hosts: [], ticket: secret.id, certificate: nil, version: nil,
            nonce: SecretKey.random().id)
        return try Signed(application, by: key, secret: secret)
    }

    private func answer(to request: Signed<Application>, by keyring: Keyring, secret: SecretKey) throws -> Signed<
        Admission
    > {
        let record = MachineRecord(
            machine: Machine(role: .worker, name: "vm4", id: key.publicKey.id), publicKey: key.publicKey, hosts: [],
            labels: [:],
            admitted: now, version: 0)
        let admission = try Admission(of: record, answering: request.digest, by: keyring, stage: .secure, at: now)
        return try Signed(admission, by: keyring.authority.key, secret: secret)
    }

    @Test func theHolderOfAWorkersURLCannotPoseAsTheCluster() throws {
        let (asked, pin) = (try request(), Set([keyring.authority.key.publicKey.id]))
        let admission = try answer(to: asked, by: keyring, secret: secret).verified(
            answering: asked, anchors: pin, secret: secret)
        #expect(admission.keyring == nil)
        let posed = try answer(to: asked, by: Keyring(authority: Authority(at: now)), secret: secret)
        #expect(throws: TrustRefusal.wrongCluster) {
            try posed.verified(answering: asked, anchors: pin, secret: secret)
        }
    }

    @Test func withoutAPinTheAnswerMustProveTheSecret() throws {
        let asked = try request()
        _ = try answer(to: asked, by: keyring, secret: secret).verified(answering: asked, anchors: nil, secret: secret)
        let guessed = try answer(to: asked, by: keyring, secret: .random())
        #expect(throws: TrustRefusal.wrongCluster) {
            try guessed.verified(answering: asked, anchors: nil, secret: secret)
        }
    }

    @Test func anOldAnswerDoesNotPassForANewOne() throws {
        let old = try answer(to: request(), by: keyring, secret: secret)
        #expect(throws: TrustRefusal.wrongCluster) {
            try old.verified(answering: request(), anchors: nil, secret: secret)
        }
    }

    @Test mutating func aPinOutlastsRotations() throws {
        let first = keyring.authority.key.publicKey.id
        for _ in 0..<2 {
            try keyring.announce(Authority(at: now))
            keyring.switchAuthority()
            keyring.dropFormerAuthority()
        }
        #expect(keyring.trusted.count == 1)
        let asked = try request()
        _ = try answer(to: asked, by: keyring, secret: secret).verified(
            answering: asked, anchors: [first], secret: secret)
    }

    @Test mutating func aSealedKeyringOpensOnlyForItsVotersAndItsKey() throws {
        let former = keyring.sealingKey
        keyring.rotateSealingKey()
        let sealed = try SealedKeyring(keyring, for: [key.publicKey])
        #expect(sealed.open(asVoter: key)?.sealingKeys == [former, keyring.sealingKey])
        #expect(sealed.open(with: keyring.sealingKey)?.version == 2)
        #expect(sealed.open(with: former) == nil)
        #expect(try sealed.open(asVoter: PrivateKey()) == nil)
    }
}
