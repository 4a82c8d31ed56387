import LaunchRecords

/// A gateway that serves the web UI through the ingress nodes. It writes this record under its `IP:PORT`.
///
/// The record has no lease, so the web UI outlasts a failure of the store, and a gateway can start while the store is full.
public struct PageGateway: Record {
    /// Stands for the organisation of the web UI's host name and certificates. No organisation can have this name.
    public static let owner = "@admins"

    public var node: String

    public init(node: String) { self.node = node }
}

/// The keys by which one gateway and the ingress nodes among the voters recognise each other.
public struct GatewayKeys: Record {
    /// In PEM. It has signed only ``certificate``, and its key was thrown away.
    public var authority: String
    /// The gateway and the ingress nodes both present this certificate.
    public var certificate: IngressCertificate
    /// The id of the cluster's authority when they were made. Its rotation replaces these keys too.
    public var clusterAuthority: String

    public init(authority: String, certificate: IngressCertificate, clusterAuthority: String) {
        self.authority = authority
        self.certificate = certificate
        self.clusterAuthority = clusterAuthority
    }
}
