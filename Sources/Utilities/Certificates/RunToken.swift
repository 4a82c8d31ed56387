import Foundation

/// A component's credential for clients that show no certificate, such as plain `curl`.
///
/// The component's machine signs it, so an agent needs no voter to make one. It has no date: a voter accepts it for as long
/// as that assignment is on that machine, and the machine is not revoked.
package struct RunToken: Sendable {
    package static let prefix = "gulp-run."
    private static let purpose = "run token"

    /// Always a component. It is only a claim until ``isSigned(by:)`` has confirmed it.
    package let identity: Identity
    private let signature: [UInt8]

    package init(instance: String, assignment: Int64, on machine: Machine, key: PrivateKey) throws(CertificateError) {
        identity = .component(instance: instance, assignment: assignment, on: machine)
        signature = try key.signature(of: Array(identity.uri.utf8), for: Self.purpose)
    }

    package init?(text: String) {
        guard text.utf8.count <= 8192, text.hasPrefix(Self.prefix) else { return nil }
        let parts = text.dropFirst(Self.prefix.count).split(separator: ".", omittingEmptySubsequences: false)
            .map { Data(base64Encoded: String($0)) }
        guard parts.count == 2, let uri = parts[0], let signature = parts[1],
            let identity = Identity(uri: String(decoding: uri, as: UTF8.self)), case .component = identity
        else { return nil }
        self.identity = identity
        self.signature = Array(signature)
    }

    /// The value for the header `Authorization`, or for gRPC's metadata `token`.
    package var text: String {
        Self.prefix + Data(identity.uri.utf8).base64EncodedString() + "." + Data(signature).base64EncodedString()
    }

    /// Whether this is the key of the token's machine, and has signed it.
    package func isSigned(by key: PublicKey) -> Bool {
        key.id == identity.machine?.id && key.accepts(signature, of: Array(identity.uri.utf8), for: Self.purpose)
    }
}
