import Certificates
import Foundation

/// The three files by which a release proves who has made it. docs/contributing/releasing.md has their format.
///
/// The values are as they were found, so anybody may have written them. ``PackageTrust`` judges them.
package struct SignedSums: Codable, Hashable, Sendable {
    package static let sumsFile = "SHA256SUMS"
    static let signatureFile = "SHA256SUMS.sig"
    static let keyFile = "release-key.pem"
    /// The length of a signature of Ed25519.
    static let signatureBytes = 64

    /// The start of the DER of every public key of Ed25519. The folder brings its own key, and must not choose a weak kind.
    private static let keyStart: [UInt8] = [0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00]

    /// The output of `sha256sum`.
    package var sums: String
    /// In base64.
    package var signature: String
    /// The public key, in PEM.
    package var key: String

    package init(sums: String, signature: [UInt8], key: String) {
        self.sums = sums
        self.signature = Data(signature).base64EncodedString()
        self.key = key
    }

    /// The fingerprint of the key; nil unless that has signed these sums.
    package var signer: String? {
        guard let publicKey = Self.publicKey(in: key), let bytes = Data(base64Encoded: signature) else { return nil }
        return publicKey.accepts(Array(bytes), of: Array(sums.utf8), for: "release") ? publicKey.id : nil
    }

    /// Returns the fingerprint of a public key in PEM; nil if the text has no release key.
    package static func fingerprint(ofKey pem: String) -> String? { publicKey(in: pem)?.id }

    private static func publicKey(in pem: String) -> PublicKey? {
        let lines: [String] = pem.split(whereSeparator: \.isNewline).map { String($0) }
        // The key is so short that it has one line.
        guard lines.count == 3, lines[0] == "-----BEGIN PUBLIC KEY-----", let data = Data(base64Encoded: lines[1])
        else {
            return nil
        }
        let der = [UInt8](data)
        guard der.starts(with: keyStart) else { return nil }
        return try? PublicKey(der: der)
    }
}
