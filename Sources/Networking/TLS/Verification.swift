import COpenSSL

extension TLSContext {
    /// Judges the chain that the other side has shown: OpenSSL's checks, then the revocations, the identity and the names.
    ///
    /// A failure also sets the store's error, from which OpenSSL chooses the alert for the other side.
    func verify(_ store: OpaquePointer) throws(TLSError) -> TLSIdentity {
        func refusal(_ reason: TLSError.Reason, _ text: String) -> TLSError {
            TLSError(reason, "the \(rules.isServer ? "client" : "server")'s certificate is not trusted: \(text)")
        }
        guard X509_verify_cert(store) == 1, let leaf = X509_STORE_CTX_get0_cert(store) else {
            let code = X509_STORE_CTX_get_error(store)
            throw refusal(Self.reason(for: code), String(cString: X509_verify_cert_error_string(Int(code))))
        }
        for certificate in [leaf] + elements(of: X509_STORE_CTX_get0_untrusted(store)) {
            let serialNumber = hexadecimal(X509_get0_serialNumber(certificate))
            guard revocations.serialNumbers.contains(serialNumber) else { continue }
            X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED)
            throw refusal(.revoked, "serial number \(serialNumber) is revoked")
        }
        let anchor = identityRule == nil ? nil : elements(of: X509_STORE_CTX_get0_chain(store)).last
        let identity = TLSIdentity(of: leaf, anchor: anchor)
        if let holder = identity.holder, identityRule?.isRevoked(holder) == true {
            X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED)
            throw refusal(.revoked, "\(holder) is revoked")
        }
        let wrongHolder = identityRule?.objection(to: identity.holder, own: ownIdentity)
        if let objection = wrongHolder ?? objection(toNamesOf: leaf, identity) {
            X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED)
            throw refusal(.wrongName, objection)
        }
        return identity
    }

    /// The rules for host names, as flags of OpenSSL.
    var hostFlags: UInt32 {
        rules.isLenient ? 0 : UInt32(X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS)
    }

    private func objection(toNamesOf leaf: OpaquePointer, _ identity: TLSIdentity) -> String? {
        switch rules.allowedNames {
        case .any:
            return nil
        case .commonNames(let names):
            // Swift's `==` would also accept other spellings of the same letters.
            if names.contains(where: { $0.utf8.elementsEqual(identity.commonName.utf8) }) { return nil }
            return "its common name \(identity.commonName.debugDescription) is not among the allowed ones"
        case .hostNames(let names):
            // OpenSSL would read a leading dot as "any name below".
            let isAllowed = names.contains { name in
                X509_check_ip_asc(leaf, name, 0) == 1
                    || !name.hasPrefix(".") && X509_check_host(leaf, name, name.utf8.count, hostFlags, nil) == 1
            }
            return isAllowed ? nil : "it is valid for none of the allowed host names"
        }
    }

    private static func reason(for code: Int32) -> TLSError.Reason {
        switch code {
        case X509_V_ERR_CERT_HAS_EXPIRED: .expired
        case X509_V_ERR_CERT_NOT_YET_VALID: .notYetValid
        case X509_V_ERR_INVALID_PURPOSE, X509_V_ERR_INVALID_CA, X509_V_ERR_KEYUSAGE_NO_CERTSIGN: .wrongUsage
        case X509_V_ERR_HOSTNAME_MISMATCH, X509_V_ERR_IP_ADDRESS_MISMATCH: .wrongName
        case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT, X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
            X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE, X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT,
            X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
            .unknownAuthority
        default: .badCertificate
        }
    }
}
