// # Certificates: the keys, certificates and identities of a secure cluster
//
// ```
//   Authority ── issues ──▶ Certificate ── names ──▶ Identity
//       │                        │
//   PrivateKey ───────────▶ PublicKey          SecretKey: seals, derives, proves
// ```
//
// All types are values that can be stored as JSON. OpenSSL does all cryptography: P-256, ECDSA and ECDH with SHA-256,
// HKDF, HMAC and AES-256-GCM. Nothing here reads a file or a clock. The module `TLS` makes the connections, and `Trust`
// has the records and calls by which a cluster hands certificates out.
internal import COpenSSL

/// A key or a certificate cannot be read or made. The text never holds a secret.
package struct CertificateError: Error, Hashable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) {
        // The next TLS failure on this thread would report OpenSSL's error as its own.
        ERR_clear_error()
        self.description = description
    }
}

/// Returns what `read` makes of these bytes in a BIO.
func reading<Value>(_ bytes: [UInt8], _ read: (OpaquePointer) -> Value?) -> Value? {
    defer { ERR_clear_error() }
    return bytes.withUnsafeBytes { buffer in
        guard let count = Int32(exactly: buffer.count), let memory = BIO_new_mem_buf(buffer.baseAddress, count) else {
            return nil
        }
        defer { BIO_free(memory) }
        return read(memory)
    }
}

/// Returns the bytes that `write` puts into a BIO.
func written(by write: (OpaquePointer) -> Int32) throws(CertificateError) -> [UInt8] {
    let memory = BIO_new(BIO_s_mem())
    defer { BIO_free(memory) }
    guard let memory, write(memory) == 1 else { throw CertificateError("OpenSSL cannot encode a key or a certificate") }
    var bytes = [UInt8](repeating: 0, count: BIO_ctrl_pending(memory))
    _ = BIO_read(memory, &bytes, Int32(clamping: bytes.count))
    return bytes
}
