/// The figures of the listeners that share one certificate.
package struct SecureListenerFigures: Sendable {
    /// `client` or `peer`.
    package var name: String
    /// In seconds since 1970.
    package var certificateExpiry: Int64?
    package var rejectedConnections: UInt64

    package init(name: String, certificateExpiry: Int64?, rejectedConnections: UInt64) {
        self.name = name
        self.certificateExpiry = certificateExpiry
        self.rejectedConnections = rejectedConnections
    }
}
