import Foundation
import WebSignatures

/// A public key as JSON, with the fields of RFC 7518, section 6, and RFC 8037.
struct WebKey: Decodable, Sendable {
    private enum Tag: UInt8 {
        case integer = 0x02
        case bitString = 0x03
        case null = 0x05
        case identifier = 0x06
        case sequence = 0x30
    }

    // The object identifiers of RFC 3279, RFC 5480 and RFC 8410.
    private static let rsa: [UInt8] = [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 0x01, 0x01, 0x01]
    private static let ellipticCurve: [UInt8] = [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x02, 0x01]
    private static let ed25519: [UInt8] = [0x2B, 0x65, 0x70]
    private static let curves: [String: [UInt8]] = [
        "P-256": [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x03, 0x01, 0x07],
        "P-384": [0x2B, 0x81, 0x04, 0x00, 0x22],
        "P-521": [0x2B, 0x81, 0x04, 0x00, 0x23],
    ]
    private static let curveBytes: [String: Int] = ["P-256": 32, "P-384": 48, "P-521": 66]

    var kty: String
    var kid: String?
    var use: String?
    var alg: String?
    var n: String?
    var e: String?
    var crv: String?
    var x: String?
    var y: String?

    var isForSignatures: Bool {
        if let use, use != "sig" { return false }
        guard let alg else { return true }
        return SigningMethod(rawValue: alg)?.hasSharedSecret == false
    }

    /// The key in the form that OpenSSL reads, which then checks it. It is nil for a key that cannot be used.
    var pem: [UInt8]? {
        guard let (algorithm, key) = parts else { return nil }
        var content = Self.encode(.sequence, algorithm)
        content += Self.encode(.bitString, [0] + key)
        let options: Data.Base64EncodingOptions = [.lineLength64Characters, .endLineWithLineFeed]
        let lines = Data(Self.encode(.sequence, content)).base64EncodedString(options: options)
        let body = lines.trimmingCharacters(in: .newlines)
        return Array("-----BEGIN PUBLIC KEY-----\n\(body)\n-----END PUBLIC KEY-----\n".utf8)
    }

    /// The two fields of a SubjectPublicKeyInfo (RFC 5280, section 4.1).
    private var parts: ([UInt8], [UInt8])? {
        switch kty {
        case "RSA":
            guard let modulus = Self.number(n), let exponent = Self.number(e),
                (256...2_048).contains(modulus.count), (1...8).contains(exponent.count)
            else { return nil }
            let algorithm: [UInt8] = Self.encode(.identifier, Self.rsa) + Self.encode(.null, [])
            let numbers: [UInt8] = Self.integer(modulus) + Self.integer(exponent)
            return (algorithm, Self.encode(.sequence, numbers))
        case "EC":
            guard let crv, let curve = Self.curves[crv], let width = Self.curveBytes[crv] else { return nil }
            var point: [UInt8] = [0x04]
            for text in [x, y] {
                // Some providers drop a coordinate's leading zeros.
                guard let coordinate = Self.number(text), coordinate.count <= width else { return nil }
                point += [UInt8](repeating: 0, count: width - coordinate.count)
                point += coordinate
            }
            let algorithm: [UInt8] = Self.encode(.identifier, Self.ellipticCurve) + Self.encode(.identifier, curve)
            return (algorithm, point)
        case "OKP":
            guard crv == "Ed25519", let point = Self.bytes(x), point.count == 32 else { return nil }
            return (Self.encode(.identifier, Self.ed25519), point)
        default:
            return nil
        }
    }

    private static func bytes(_ text: String?) -> [UInt8]? {
        guard let text else { return nil }
        let unpadded: [UInt8] = text.utf8.filter { $0 != UInt8(ascii: "=") }
        return Base64URL.bytes(unpadded[...])
    }

    /// Returns a number's bytes without leading zeros.
    private static func number(_ text: String?) -> [UInt8]? {
        guard let all = bytes(text) else { return nil }
        return Array(all.drop { $0 == 0 })
    }

    /// In DER, a first bit of 1 would make the number negative.
    private static func integer(_ number: [UInt8]) -> [UInt8] {
        let sign: [UInt8] = (number.first ?? 0) >= 0x80 ? [0] : []
        return encode(.integer, sign + number)
    }

    /// The content has less than 64 KiB.
    private static func encode(_ tag: Tag, _ content: [UInt8]) -> [UInt8] {
        var head: [UInt8] = [tag.rawValue]
        if content.count >= 0x100 {
            head += [0x82, UInt8(truncatingIfNeeded: content.count >> 8)]
        } else if content.count >= 0x80 {
            head.append(0x81)
        }
        head.append(UInt8(truncatingIfNeeded: content.count))
        return head + content
    }
}
