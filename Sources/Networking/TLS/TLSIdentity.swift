import COpenSSL
import Certificates
import NIOCore

/// The names in a verified certificate. It is read once for each connection, and is one pointer to pass around.
public final class TLSIdentity: Sendable {
    /// One field of a certificate's subject.
    public struct Field: Sendable, Hashable {
        /// The short name, such as `CN`, `O` or `OU`; the dotted number for a field without one.
        public let name: String
        public let value: String
    }

    /// The subject's last `CN`, as in Go; empty if it has none.
    public let commonName: String
    public let subject: [Field]
    /// In upper-case hexadecimal, as `openssl x509 -serial` prints it.
    public let serialNumber: String
    public let dnsNames: [String]
    public let ipAddresses: [String]
    public let uris: [String]
    /// The identity in a secure cluster. It is nil unless an ``IdentityRule`` has judged the certificate, because any
    /// other authority could write such a URI too.
    package let holder: Identity?
    /// The fingerprint of the trusted authority at the end of the chain.
    let anchor: [UInt8]

    /// - Parameter anchor: the cluster's authority that has signed it; nil outside a secure cluster.
    init(of certificate: OpaquePointer, anchor: OpaquePointer? = nil) {
        self.anchor = anchor.map(keyFingerprint) ?? []
        let name = X509_get_subject_name(certificate)
        subject = (0..<max(0, X509_NAME_entry_count(name))).compactMap { Self.field(X509_NAME_get_entry(name, $0)) }
        commonName = subject.last { $0.name == "CN" }?.value ?? ""
        serialNumber = hexadecimal(X509_get0_serialNumber(certificate))

        let alternatives = OpaquePointer(X509_get_ext_d2i(certificate, NID_subject_alt_name, nil, nil))
        defer { GENERAL_NAMES_free(alternatives) }
        func values(of wanted: Int32) -> [[UInt8]] {
            elements(of: alternatives).compactMap { element in
                var kind: Int32 = -1
                let value = GENERAL_NAME_get0_value(UnsafePointer(element), &kind)
                guard kind == wanted, let text = value?.assumingMemoryBound(to: ASN1_STRING.self) else { return nil }
                return Array(
                    UnsafeBufferPointer(start: ASN1_STRING_get0_data(text), count: Int(ASN1_STRING_length(text))))
            }
        }
        dnsNames = values(of: GEN_DNS).map { String(decoding: $0, as: UTF8.self) }
        uris = values(of: GEN_URI).map { String(decoding: $0, as: UTF8.self) }
        holder = anchor == nil ? nil : Identity(uris: uris)
        ipAddresses = values(of: GEN_IPADD).compactMap {
            try? SocketAddress(packedIPAddress: ByteBuffer(bytes: $0), port: 0).ipAddress
        }
    }

    private static func field(_ entry: OpaquePointer?) -> Field? {
        var text: UnsafeMutablePointer<UInt8>?
        let length = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry))
        guard length >= 0 else {
            ERR_clear_error()
            return nil
        }
        defer { COpenSSL_free(text) }
        let value = String(decoding: UnsafeBufferPointer(start: text, count: Int(length)), as: UTF8.self)
        let object = X509_NAME_ENTRY_get_object(entry)
        if OBJ_obj2nid(object) != NID_undef, let name = OBJ_nid2sn(OBJ_obj2nid(object)) {
            return Field(name: String(cString: name), value: value)
        }
        var number = [CChar](repeating: 0, count: 128)
        OBJ_obj2txt(&number, Int32(number.count), object, 1)
        return Field(name: String(terminated: number), value: value)
    }
}

/// The elements of one of OpenSSL's stacks, which still owns them.
func elements(of stack: OpaquePointer?) -> [OpaquePointer] {
    (0..<max(0, OPENSSL_sk_num(stack))).compactMap { OpaquePointer(OPENSSL_sk_value(stack, $0)) }
}

/// The SHA-256 of a certificate's public key.
func keyFingerprint(of certificate: OpaquePointer) -> [UInt8] {
    var digest = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
    var count: UInt32 = 0
    X509_pubkey_digest(certificate, EVP_sha256(), &digest, &count)
    return Array(digest.prefix(Int(count)))
}

func hexadecimal(_ integer: UnsafePointer<ASN1_INTEGER>?) -> String {
    guard let number = ASN1_INTEGER_to_BN(integer, nil) else { return "" }
    defer { BN_free(number) }
    guard let text = BN_bn2hex(number) else { return "" }
    defer { COpenSSL_free(text) }
    return String(cString: text)
}

extension String {
    /// The text of a buffer that a C function has filled.
    init(terminated characters: [CChar]) {
        self.init(decoding: characters.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}
