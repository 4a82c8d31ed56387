import Certificates
import Foundation
import SeededRandom
import Testing

/// Wildcards, intermediates and RSA need the openssl program, so test_route_certificates.py has them.
@Suite struct ServerCredentialsTests {
    let authority: Authority
    let key: PrivateKey
    let leaf: Certificate

    init() throws {
        authority = try Authority(at: Date())
        key = try PrivateKey()
        leaf = try authority.issue(
            for: key.publicKey, identity: nil, hosts: CertifiedHost.list(["shop.test"]), lifetime: 60, at: Date())
    }

    @Test func anyOrderLineEndAndSurroundingTextIsRead() throws {
        let (root, other) = (authority.certificate.pem, try Authority(at: Date()).certificate.pem)
        let plain = key.pem + root + leaf.pem
        let texts = [
            plain, plain.replacing("\n", with: "\r\n"), plain.replacing("\n", with: "\n    "),
            plain.replacing("-----\n-----", with: "----------"), plain.replacing("\n", with: " "),
            "Bag Attributes\n  localKeyID: 01\n" + leaf.pem + "subject=CN = x\n\n" + plain + root,
        ]
        for text in texts {
            let read = try ServerCredentials(pem: text)
            #expect(read.chain == leaf.pem && read.key.pem == key.pem && read.strangers == 0 && !read.lacksIssuer)
        }
        let odd = try ServerCredentials(pem: other + leaf.pem + key.pem)
        #expect(odd.chain == leaf.pem && odd.strangers == 1 && odd.lacksIssuer)
    }

    @Test func mistakesAreNamedWithoutQuotingTheKey() throws {
        let client = try authority.issue(
            for: key.publicKey, identity: .person(name: "ann", id: "1"), hosts: [], lifetime: 60, at: Date())
        let line = try #require(key.pem.split(separator: "\n").dropFirst().first)
        let mistakes = [
            (leaf.pem, "no private key"), (key.pem, "no certificate"),
            (leaf.pem + (try PrivateKey().pem), "belongs to none"),
            (leaf.pem + key.pem + (try PrivateKey().pem), "several private keys"),
            (leaf.pem + key.pem.replacing("PRIVATE", with: "ENCRYPTED PRIVATE"), "pass phrase"),
            (leaf.pem + key.pem.replacing(line, with: "AAAA"), "block 2"), (client.pem + key.pem, "names no host"),
            (String(repeating: leaf.pem, count: 40) + key.pem, "more than 32"),
        ]
        for (text, words) in mistakes {
            let error = #expect(throws: CertificateError.self) { try ServerCredentials(pem: text) }
            #expect(error?.description.contains(words) == true && error?.description.contains(line) == false)
        }
    }

    @Test func damagedTextIsRefusedOrStillMatchesItsKey() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<150 {
            var bytes = Array((leaf.pem + key.pem).utf8)
            let start = random.next(below: bytes.count)
            let end = min(bytes.count, start + random.next(below: 2) * random.next(below: 70) + 1)
            let patches = ["", "-----", "-----BEGIN ", "A", "\0", "é"]
            bytes.replaceSubrange(start..<end, with: patches[random.next(below: patches.count)].utf8)
            guard let read = try? ServerCredentials(pem: String(decoding: bytes, as: UTF8.self)) else { continue }
            #expect(read.leaf.publicKey == read.key.publicKey)
        }
    }
}
