internal import COpenSSL
import Digests
import Foundation

/// Owns one of OpenSSL's keys.
///
/// It is Sendable because the key is never changed after it is made, and OpenSSL allows concurrent use of such a key.
final class KeyHandle: @unchecked Sendable {
    let pointer: OpaquePointer

    init?(_ pointer: OpaquePointer?) {
        guard let pointer else { return nil }
        self.pointer = pointer
    }

    deinit { EVP_PKEY_free(pointer) }

    /// The digest that signatures by this key use. Ed25519 has its own.
    var digest: OpaquePointer? { EVP_PKEY_is_a(pointer, "ED25519") == 1 ? nil : EVP_sha256() }
}

/// A private key. Those that gulp makes are on P-256; an operator's own authority may have another kind.
package struct PrivateKey: Sendable, CustomStringConvertible {
    package let pem: String
    package let publicKey: PublicKey
    let handle: KeyHandle

    /// Makes a key.
    package init() throws(CertificateError) {
        let generator = EVP_PKEY_CTX_new_from_name(nil, "EC", nil)
        defer { EVP_PKEY_CTX_free(generator) }
        var key: OpaquePointer?
        guard EVP_PKEY_keygen_init(generator) == 1, EVP_PKEY_CTX_set_group_name(generator, "P-256") == 1,
            EVP_PKEY_generate(generator, &key) == 1, let handle = KeyHandle(key)
        else { throw CertificateError("OpenSSL cannot make a key") }
        try self.init(handle)
    }

    package init(pem: String) throws(CertificateError) {
        // Without a callback OpenSSL would ask the terminal for a pass phrase.
        let key = reading(Array(pem.utf8)) { PEM_read_bio_PrivateKey($0, nil, { _, _, _, _ in -1 }, nil) }
        guard let handle = KeyHandle(key) else {
            throw CertificateError("this is no private key in PEM, or it has a pass phrase")
        }
        try self.init(handle)
    }

    private init(_ handle: KeyHandle) throws(CertificateError) {
        self.handle = handle
        let text = try written { PEM_write_bio_PrivateKey($0, handle.pointer, nil, nil, 0, nil, nil) }
        pem = String(decoding: text, as: UTF8.self)
        publicKey = try PublicKey(of: handle.pointer)
    }

    package var description: String { "private key \(publicKey.id)" }

    /// Returns a key for another protocol, which lives as long as this one and tells nothing about it (HKDF of RFC 5869).
    package func derived(for purpose: String) -> SecretKey {
        SecretKey.extracted(from: Array(pem.utf8), salt: publicKey.der).derived(for: purpose)
    }

    /// Signs a message. The signature is valid only for the same purpose.
    package func signature(of message: [UInt8], for purpose: String) throws(CertificateError) -> [UInt8] {
        let context = EVP_MD_CTX_new()
        defer { EVP_MD_CTX_free(context) }
        let signed = signedBytes(message, purpose)
        var count = Int(EVP_PKEY_get_size(handle.pointer))
        var signature = [UInt8](repeating: 0, count: count)
        guard EVP_DigestSignInit(context, nil, handle.digest, nil, handle.pointer) == 1,
            EVP_DigestSign(context, &signature, &count, signed, signed.count) == 1
        else { throw CertificateError("OpenSSL cannot sign with this key") }
        return Array(signature.prefix(count))
    }

    /// Opens the result of ``PublicKey/seal(_:)``. Returns nil if it is for another key, or was changed.
    package func open(_ envelope: Envelope) -> [UInt8]? {
        (try? agreedKey(with: envelope.sender, salt: envelope.sender.der + publicKey.der))?
            .open(Array(envelope.sealed), context: [])
    }

    fileprivate func agreedKey(with other: PublicKey, salt: [UInt8]) throws(CertificateError) -> SecretKey {
        let context = EVP_PKEY_CTX_new_from_pkey(nil, handle.pointer, nil)
        defer { EVP_PKEY_CTX_free(context) }
        var shared = [UInt8](repeating: 0, count: 128)
        var count = shared.count
        guard EVP_PKEY_derive_init(context) == 1, EVP_PKEY_derive_set_peer(context, other.handle.pointer) == 1,
            EVP_PKEY_derive(context, &shared, &count) == 1
        else { throw CertificateError("the public key is not on the curve P-256") }
        return .extracted(from: Array(shared.prefix(count)), salt: salt)
    }
}

/// A public key.
package struct PublicKey: Hashable, Sendable {
    /// Its SubjectPublicKeyInfo.
    package let der: [UInt8]
    let handle: KeyHandle

    package init(der: [UInt8]) throws(CertificateError) {
        guard der.count <= 2048, let handle = KeyHandle(reading(der) { d2i_PUBKEY_bio($0, nil) }) else {
            throw CertificateError("this is no public key")
        }
        self.der = try written { i2d_PUBKEY_bio($0, handle.pointer) }
        // One key must have one fingerprint, or a revoked key could return in another encoding.
        guard self.der == der else { throw CertificateError("the public key is not in DER") }
        self.handle = handle
    }

    init(of key: OpaquePointer?) throws(CertificateError) {
        try self.init(der: try written { i2d_PUBKEY_bio($0, key) })
    }

    /// The fingerprint: the first 128 bits of the SHA-256 of ``der``, in hexadecimal.
    package var id: String { Digest.sha256(der).prefix(16).hexadecimal }

    /// Whether it has the one form that ``PrivateKey/init()`` gives: P-256 by name, with an uncompressed point.
    package var isOrdinary: Bool { der.count == 91 && der.starts(with: Self.ordinaryStart) }

    private static let ordinaryStart: [UInt8] = [
        0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06, 0x08, 0x2a, 0x86, 0x48,
        0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00, 0x04,
    ]

    package func accepts(_ signature: [UInt8], of message: [UInt8], for purpose: String) -> Bool {
        let context = EVP_MD_CTX_new()
        defer {
            EVP_MD_CTX_free(context)
            ERR_clear_error()
        }
        let signed = signedBytes(message, purpose)
        return EVP_DigestVerifyInit(context, nil, handle.digest, nil, handle.pointer) == 1
            && EVP_DigestVerify(context, signature, signature.count, signed, signed.count) == 1
    }

    /// Encrypts for the holder of the private key, by ECDH with a key for this one message.
    package func seal(_ plain: [UInt8]) throws(CertificateError) -> Envelope {
        let sender = try PrivateKey()
        let key = try sender.agreedKey(with: self, salt: sender.publicKey.der + der)
        return Envelope(sender: sender.publicKey, sealed: Data(key.seal(plain, context: [])))
    }

    package static func == (a: Self, b: Self) -> Bool { a.der == b.der }
    package func hash(into hasher: inout Hasher) { hasher.combine(der) }
}

/// Bytes that only the holder of one private key can read. It does not prove who has made it.
package struct Envelope: Hashable, Sendable, Codable {
    let sender: PublicKey
    let sealed: Data
}

/// Prefixes a message with its purpose. The same keys sign certificates and TLS handshakes, and the prefix keeps these
/// signatures from being valid there.
private func signedBytes(_ message: [UInt8], _ purpose: String) -> [UInt8] {
    Array("gulp \(purpose)".utf8) + [0] + message
}

extension PrivateKey: Codable {
    package init(from decoder: any Decoder) throws { try self.init(pem: String(from: decoder)) }
    package func encode(to encoder: any Encoder) throws { try pem.encode(to: encoder) }
}

extension PublicKey: Codable {
    package init(from decoder: any Decoder) throws {
        try self.init(der: Array(decoder.singleValueContainer().decode(Data.self)))
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(Data(der))
    }
}
