internal import COpenSSL

/// A mistake in the keys of `--auth-token`.
package struct SigningKeyError: Error, CustomStringConvertible {
    package let description: String

    package init(_ problem: String) { description = "--auth-token: \(problem)" }
}

/// The key that signs and verifies JWTs by one method.
///
/// It is `Sendable` because it never changes, and OpenSSL lets threads share a key that they only use.
package final class SigningKey: @unchecked Sendable {
    package let method: SigningMethod
    /// The secret of an HMAC; empty for the other methods.
    private let secret: [UInt8]
    private let key: OpaquePointer?
    private let canSign: Bool

    /// - Parameters:
    ///   - privateKey: PEM, or an HMAC's secret. Without it the key only verifies.
    ///   - publicKey: PEM of a public key or of a certificate.
    package init(_ method: SigningMethod, privateKey: [UInt8]?, publicKey: [UInt8]?) throws(SigningKeyError) {
        defer { ERR_clear_error() }
        if method.family == .hmac {
            guard let privateKey, !privateKey.isEmpty else {
                throw SigningKeyError("\(method.rawValue) needs priv-key, a file that holds the secret")
            }
            secret = privateKey
            key = nil
        } else {
            key = try Self.load(method, privateKey: privateKey, publicKey: publicKey)
            secret = []
        }
        self.method = method
        canSign = privateKey != nil
    }

    deinit { EVP_PKEY_free(key) }

    // MARK: Reading keys

    private static func load(
        _ method: SigningMethod, privateKey: [UInt8]?, publicKey: [UInt8]?
    ) throws(SigningKeyError) -> OpaquePointer {
        let own = privateKey.flatMap { readKey($0, selection: .keyPair) }
        let shown = publicKey.flatMap { readKey($0, selection: .publicPart) ?? readCertificate($0) }
        defer {
            EVP_PKEY_free(own)
            EVP_PKEY_free(shown)
        }
        let need = "\(method.rawValue) needs \(method.keyDescription)"
        if privateKey != nil, own.map(method.fits) != true {
            throw SigningKeyError("priv-key is not usable; \(need), in PEM and without a passphrase")
        }
        if publicKey != nil, shown.map(method.fits) != true {
            throw SigningKeyError("pub-key is not usable; \(need), in PEM, as a public key or a certificate")
        }
        if let own, let shown, EVP_PKEY_eq(own, shown) != 1 {
            throw SigningKeyError("pub-key does not belong to priv-key; give the two halves of one key")
        }
        guard let key = own ?? shown else { throw SigningKeyError("\(need); give priv-key, pub-key or both") }
        EVP_PKEY_up_ref(key)
        return key
    }

    private enum Selection { case keyPair, publicPart }

    private static func readKey(_ pem: [UInt8], selection: Selection) -> OpaquePointer? {
        // Without a callback OpenSSL would ask for a passphrase on the terminal.
        read(pem) { input in
            switch selection {
            case .keyPair: PEM_read_bio_PrivateKey(input, nil, { _, _, _, _ in -1 }, nil)
            case .publicPart: PEM_read_bio_PUBKEY(input, nil, { _, _, _, _ in -1 }, nil)
            }
        }
    }

    private static func readCertificate(_ pem: [UInt8]) -> OpaquePointer? {
        guard let certificate = read(pem, { PEM_read_bio_X509($0, nil, { _, _, _, _ in -1 }, nil) }) else { return nil }
        defer { X509_free(certificate) }
        return X509_get_pubkey(certificate)
    }

    private static func read(_ pem: [UInt8], _ parse: (OpaquePointer) -> OpaquePointer?) -> OpaquePointer? {
        pem.withUnsafeBytes { bytes in
            guard !bytes.isEmpty, let input = BIO_new_mem_buf(bytes.baseAddress, Int32(clamping: bytes.count)) else {
                return nil
            }
            defer { BIO_free(input) }
            return parse(input)
        }
    }

    // MARK: Signatures

    /// Returns the signature in the form of RFC 7518, or nil without a private key.
    package func sign(_ message: [UInt8]) -> [UInt8]? {
        guard canSign else { return nil }
        guard let key else { return authenticationCode(of: message) }
        var length = Int(EVP_PKEY_get_size(key))
        var signature = [UInt8](repeating: 0, count: length)
        guard withContext(signing: true, { EVP_DigestSign($0, &signature, &length, message, message.count) }) else {
            return nil
        }
        signature.removeLast(signature.count - length)
        guard case .ecdsa(let bits) = method.family else { return signature }
        return Self.joinedNumbers(ofDER: signature, width: (bits + 7) / 8)
    }

    /// Whether a signature in the form of RFC 7518 is this key's.
    package func verify(_ signature: [UInt8], of message: [UInt8]) -> Bool {
        guard key != nil else {
            guard let code = authenticationCode(of: message), code.count == signature.count else { return false }
            return CRYPTO_memcmp(code, signature, code.count) == 0
        }
        var signature = signature
        if case .ecdsa(let bits) = method.family {
            guard let encoded = Self.der(ofJoinedNumbers: signature, width: (bits + 7) / 8) else { return false }
            signature = encoded
        }
        return withContext(signing: false) { EVP_DigestVerify($0, signature, signature.count, message, message.count) }
    }

    private func authenticationCode(of message: [UInt8]) -> [UInt8]? {
        var code = [UInt8](repeating: 0, count: Int(EVP_MD_get_size(method.digest)))
        let result = HMAC(method.digest, secret, Int32(clamping: secret.count), message, message.count, &code, nil)
        return result == nil ? nil : code
    }

    private func withContext(signing: Bool, _ body: (OpaquePointer) -> Int32) -> Bool {
        guard let context = EVP_MD_CTX_new() else { return false }
        defer {
            EVP_MD_CTX_free(context)
            // The next TLS failure on this thread would report our error as its own.
            ERR_clear_error()
        }
        var parameters: OpaquePointer?
        let begin = signing ? EVP_DigestSignInit : EVP_DigestVerifyInit
        guard begin(context, &parameters, method.digest, nil, key) == 1 else { return false }
        if method.family == .rsaPSS {
            // Older releases of etcd sign with the longest salt that fits, so any length is accepted.
            let salt = signing ? RSA_PSS_SALTLEN_DIGEST : RSA_PSS_SALTLEN_AUTO
            guard EVP_PKEY_CTX_set_rsa_padding(parameters, RSA_PKCS1_PSS_PADDING) == 1,
                EVP_PKEY_CTX_set_rsa_pss_saltlen(parameters, salt) == 1
            else { return false }
        }
        return body(context) == 1
    }

    /// A JWT holds the two numbers of an ECDSA signature side by side, while OpenSSL uses DER.
    private static func joinedNumbers(ofDER der: [UInt8], width: Int) -> [UInt8]? {
        let parsed = der.withUnsafeBufferPointer { bytes in
            var cursor = bytes.baseAddress
            return d2i_ECDSA_SIG(nil, &cursor, bytes.count)
        }
        guard let parsed else { return nil }
        defer { ECDSA_SIG_free(parsed) }
        return [ECDSA_SIG_get0_r(parsed), ECDSA_SIG_get0_s(parsed)].flatMap { number in
            var bytes = [UInt8](repeating: 0, count: width)
            BN_bn2binpad(number, &bytes, Int32(width))
            return bytes
        }
    }

    private static func der(ofJoinedNumbers joined: [UInt8], width: Int) -> [UInt8]? {
        guard joined.count == 2 * width, let signature = ECDSA_SIG_new() else { return nil }
        defer { ECDSA_SIG_free(signature) }
        let r = BN_bin2bn(Array(joined[..<width]), Int32(width), nil)
        let s = BN_bin2bn(Array(joined[width...]), Int32(width), nil)
        guard ECDSA_SIG_set0(signature, r, s) == 1 else {
            BN_free(r)
            BN_free(s)
            return nil
        }
        var der = [UInt8](repeating: 0, count: joined.count + 16)
        let length = der.withUnsafeMutableBufferPointer { bytes in
            var cursor = bytes.baseAddress
            return i2d_ECDSA_SIG(signature, &cursor)
        }
        return length > 0 ? Array(der.prefix(Int(length))) : nil
    }
}
