import Digests
import Testing

struct DigestsTests {
    private let abc = Array("abc".utf8)

    @Test func digestsMatchKnownValues() {
        #expect(Digest.sha256(abc).hexadecimal == "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad")
        #expect(Digest.sha1(abc).hexadecimal == "a9993e364706816aba3e25717850c26c9cd0d89d")
        #expect(Digest.md5([]).hexadecimal == "d41d8cd98f00b204e9800998ecf8427e")
        let code = Digest.hmacSHA256(of: "message", key: "key")
        #expect(code.hexadecimal == "6e9ef29b75fffc5b7abae527d58fdadb2fe42e7219011976917343065f58ed4a")
    }

    @Test func aStreamHasTheDigestOfItsBytes() {
        let hash = SHA256()
        for part in ["a", "", "bc"] { hash.add(Array(part.utf8)) }
        #expect(hash.finish() == Digest.sha256(abc))
    }

    @Test func anAlgorithmIsFoundByItsName() {
        #expect(Digest.of(abc, algorithm: "SHA-256") == Digest.sha256(abc))
        #expect(Digest.of(abc, algorithm: "SHA-0") == nil)
    }

    @Test func aPrefixOfASecretIsNotTheSecret() {
        let others = ["abc", "abd", "ab", "abcd", ""]
        #expect(others.map { Digest.isEqualInConstantTime($0, "abc") } == [true, false, false, false, false])
    }
}
