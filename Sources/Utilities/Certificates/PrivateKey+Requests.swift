internal import COpenSSL

/// The forms in which a key asks a foreign authority for a certificate.
extension PrivateKey {
    /// Returns a request for a certificate of one host name (PKCS #10), in DER.
    package func signingRequest(for host: CertifiedHost) throws(CertificateError) -> [UInt8] {
        let request = X509_REQ_new()
        let names = X509V3_EXT_conf_nid(nil, nil, NID_subject_alt_name, "critical,DNS:" + host.text)
        var extensions: OpaquePointer?
        defer {
            X509_REQ_free(request)
            X509_EXTENSION_free(names)
            OPENSSL_sk_pop_free(extensions) { X509_EXTENSION_free(OpaquePointer($0)) }
        }
        guard request != nil, names != nil, X509v3_add_ext(&extensions, names, -1) != nil,
            X509_REQ_add_extensions(request, extensions) == 1, X509_REQ_set_pubkey(request, handle.pointer) == 1,
            X509_REQ_sign(request, handle.pointer, handle.digest) > 0
        else { throw CertificateError("OpenSSL cannot make a request for \(host.text)") }
        return try written { i2d_X509_REQ_bio($0, request) }
    }

    /// Signs by ES256 (RFC 7518, 3.4). The signature names no purpose, so the key must have no other use.
    package func webSignature(of message: [UInt8]) throws(CertificateError) -> [UInt8] {
        let context = EVP_MD_CTX_new()
        defer { EVP_MD_CTX_free(context) }
        var count = Int(EVP_PKEY_get_size(handle.pointer))
        var der = [UInt8](repeating: 0, count: count)
        guard publicKey.isOrdinary, EVP_DigestSignInit(context, nil, handle.digest, nil, handle.pointer) == 1,
            EVP_DigestSign(context, &der, &count, message, message.count) == 1
        else { throw CertificateError("OpenSSL cannot sign with this key") }
        let signature = der.withUnsafeBufferPointer { buffer in
            var start = buffer.baseAddress
            return d2i_ECDSA_SIG(nil, &start, count)
        }
        defer { ECDSA_SIG_free(signature) }
        guard let signature else { throw CertificateError("OpenSSL cannot read its own signature") }
        return [ECDSA_SIG_get0_r(signature), ECDSA_SIG_get0_s(signature)].flatMap { number in
            var bytes = [UInt8](repeating: 0, count: 32)
            _ = BN_bn2binpad(number, &bytes, 32)
            return bytes
        }
    }
}

/// Signs by HS256 (RFC 7518, 3.2), with a key that a foreign authority has given out.
package func webSignature(of message: [UInt8], sharedKey: [UInt8]) -> [UInt8] {
    var code = [UInt8](repeating: 0, count: 32)
    let result = HMAC(EVP_sha256(), sharedKey, Int32(clamping: sharedKey.count), message, message.count, &code, nil)
    precondition(result != nil, "OpenSSL refused to compute an HMAC")
    return code
}
