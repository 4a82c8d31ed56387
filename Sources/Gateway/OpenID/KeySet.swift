import Foundation
import WebSignatures

/// A provider's public keys for signatures (RFC 7517).
package struct KeySet: Sendable {
    private struct Document: Decodable { var keys: [Entry] }

    /// A key of a form that is not known must not spoil the others.
    private struct Entry: Decodable {
        let key: WebKey?

        init(from decoder: any Decoder) throws { key = try? WebKey(from: decoder) }
    }

    private static let mostKeys = 64

    private let keys: [WebKey]

    /// Skips keys for encryption, which Keycloak lists too, and RSA keys below 2,048 bits. Throws if none is left.
    package init(json: [UInt8]) throws {
        let entries: [Entry] = (try? JSONDecoder().decode(Document.self, from: Data(json)))?.keys ?? []
        var usable: [WebKey] = []
        for entry in entries.prefix(Self.mostKeys) {
            if let key = entry.key, key.isForSignatures, key.pem != nil { usable.append(key) }
        }
        if usable.isEmpty {
            throw OpenIDError.provider("it publishes no key for signatures; let it sign by RS256 or ES256")
        }
        keys = usable
    }

    /// Whether one of the keys has made a signature. A key that names its algorithm counts only for that one.
    func hasSigned(_ message: [UInt8], with signature: [UInt8], by method: SigningMethod, keyID: String?) -> Bool {
        for key in keys {
            guard keyID == nil || key.kid == keyID, key.alg == nil || key.alg == method.rawValue else { continue }
            // This fails for a key of another type than the method's, and for every method with a shared secret.
            guard let verifier = try? SigningKey(method, privateKey: nil, publicKey: key.pem) else { continue }
            if verifier.verify(signature, of: message) { return true }
        }
        return false
    }
}
