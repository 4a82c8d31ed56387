/// Decides whether packages may be installed. `megam`, the gateway and the engine all ask it.
package struct PackageTrust: Sendable {
    /// Why packages are refused.
    package enum Refusal: Error, Hashable, CustomStringConvertible {
        case unsigned(expected: String)
        case badSignature
        case otherKey(signer: String, expected: String)
        /// The signed sums lack the file, or have another digest for it.
        case changed(file: String)

        package var description: String {
            switch self {
            case .unsigned(let expected):
                return
                    "they are not signed, but the release key \(expected) is expected; --allow-untrusted accepts them"
            case .badSignature:
                return
                    "\(SignedSums.signatureFile) does not fit \(SignedSums.sumsFile) and \(SignedSums.keyFile); fetch the release again"
            case .otherKey(let signer, let expected):
                return "the key \(signer) has signed them, but the release key \(expected) is expected; "
                    + "if the maintainer has announced a new key, name it by --release-key"
            case .changed(let file):
                return "\(file) is not the file that was signed; fetch the release again"
            }
        }
    }

    /// The fingerprint of the key that must have signed; nil for any key or none.
    package var key: String?
    /// A person accepts the packages without any check.
    package var allowsUntrusted: Bool

    package init(key: String?, allowsUntrusted: Bool) {
        self.key = key
        self.allowsUntrusted = allowsUntrusted
    }

    /// Returns the fingerprint of the key that has signed all these files; nil if they pass without a signature.
    package func signer(of files: [PackageFile], signed: SignedSums?) throws(Refusal) -> String? {
        if allowsUntrusted { return nil }
        guard let signed else {
            if let key { throw Refusal.unsigned(expected: key) }
            return nil
        }
        guard let signer = signed.signer else { throw Refusal.badSignature }
        if let key, key != signer { throw Refusal.otherKey(signer: signer, expected: key) }
        let listed = Set(PackageFile.listed(in: signed.sums))
        for file in files where !listed.contains(file) { throw Refusal.changed(file: file.name) }
        return signer
    }

    /// The notice for packages that have passed without a signature.
    package var notice: String {
        allowsUntrusted
            ? "no signature of the packages is checked, because untrusted ones are allowed"
            : "the packages are not signed, so nothing shows who has built them"
    }
}
