internal import COpenSSL
import Foundation
import Glibc

/// An X.509 certificate. Reading one verifies nothing.
package struct Certificate: Hashable, Sendable {
    package let pem: String
    package let publicKey: PublicKey
    package let validity: ClosedRange<Date>
    package let identity: Identity?
    /// The host names and IP addresses for which it may serve.
    package let hosts: [String]
    /// Whether it may sign other certificates.
    package let isAuthority: Bool

    /// Reads the first certificate of the text.
    package init(pem: String) throws(CertificateError) {
        let certificate = Self.parse(pem)
        defer { X509_free(certificate) }
        guard let certificate else { throw CertificateError("this is no certificate in PEM") }
        try self.init(certificate)
    }

    init(_ certificate: OpaquePointer) throws(CertificateError) {
        pem = String(decoding: try written { PEM_write_bio_X509($0, certificate) }, as: UTF8.self)
        publicKey = try PublicKey(of: X509_get0_pubkey(certificate))
        guard let start = Self.date(X509_get0_notBefore(certificate)),
            let end = Self.date(X509_get0_notAfter(certificate)), start <= end
        else { throw CertificateError("the certificate's dates cannot be read") }
        validity = start...end
        isAuthority = X509_check_ca(certificate) == 1
        let names = OpaquePointer(X509_get_ext_d2i(certificate, NID_subject_alt_name, nil, nil))
        defer { GENERAL_NAMES_free(names) }
        identity = Identity(uris: Self.values(GEN_URI, in: names).map { String(decoding: $0, as: UTF8.self) })
        hosts =
            Self.values(GEN_DNS, in: names).map { String(decoding: $0, as: UTF8.self) }
            + Self.values(GEN_IPADD, in: names).compactMap(CertifiedHost.text(ofAddress:))
    }

    /// Whether this key has signed it. Dates and usages are not looked at.
    package func isSigned(by key: PublicKey) -> Bool {
        let certificate = Self.parse(pem)
        defer {
            X509_free(certificate)
            ERR_clear_error()
        }
        return certificate != nil && X509_verify(certificate, key.handle.pointer) == 1
    }

    /// Whether it is time for another: a third of its life is over, or the clock was set back to before its start.
    package func isDue(at now: Date) -> Bool {
        let issued = min(validity.lowerBound + Authority.backdating, validity.upperBound)
        return now < validity.lowerBound || now > issued + validity.upperBound.timeIntervalSince(issued) / 3
    }

    /// The caller frees the result.
    static func parse(_ pem: String) -> OpaquePointer? {
        reading(Array(pem.utf8)) { PEM_read_bio_X509($0, nil, { _, _, _, _ in -1 }, nil) }
    }

    private static func date(_ time: UnsafePointer<ASN1_TIME>?) -> Date? {
        var parts = tm()
        guard time != nil, ASN1_TIME_to_tm(time, &parts) == 1 else { return nil }
        return Date(timeIntervalSince1970: TimeInterval(timegm(&parts)))
    }

    private static func values(_ wanted: Int32, in names: OpaquePointer?) -> [[UInt8]] {
        (0..<max(0, OPENSSL_sk_num(names))).compactMap { index in
            var kind: Int32 = -1
            let name = OPENSSL_sk_value(names, index)?.assumingMemoryBound(to: GENERAL_NAME.self)
            let value = GENERAL_NAME_get0_value(name, &kind)
            guard kind == wanted, let text = value?.assumingMemoryBound(to: ASN1_STRING.self) else { return nil }
            return Array(UnsafeBufferPointer(start: ASN1_STRING_get0_data(text), count: Int(ASN1_STRING_length(text))))
        }
    }
}

extension Certificate: Codable {
    package init(from decoder: any Decoder) throws { try self.init(pem: String(from: decoder)) }
    package func encode(to encoder: any Encoder) throws { try pem.encode(to: encoder) }
}

extension [Certificate] {
    /// The text of a file with all of them.
    package var pem: String { map(\.pem).joined() }
}
