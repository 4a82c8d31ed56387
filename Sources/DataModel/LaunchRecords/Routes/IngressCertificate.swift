/// The certificate and key with which an ingress node serves one host name. The leading engine writes a copy
/// for each ingress node.
public struct IngressCertificate: Record {
    /// In PEM, the host's own certificate first. It may be a wildcard's, and serves only the host of its key.
    public var chain: String
    /// In PEM, without a pass phrase.
    public var key: String

    public init(chain: String, key: String) {
        self.chain = chain
        self.key = key
    }

    /// The chain and then the key, without empty lines.
    public var pem: String { (chain + "\n" + key).split(whereSeparator: \.isNewline).map { $0 + "\n" }.joined() }
}

/// The cluster's settings that every ingress node needs. The leading engine writes a copy for each, which a worker can read too.
public struct IngressChallenge: Record {
    /// The thumbprint of the ACME account's key (RFC 7638), in base64url; empty without an account. It is no secret. The
    /// ingress node answers every HTTP-01 challenge with `TOKEN.THUMBPRINT`.
    public var thumbprint: String
    /// The addresses and ranges of the balancers whose word on a client counts; nil for none.
    public var trustedProxies: [String]?
    /// These balancers begin each connection with a header of the PROXY protocol.
    public var proxyProtocol: Bool?
    /// The ingress node also listens on IPv6; nil for false.
    public var ipv6: Bool?

    public init(thumbprint: String) { self.thumbprint = thumbprint }
}
