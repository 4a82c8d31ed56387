import Certificates
import Foundation
import Testing
import Trust

@Suite struct RevocationProofTests {
    @Test func onlyTheClustersAuthorityOrItsSuccessorRevokesThisVeryKey() throws {
        var keyring = Keyring(authority: try Authority(at: Date()))
        let trusted = keyring.trusted
        let key = try PrivateKey().publicKey
        #expect(try RevocationProof(of: key, by: keyring).revokes(key, for: trusted))
        #expect(try !RevocationProof(of: PrivateKey().publicKey, by: keyring).revokes(key, for: trusted))
        #expect(try !RevocationProof(of: key, by: Keyring(authority: Authority(at: Date()))).revokes(key, for: trusted))

        try keyring.announce(Authority(at: Date()))
        keyring.switchAuthority()
        #expect(try RevocationProof(of: key, by: keyring).revokes(key, for: trusted))
    }
}
