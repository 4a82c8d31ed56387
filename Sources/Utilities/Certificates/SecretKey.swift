internal import COpenSSL
import Digests

/// 256 random bits, which seal data, derive other keys and prove knowledge.
///
/// Use one key for one purpose, and ``derived(for:)`` for each further one. Printing a key shows only its ``id``.
package struct SecretKey: Hashable, Sendable, CustomStringConvertible {
    package static let byteCount = 32
    /// A sealed text is longer than its plain text by this many bytes.
    package static let overheadBytes = nonceBytes + tagBytes
    private static let nonceBytes = 12
    private static let tagBytes = 16

    package let bytes: [UInt8]

    package init?(bytes: [UInt8]) {
        guard bytes.count == Self.byteCount else { return nil }
        self.bytes = bytes
    }

    /// Reads ``text``, in either case.
    package init?(text: some StringProtocol) {
        let digits = text.utf8.prefix(2 * Self.byteCount + 1).map { Character(Unicode.Scalar($0)).hexDigitValue }
        let values = digits.compactMap { $0.map(UInt8.init) }
        guard digits.count == 2 * Self.byteCount, values.count == digits.count else { return nil }
        bytes = stride(from: 0, to: values.count, by: 2).map { values[$0] << 4 | values[$0 + 1] }
    }

    private init(checked bytes: [UInt8]) { self.bytes = bytes }

    package static func random() -> SecretKey { SecretKey(checked: randomBytes(byteCount)) }

    /// The key itself, in hexadecimal.
    package var text: String { bytes.hexadecimal }
    /// Names the key without revealing it: 16 hexadecimal digits.
    package var id: String { derived(for: "id").bytes.prefix(8).hexadecimal }
    package var description: String { "key \(id)" }

    /// Returns an independent key for a purpose (HKDF-Expand of RFC 5869, with one block).
    package func derived(for purpose: String) -> SecretKey { SecretKey(checked: hmac(Array(purpose.utf8) + [1])) }

    /// Returns a code that only a holder of this key can compute for the message and the purpose.
    package func proof(of message: [UInt8], for purpose: String) -> [UInt8] {
        derived(for: "proof " + purpose).hmac(message)
    }

    /// Checks a ``proof(of:for:)`` in constant time.
    package func accepts(_ proof: [UInt8], of message: [UInt8], for purpose: String) -> Bool {
        let expected = self.proof(of: message, for: purpose)
        return proof.count == expected.count && CRYPTO_memcmp(proof, expected, expected.count) == 0
    }

    /// Encrypts and authenticates. The result opens only with the same context, such as the name under which it is stored.
    package func seal(_ plain: [UInt8], context: [UInt8]) -> [UInt8] {
        let nonce = Self.randomBytes(Self.nonceBytes)
        var tag = [UInt8](repeating: 0, count: Self.tagBytes)
        guard let cipher = gcm(plain, nonce: nonce, context: context, tag: &tag, encrypts: true) else {
            preconditionFailure("OpenSSL refused to encrypt by AES-256-GCM")
        }
        return nonce + cipher + tag
    }

    /// Returns nil if another key or context has sealed the bytes, or if they were changed.
    package func open(_ sealed: [UInt8], context: [UInt8]) -> [UInt8]? {
        guard sealed.count >= Self.overheadBytes else { return nil }
        var tag = Array(sealed.suffix(Self.tagBytes))
        let cipher = Array(sealed.dropFirst(Self.nonceBytes).dropLast(Self.tagBytes))
        return gcm(cipher, nonce: Array(sealed.prefix(Self.nonceBytes)), context: context, tag: &tag, encrypts: false)
    }

    private func gcm(_ input: [UInt8], nonce: [UInt8], context: [UInt8], tag: inout [UInt8], encrypts: Bool) -> [UInt8]?
    {
        let cipher = EVP_CIPHER_CTX_new()
        defer {
            EVP_CIPHER_CTX_free(cipher)
            ERR_clear_error()
        }
        var output = [UInt8](repeating: 0, count: input.count)
        var rest = [UInt8](repeating: 0, count: Int(EVP_MAX_BLOCK_LENGTH))
        var count: Int32 = 0
        let tagCount = Int32(Self.tagBytes)
        guard let inputCount = Int32(exactly: input.count), let contextCount = Int32(exactly: context.count),
            EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), nil, bytes, nonce, encrypts ? 1 : 0) == 1,
            context.isEmpty || EVP_CipherUpdate(cipher, nil, &count, context, contextCount) == 1,
            input.isEmpty || EVP_CipherUpdate(cipher, &output, &count, input, inputCount) == 1,
            encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_SET_TAG, tagCount, &tag) == 1,
            EVP_CipherFinal_ex(cipher, &rest, &count) == 1,
            !encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_GET_TAG, tagCount, &tag) == 1
        else { return nil }
        return output
    }

    /// Condenses a shared secret into a key (HKDF-Extract of RFC 5869).
    static func extracted(from secret: [UInt8], salt: [UInt8]) -> SecretKey {
        SecretKey(checked: SecretKey(checked: Digest.sha256(salt)).hmac(secret))
    }

    private func hmac(_ message: [UInt8]) -> [UInt8] {
        var code = [UInt8](repeating: 0, count: Self.byteCount)
        let result = HMAC(EVP_sha256(), bytes, Int32(bytes.count), message, message.count, &code, nil)
        precondition(result != nil, "OpenSSL refused to compute an HMAC")
        return code
    }

    /// Swift's default generator reads the kernel's getrandom.
    private static func randomBytes(_ count: Int) -> [UInt8] { (0..<count).map { _ in .random(in: .min ... .max) } }
}

extension SecretKey: Codable {
    package init(from decoder: any Decoder) throws {
        guard let key = SecretKey(text: try String(from: decoder)) else {
            throw CertificateError("a key must have 64 hexadecimal digits")
        }
        self = key
    }

    package func encode(to encoder: any Encoder) throws { try text.encode(to: encoder) }
}
