internal import COpenSSL
import Foundation

/// A certificate authority: its certificate and its key.
package struct Authority: Sendable, Codable {
    /// Certificates begin this long before they are made, for machines whose clocks are behind.
    package static let backdating: TimeInterval = 86_400
    private static let lifetime: TimeInterval = 50 * 365 * 86_400

    package let certificate: Certificate
    package let key: PrivateKey

    /// Makes an authority that lasts for fifty years.
    package init(at now: Date) throws(CertificateError) { try self.init(named: "gulp authority", at: now) }

    /// The same with another start of its common name.
    package init(named name: String, at now: Date) throws(CertificateError) {
        key = try PrivateKey()
        certificate = try Self.sign(
            key.publicKey, name: "\(name) \(key.publicKey.id.prefix(8))", by: key, issuer: nil,
            validity: (now - 365 * 86_400)...(now + Self.lifetime),
            extensions: [
                (NID_basic_constraints, "critical,CA:TRUE,pathlen:0"), (NID_key_usage, "critical,keyCertSign,cRLSign"),
                (NID_subject_key_identifier, "hash"),
            ])
    }

    /// Takes an operator's own authority, which may be an intermediate one.
    package init(certificate: Certificate, key: PrivateKey, at now: Date) throws(CertificateError) {
        guard certificate.isAuthority else {
            throw CertificateError("the certificate may not sign others; it needs CA:TRUE and keyCertSign")
        }
        guard certificate.publicKey == key.publicKey else {
            throw CertificateError("the key does not belong to the first certificate of the file")
        }
        guard certificate.validity.contains(now) else {
            let (start, end) = (certificate.validity.lowerBound, certificate.validity.upperBound)
            throw CertificateError(
                "the certificate is valid only from \(start.ISO8601Format()) to \(end.ISO8601Format())")
        }
        self.certificate = certificate
        self.key = key
    }

    /// Issues a certificate.
    ///
    /// - Parameters:
    ///   - identity: nil for a web server, which gets no rights in the cluster.
    ///   - hosts: a certificate can serve only if it has hosts.
    package func issue(
        for key: PublicKey, identity: Identity?, hosts: [CertifiedHost], lifetime: TimeInterval, at now: Date
    ) throws(CertificateError) -> Certificate {
        // Neither a URI nor a host has a comma, which separates names in OpenSSL's syntax.
        let names = (identity.map { ["URI:\($0.uri)"] } ?? []) + hosts.map { ($0.isAddress ? "IP:" : "DNS:") + $0.text }
        let usages = (hosts.isEmpty ? [] : ["serverAuth"]) + (identity == nil ? [] : ["clientAuth"])
        guard !names.isEmpty else { throw CertificateError("a certificate needs an identity or a host") }
        // With a space in it, no client can take the common name for a host name.
        let name = String(
            decoding: (identity?.description ?? "web server").utf8.filter { $0 < 0x80 }.prefix(64), as: UTF8.self)
        return try Self.sign(
            key, name: name, by: self.key, issuer: certificate,
            validity: (now - Self.backdating)...(now + max(lifetime, 0)),
            extensions: [
                (NID_basic_constraints, "critical,CA:FALSE"), (NID_key_usage, "critical,digitalSignature"),
                (NID_ext_key_usage, usages.joined(separator: ",")),
                (NID_subject_alt_name, names.joined(separator: ",")),
                (NID_subject_key_identifier, "hash"), (NID_authority_key_identifier, "keyid,issuer"),
            ])
    }

    /// - Parameter issuer: nil for a certificate that signs itself.
    private static func sign(
        _ key: PublicKey, name: String, by signer: PrivateKey, issuer: Certificate?, validity: ClosedRange<Date>,
        extensions: [(kind: Int32, value: String)]
    ) throws(CertificateError) -> Certificate {
        let made = X509_new()
        let parent = issuer.flatMap { Certificate.parse($0.pem) }
        let serial = BN_new()
        defer {
            X509_free(made)
            X509_free(parent)
            BN_free(serial)
        }
        var context = X509V3_CTX()
        X509V3_set_ctx(&context, parent ?? made, made, nil, nil, 0)
        func add(_ kind: Int32, _ value: String) -> Bool {
            guard let addition = X509V3_EXT_conf_nid(nil, &context, kind, value) else { return false }
            defer { X509_EXTENSION_free(addition) }
            return X509_add_ext(made, addition, -1) == 1
        }
        guard let made, let subject = X509_get_subject_name(made), X509_set_version(made, Int(X509_VERSION_3)) == 1,
            BN_rand(serial, 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1,
            BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(made)) != nil,
            ASN1_TIME_set(X509_getm_notBefore(made), seconds(validity.lowerBound)) != nil,
            ASN1_TIME_set(X509_getm_notAfter(made), seconds(validity.upperBound)) != nil,
            X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, name, -1, -1, 0) == 1,
            X509_set_issuer_name(made, X509_get_subject_name(parent ?? made)) == 1,
            X509_set_pubkey(made, key.handle.pointer) == 1, extensions.allSatisfy(add),
            X509_sign(made, signer.handle.pointer, signer.handle.digest) > 0
        else { throw CertificateError("OpenSSL cannot make a certificate for \(name)") }
        return try Certificate(made)
    }

    /// A certificate's dates end with the year 9999.
    private static func seconds(_ date: Date) -> time_t {
        time_t(min(max(date.timeIntervalSince1970, 0), 253_402_300_799))
    }
}
