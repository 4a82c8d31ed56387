import Authentication
internal import COpenSSL
import WebSignatures

/// The parsers of tokens. Strangers choose a whole token; only the key's holder chooses a JWT's header and claims.
extension FuzzTarget {
    static let tokens = [
        FuzzTarget(name: "tokens") { bytes in
            if let (secret, index) = TokenSecret.parse(bytes) {
                try expect(secret.token(index: index).utf8.elementsEqual(bytes), "a simple token has one spelling")
            }
            for scheme in [.simple(SimpleTokens(lifetime: .seconds(1)))] + webTokens.map(TokenScheme.web) {
                try expect(!accepts(bytes, scheme), "a token that this process did not issue is refused")
            }
            let parts = bytes.split(separator: UInt8(ascii: "\n"), maxSplits: 1).map(Array.init)
            guard parts.count == 2, let issuer = webTokens.first,
                let signed = issuer.sign(header: parts[0], claims: parts[1])
            else { return }
            _ = accepts(Array(signed.utf8), .web(issuer))
            try expect(!accepts(Array(signed.utf8.dropLast()), .web(issuer)), "a cut signature is refused")
        }
    ]

    private static func accepts(_ token: [UInt8], _ scheme: TokenScheme) -> Bool {
        var cache = TokenCache(scheme)
        return token.withUnsafeBytes { cache.holder(of: $0, now: 0) } != nil
    }

    private static let webTokens = [(SigningMethod.hs256, TokenSecret().digest), (.es256, newCurveKey())].map {
        WebTokens(key: try! SigningKey($0, privateKey: $1, publicKey: nil), lifetime: .seconds(60))
    }

    /// Returns a P-256 key in PEM.
    private static func newCurveKey() -> [UInt8] {
        let context = EVP_PKEY_CTX_new_from_name(nil, "EC", nil)
        let output = BIO_new(BIO_s_mem())
        var key: OpaquePointer?
        defer {
            EVP_PKEY_free(key)
            BIO_free(output)
            EVP_PKEY_CTX_free(context)
        }
        EVP_PKEY_keygen_init(context)
        EVP_PKEY_CTX_set_group_name(context, "P-256")
        EVP_PKEY_generate(context, &key)
        PEM_write_bio_PrivateKey(output, key, nil, nil, 0, nil, nil)
        var pem = [UInt8](repeating: 0, count: 1024)
        let count = BIO_read(output, &pem, 1024)
        return Array(pem.prefix(Int(count)))
    }
}
