import LaunchRecords

/// The store's keys for host names and certificates.
public enum HostKeys {
    public static let root = Keys.root + "hosts/"

    public static let claims = KeyKind.claim.key()
    /// ``RouteClaim``.
    public static func claim(_ assembly: String) -> String { claims + assembly }

    public static let names = KeyKind.host.key()
    /// ``HostRecord``.
    public static func name(_ host: String) -> String { names + host }

    public static let own = KeyKind.ownCertificate.key()
    /// The ``CertificateFacts`` of an organisation's own certificate.
    public static func own(_ name: String, of organisation: String) -> String { "\(own)\(organisation)/\(name)" }

    /// ``DomainSettings``.
    public static let domain = KeyKind.domain.key()
    /// ``PublicAddress``.
    public static let entrance = KeyKind.entrance.key()

    public static let gateways = KeyKind.gateway.key()
    /// ``PageGateway``.
    public static func gateway(_ address: String) -> String { gateways + address }

    /// ``AcmeSettings``.
    public static let acme = KeyKind.acme.key()
    /// ``AcmeAccount``.
    public static let account = KeyKind.account.key()
    /// ``RouteAuthority``.
    public static let authority = KeyKind.authority.key()

    /// Prefix of all private keys. A secure cluster seals their values.
    public static let secrets = KeyKind.privateKey.key()
    /// ``SecretText``: the account's key, the key of its external account, and the authority's key.
    public static let accountKey = secrets + "account"
    public static let externalKey = secrets + "external"
    public static let authorityKey = secrets + "authority"

    public static let gatewayKeys = secrets + "gateways/"
    /// ``GatewayKeys``.
    public static func gatewayKeys(_ address: String) -> String { gatewayKeys + address }

    /// The `IngressCertificate` of an organisation's own certificate.
    public static func ownKey(_ name: String, of organisation: String) -> String {
        "\(secrets)own/\(organisation)/\(name)"
    }

    /// The `IngressCertificate` that ACME or the authority has issued for a host.
    public static func issuedKey(_ host: String, by source: CertificateFacts.Source) -> String {
        "\(secrets)\(source.rawValue)/\(host)"
    }
}

/// A private key.
public struct SecretText: Record {
    public var text: String

    public init(_ text: String) { self.text = text }
}

/// The authority that signs the certificates of routes. Nothing in the cluster trusts it.
public struct RouteAuthority: Record {
    /// The fingerprint of its key.
    public var id: String
    /// In PEM.
    public var certificate: String

    public init(id: String, certificate: String) {
        self.id = id
        self.certificate = certificate
    }
}

extension Timestamp {
    /// Returns a later or an earlier time. The store may hold any number, so the sum wraps and does not trap.
    package func adding(seconds: Int64) -> Timestamp { Timestamp(milliseconds: milliseconds &+ seconds &* 1_000) }
}
