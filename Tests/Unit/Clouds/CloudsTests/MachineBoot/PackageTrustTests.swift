import Certificates
import Foundation
import Testing

@testable import MachineBoot

@Suite struct PackageTrustTests {
    private static let sums = String(repeating: "a", count: 64) + "  gulpd_0.5.0_amd64.deb\n"

    private let files = PackageFile.listed(in: PackageTrustTests.sums)

    private func pem(_ label: String, _ der: [UInt8]) -> String {
        "-----BEGIN \(label)-----\n\(Data(der).base64EncodedString())\n-----END \(label)-----\n"
    }

    /// Any 32 bytes are a secret key of Ed25519 (RFC 8410).
    private func newKey() throws -> PrivateKey {
        var der: [UInt8] = [
            0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20,
        ]
        for _ in 0..<32 { der.append(UInt8.random(in: 0...255)) }
        return try PrivateKey(pem: pem("PRIVATE KEY", der))
    }

    private func sign(by key: PrivateKey, for purpose: String = "release") throws -> SignedSums {
        let signature = try key.signature(of: Array(Self.sums.utf8), for: purpose)
        return SignedSums(sums: Self.sums, signature: signature, key: pem("PUBLIC KEY", key.publicKey.der))
    }

    private func refusal(of files: [PackageFile], _ signed: SignedSums?, expecting key: String?) -> PackageTrust
        .Refusal?
    {
        let trust = PackageTrust(key: key, allowsUntrusted: false)
        do throws(PackageTrust.Refusal) {
            _ = try trust.signer(of: files, signed: signed)
            return nil
        } catch {
            return error
        }
    }

    @Test func withoutAKnownKeyAnySignerOrNonePasses() throws {
        let key = try newKey()
        let trust = PackageTrust(key: nil, allowsUntrusted: false)
        let signer = try trust.signer(of: files, signed: sign(by: key))
        let nobody = try trust.signer(of: files, signed: nil)
        #expect(signer == key.publicKey.id)
        #expect(nobody == nil)
    }

    @Test func aKnownKeyRefusesAllOthersUnlessAPersonAllowsThem() throws {
        let known = try newKey()
        let id = known.publicKey.id
        let own = try sign(by: known)
        let foreign = try sign(by: newKey())
        let stranger = try #require(foreign.signer)
        #expect(refusal(of: files, own, expecting: id) == nil)
        #expect(refusal(of: files, nil, expecting: id) == PackageTrust.Refusal.unsigned(expected: id))
        #expect(
            refusal(of: files, foreign, expecting: id) == PackageTrust.Refusal.otherKey(signer: stranger, expected: id))
        let allowed = try PackageTrust(key: id, allowsUntrusted: true).signer(of: files, signed: foreign)
        #expect(allowed == nil)
    }

    @Test func aChangedPackageIsRefusedAlsoAtFirstUse() throws {
        var signed = try sign(by: newKey())
        let otherSums = "b" + String(Self.sums.dropFirst())
        let changed = PackageFile.listed(in: otherSums)
        #expect(
            refusal(of: changed, signed, expecting: nil) == PackageTrust.Refusal.changed(file: "gulpd_0.5.0_amd64.deb"))
        signed.sums = otherSums
        #expect(refusal(of: changed, signed, expecting: nil) == PackageTrust.Refusal.badSignature)
    }

    @Test func onlyASignatureOfEd25519ForAReleaseCounts() throws {
        let otherPurpose = try sign(by: newKey(), for: "renewal")
        let otherKind = try sign(by: PrivateKey())
        #expect(otherPurpose.signer == nil)
        #expect(otherKind.signer == nil)
    }

    @Test(arguments: [["0.4.0", "0.5.0+git1"], ["0.5.0+git9", "0.5.0+git10"], ["0.5.0+git1~quick", "0.5.0+git1"]])
    func buildsAreOrderedAsByDpkg(pair: [String]) {
        #expect(PackageFile.isVersion(pair[0], olderThan: pair[1]))
        #expect(!PackageFile.isVersion(pair[1], olderThan: pair[0]))
        #expect(!PackageFile.isVersion(pair[0], olderThan: pair[0]))
    }
}
