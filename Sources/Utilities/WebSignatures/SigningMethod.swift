internal import COpenSSL

/// An algorithm that signs JWTs, under its name in RFC 7518 or RFC 8037.
public enum SigningMethod: String, Sendable, CaseIterable {
    case hs256 = "HS256"
    case hs384 = "HS384"
    case hs512 = "HS512"
    case rs256 = "RS256"
    case rs384 = "RS384"
    case rs512 = "RS512"
    case ps256 = "PS256"
    case ps384 = "PS384"
    case ps512 = "PS512"
    case es256 = "ES256"
    case es384 = "ES384"
    case es512 = "ES512"
    case edDSA = "EdDSA"

    /// Whether one secret both signs and verifies.
    package var hasSharedSecret: Bool { family == .hmac }

    enum Family: Equatable {
        case hmac, rsa, rsaPSS, ed25519
        case ecdsa(curveBits: Int)
    }

    var family: Family {
        switch self {
        case .hs256, .hs384, .hs512: .hmac
        case .rs256, .rs384, .rs512: .rsa
        case .ps256, .ps384, .ps512: .rsaPSS
        case .es256: .ecdsa(curveBits: 256)
        case .es384: .ecdsa(curveBits: 384)
        case .es512: .ecdsa(curveBits: 521)
        case .edDSA: .ed25519
        }
    }

    /// OpenSSL's digest; nil for a method that hashes by itself.
    var digest: OpaquePointer? {
        switch self {
        case .hs256, .rs256, .ps256, .es256: EVP_sha256()
        case .hs384, .rs384, .ps384, .es384: EVP_sha384()
        case .hs512, .rs512, .ps512, .es512: EVP_sha512()
        case .edDSA: nil
        }
    }

    /// The kind of key that the method needs, for messages.
    var keyDescription: String {
        switch family {
        case .hmac: "a secret"
        case .rsa, .rsaPSS: "an RSA key"
        case .ecdsa(let bits): "an EC key on the curve P-\(bits)"
        case .ed25519: "an Ed25519 key"
        }
    }

    func fits(key: OpaquePointer) -> Bool {
        switch family {
        case .hmac: false
        case .rsa, .rsaPSS: EVP_PKEY_is_a(key, "RSA") == 1
        case .ecdsa(let bits): EVP_PKEY_is_a(key, "EC") == 1 && EVP_PKEY_get_bits(key) == bits
        case .ed25519: EVP_PKEY_is_a(key, "ED25519") == 1
        }
    }
}
