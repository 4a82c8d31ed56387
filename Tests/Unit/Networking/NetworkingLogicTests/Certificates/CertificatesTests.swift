import Certificates
import Foundation
import Testing

private let now = Date(timeIntervalSince1970: 1_800_000_000)
private let worker = Machine(role: .worker, name: "vm4", id: "ab12")
private let voter = Machine(role: .voter, name: "vm1", id: "cd34")

@Suite struct SecretKeyTests {
    @Test func derivingIsHKDFExpand() throws {
        // The key is that of RFC 5869, A.3, whose info is empty.
        let key = try #require(SecretKey(text: "19ef24a32c717b167f33a91d6f648bdf96596776afdb6377ac434c1c293ccb04"))
        #expect(key.derived(for: "").text == "8da4e775a563c18f715f802a063c5a31b8a11f5c5ee1879ec3454e5f3c738d2d")
    }

    @Test(arguments: [0, 1, 1000]) func aSealedValueOpensOnlyWholeAndInItsContext(size: Int) {
        let key = SecretKey.random()
        let plain = [UInt8](repeating: 7, count: size)
        let sealed = key.seal(plain, context: [1])
        #expect(key.open(sealed, context: [1]) == plain)
        #expect(sealed != key.seal(plain, context: [1]))
        #expect(key.open(sealed, context: [2]) == nil)
        #expect(SecretKey.random().open(sealed, context: [1]) == nil)
        for index in sealed.indices.suffix(40) {
            var changed = sealed
            changed[index] ^= 1
            #expect(key.open(changed, context: [1]) == nil)
            #expect(key.open(Array(sealed.prefix(index)), context: [1]) == nil)
        }
    }

    @Test func aProofHoldsForOnePurpose() {
        let key = SecretKey.random()
        let proof = key.proof(of: [1], for: "a")
        #expect(key.accepts(proof, of: [1], for: "a"))
        #expect(!key.accepts(proof, of: [1], for: "b"))
        #expect(!key.accepts(proof, of: [2], for: "a"))
        #expect(!key.accepts([], of: [1], for: "a"))
    }

    @Test func printingAKeyDoesNotRevealIt() throws {
        let (secret, key) = (SecretKey.random(), try PrivateKey())
        #expect(!"\(secret)".contains(secret.text))
        #expect(!"\(key)".contains("PRIVATE"))
    }
}

@Suite struct KeyPairTests {
    @Test func aSignatureHoldsForOneKeyAndPurpose() throws {
        let key = try PrivateKey(pem: PrivateKey().pem)
        let signature = try key.signature(of: [1], for: "a")
        #expect(key.publicKey.isOrdinary)
        #expect(key.publicKey.accepts(signature, of: [1], for: "a"))
        #expect(!key.publicKey.accepts(signature, of: [1], for: "b"))
        #expect(try !PrivateKey().publicKey.accepts(signature, of: [1], for: "a"))
    }

    @Test func anEnvelopeOpensForOneKey() throws {
        let key = try PrivateKey()
        let envelope = try key.publicKey.seal([1, 2])
        #expect(key.open(envelope) == [1, 2])
        #expect(try PrivateKey().open(envelope) == nil)
    }

    @Test func aKeyHasOneEncoding() throws {
        let der = try PrivateKey().publicKey.der
        #expect(throws: CertificateError.self) { try PublicKey(der: der + [0]) }
    }

    @Test func aRunTokenNeedsItsMachinesKey() throws {
        let (key, other) = (try PrivateKey(), try PrivateKey())
        let machine = Machine(role: .worker, name: "vm4", id: key.publicKey.id)
        let text = try RunToken(instance: "shop.web.0", assignment: 7, on: machine, key: key).text
        let token = try #require(RunToken(text: text))
        #expect(token.identity == .component(instance: "shop.web.0", assignment: 7, on: machine))
        #expect(token.isSigned(by: key.publicKey))
        let forged = try RunToken(instance: "shop.web.0", assignment: 7, on: machine, key: other)
        #expect(!forged.isSigned(by: key.publicKey) && !forged.isSigned(by: other.publicKey))
    }
}

@Suite struct AuthorityTests {
    @Test(arguments: [
        Identity.machine(worker), .program(.engine, on: voter),
        .component(instance: "a.b.0", assignment: 9, on: worker),
        .person(name: "é/x,DNS:evil.example %41", id: "ef56"),
    ])
    func aCertificateCarriesItsIdentityAndNoFurtherHost(_ identity: Identity) throws {
        let authority = try Authority(at: now)
        let hosts = CertifiedHost.list([
            "10.0.0.4", "::ffff:10.0.0.4", "VM4.Example.", "*.example", "0.0.0.0", "a,DNS:b",
        ])
        let issued = try authority.issue(
            for: PrivateKey().publicKey, identity: identity, hosts: hosts, lifetime: 300, at: now)
        let read = try Certificate(pem: issued.pem)
        #expect(read.identity == identity)
        #expect(read.hosts.sorted() == ["10.0.0.4", "vm4.example"])
        #expect(!read.isAuthority)
        #expect(read.isSigned(by: authority.key.publicKey))
        #expect(try !read.isSigned(by: PrivateKey().publicKey))
        #expect([-90_000, 0, 99, 101].map { read.isDue(at: now + $0) } == [true, false, false, true])
    }

    @Test func anAddressWithAFinalDotIsThatAddress() {
        #expect(CertifiedHost("10.0.10.0.")?.isAddress == true)
        #expect(CertifiedHost("10.0.10.0.") == CertifiedHost("10.0.10.0"))
        #expect(CertifiedHost("0.0.0.0.") == nil)
        #expect(CertifiedHost.wildcard("*.10.0.10.0.") == nil)
    }

    @Test(arguments: [
        "gulp:worker/vm4/ab12/program/admin", "gulp:voter/vm1/cd34/x/admin", "gulp:voter//vm1/cd34",
        "gulp:person/a/b/c",
        "gulp:worker/%76m4/ab12", "gulp:worker/vm4/ab12/component/a.b.0/09", "spiffe:voter/vm1/cd34",
    ])
    func anIdentityHasOneSpelling(_ uri: String) { #expect(Identity(uri: uri) == nil) }

    @Test func anOwnAuthorityMustBeAbleToSign() throws {
        let (authority, key) = (try Authority(at: now), try PrivateKey())
        let leaf = try authority.issue(for: key.publicKey, identity: .machine(voter), hosts: [], lifetime: 60, at: now)
        _ = try Authority(certificate: authority.certificate, key: authority.key, at: now)
        #expect(throws: CertificateError.self) { try Authority(certificate: leaf, key: key, at: now) }
        #expect(throws: CertificateError.self) { try Authority(certificate: authority.certificate, key: key, at: now) }
        #expect(throws: CertificateError.self) {
            try Authority(certificate: authority.certificate, key: authority.key, at: .distantFuture)
        }
    }
}
