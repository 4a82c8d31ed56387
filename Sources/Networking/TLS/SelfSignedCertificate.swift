import AtomicFiles
import COpenSSL
import Glibc
import NIOCore

/// The key pair of etcd's auto TLS. It encrypts, but proves nothing about its holder.
public enum SelfSignedCertificate {
    /// Returns `cert.pem` and `key.pem` in `folder`, and makes them unless both exist.
    ///
    /// Only the owner can read the folder and the files afterwards, also if they existed with looser modes.
    /// - Parameters:
    ///   - hosts: the names and addresses for which a new certificate is valid.
    ///   - years: its lifetime, in years of 365 days.
    public static func keyPair(in folder: String, hosts: [String], years: Int) throws(TLSError) -> TLSKeyPair {
        let files = TLSKeyPair(certificateFile: folder + "/cert.pem", keyFile: folder + "/key.pem")
        try makeFolders(folder)
        try restrict(folder, to: 0o700)
        if access(files.certificateFile, F_OK) == 0, access(files.keyFile, F_OK) == 0 {
            try restrict(files.certificateFile, to: 0o600)
            try restrict(files.keyFile, to: 0o600)
            return files
        }
        let (certificate, key) = try generate(hosts: hosts, years: years)
        // The certificate comes last, so that a crash cannot leave two files that do not match.
        unlink(files.certificateFile)
        do {
            try AtomicFile.replace(files.keyFile, with: key, mode: 0o600, isDurable: true)
            try AtomicFile.replace(files.certificateFile, with: certificate, mode: 0o600, isDurable: true)
        } catch {
            throw TLSError(.unusableSettings, error.description)
        }
        return files
    }

    private static func makeFolders(_ path: String) throws(TLSError) {
        guard access(path, F_OK) != 0 else { return }
        if let slash = path.lastIndex(of: "/"), slash != path.startIndex { try makeFolders(String(path[..<slash])) }
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw failure("make the folder", path) }
    }

    private static func restrict(_ path: String, to mode: mode_t) throws(TLSError) {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & 0o077 == 0 || chmod(path, mode) == 0 else {
            throw failure("restrict access to", path)
        }
    }

    private static func failure(_ action: String, _ path: String) -> TLSError {
        TLSError(.unusableSettings, "cannot \(action) \(path): \(String(cString: strerror(errno)))")
    }

    /// Returns a certificate and its key in PEM.
    static func generate(hosts: [String], years: Int) throws(TLSError) -> (certificate: [UInt8], key: [UInt8]) {
        ERR_clear_error()
        let generator = EVP_PKEY_CTX_new_from_name(nil, "EC", nil)
        let certificate = X509_new()
        let serial = BN_new()
        var key: OpaquePointer?
        defer {
            EVP_PKEY_CTX_free(generator)
            X509_free(certificate)
            BN_free(serial)
            EVP_PKEY_free(key)
        }
        // Dates end with the year 9999.
        let days = Int32(min(max(years, 1), 7000) * 365)
        guard let certificate, let name = X509_get_subject_name(certificate),
            EVP_PKEY_keygen_init(generator) == 1, EVP_PKEY_CTX_set_group_name(generator, "P-256") == 1,
            EVP_PKEY_generate(generator, &key) == 1,
            X509_set_version(certificate, Int(X509_VERSION_3)) == 1,
            BN_rand(serial, 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1,
            BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate)) != nil,
            // An hour back, for clients whose clocks are behind.
            X509_time_adj_ex(X509_getm_notBefore(certificate), 0, -3600, nil) != nil,
            X509_time_adj_ex(X509_getm_notAfter(certificate), days, 0, nil) != nil,
            X509_NAME_add_entry_by_txt(name, "O", MBSTRING_UTF8, "etcd", -1, -1, 0) == 1,
            X509_set_issuer_name(certificate, name) == 1, X509_set_pubkey(certificate, key) == 1,
            addExtensions(to: certificate, hosts: hosts), X509_sign(certificate, key, EVP_sha256()) > 0,
            let certificateText = written(by: { PEM_write_bio_X509($0, certificate) }),
            let keyText = written(by: { PEM_write_bio_PrivateKey($0, key, nil, nil, 0, nil, nil) })
        else { throw .unusable("cannot make a self-signed certificate") }
        return (certificateText, keyText)
    }

    private static func addExtensions(to certificate: OpaquePointer, hosts: [String]) -> Bool {
        // OpenSSL's syntax separates names by commas, and no host name has one.
        let names = Set(hosts).sorted().filter { !$0.isEmpty && !$0.contains(",") }.map { host in
            (try? SocketAddress(ipAddress: host, port: 0))?.ipAddress.map { "IP:\($0)" } ?? "DNS:\(host)"
        }
        let extensions = [
            (NID_basic_constraints, "critical,CA:FALSE"), (NID_key_usage, "critical,digitalSignature"),
            (NID_ext_key_usage, "serverAuth,clientAuth"), (NID_subject_alt_name, names.joined(separator: ",")),
        ]
        return extensions.allSatisfy { kind, value in
            guard !value.isEmpty else { return true }
            guard let made = X509V3_EXT_conf_nid(nil, nil, kind, value) else { return false }
            defer { X509_EXTENSION_free(made) }
            return X509_add_ext(certificate, made, -1) == 1
        }
    }

    private static func written(by write: (OpaquePointer) -> Int32) -> [UInt8]? {
        guard let memory = BIO_new(BIO_s_mem()) else { return nil }
        defer { BIO_free(memory) }
        guard write(memory) == 1 else { return nil }
        var bytes = [UInt8](repeating: 0, count: BIO_ctrl_pending(memory))
        return BIO_read(memory, &bytes, Int32(clamping: bytes.count)) == bytes.count ? bytes : nil
    }
}
