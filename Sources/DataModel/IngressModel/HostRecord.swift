import LaunchRecords

/// The owner and the certificates of a host name, written by the leading engine.
public struct HostRecord: Record {
    /// A host stays its organisation's for this long after its last route, because DNS still leads to the ingress nodes. Its
    /// certificate stays too, so that a relaunch does not count against the weekly limits of ACME.
    private static let reservedSeconds: Int64 = 7 * 86_400
    /// Browsers keep a session of 14 days under the web UI's former name, where an application could read it.
    private static let reservedSecondsOfPage: Int64 = 15 * 86_400

    public var organisation: String
    /// Set while no route has the host.
    public var unusedSince: Timestamp?
    /// The certificate that the ingress nodes get.
    public var served: CertificateFacts?
    /// The certificates that ACME and the authority have issued, served or not.
    public var acme, authority: CertificateFacts?
    public var attempts: Attempts?
    /// A person has asked for a new certificate.
    public var isRenewalWanted: Bool?
    /// Why the host lacks the certificate that its routes ask for, or will soon.
    public var problem: Cause?
    /// Set while the name does not lead to the cluster's ``PublicAddress``, as the leading engine finds it in DNS.
    public var dnsProblem: Cause?
    /// The name is free. The record only keeps its ``attempts``, which the ACME service goes on counting.
    public var isReleased: Bool?

    public init(organisation: String) { self.organisation = organisation }

    /// Returns the first record for the host's next owner, which may be the same organisation after it has released the
    /// host. It keeps the attempts that count against limits, and nothing about the former owner.
    package func passed(to organisation: String) -> HostRecord {
        var next = HostRecord(organisation: organisation)
        next.attempts = attempts
        next.attempts?.failure = nil
        next.attempts?.failures = 0
        next.attempts?.pausedUntil = nil
        return next
    }

    public var reservedUntil: Timestamp? {
        unusedSince?.adding(
            seconds: organisation == PageGateway.owner ? Self.reservedSecondsOfPage : Self.reservedSeconds)
    }

    /// Returns the store's key of the served chain and key.
    public func servedKey(of host: String) -> String? {
        served.map { facts in
            facts.name.map { HostKeys.ownKey($0, of: organisation) } ?? HostKeys.issuedKey(host, by: facts.source)
        }
    }
}

/// The public facts about a certificate.
public struct CertificateFacts: Record {
    public enum Source: String, Codable, Sendable, CaseIterable { case acme, authority, own }

    public var source: Source
    /// The fingerprint of its key.
    public var id: String
    /// The name under which an organisation has added its own.
    public var name: String?
    /// The directory of the ACME service, or the id of the authority.
    public var origin: String?
    /// It may have wildcards, such as `*.example.com`.
    public var hosts: [String]
    public var issuer: String
    public var notBefore, notAfter: Timestamp

    public init(_ source: Source, id: String, hosts: [String], issuer: String, validity: ClosedRange<Timestamp>) {
        self.source = source
        self.id = id
        self.hosts = hosts
        self.issuer = issuer
        notBefore = validity.lowerBound
        notAfter = validity.upperBound
    }

    /// After two thirds of its lifetime. An organisation's own counts as due only in its last two weeks.
    public var renewsAt: Timestamp {
        let third = (notAfter.milliseconds &- notBefore.milliseconds) / 3_000
        return notAfter.adding(seconds: -(source == .own ? min(third, 14 * 86_400) : third))
    }

    /// Returns the names by which a certificate can cover a host. A wildcard stands for exactly one label.
    public static func names(covering host: String) -> [String] {
        [host] + (host.firstIndex(of: ".").map { ["*" + host[$0...]] } ?? [])
    }
}

/// The recent calls to an ACME service about one host, or about the account. The next engine keeps its pauses.
public struct Attempts: Record {
    public var directory: String
    /// The ``AcmeSettings/agreedAt`` of the last attempt.
    public var settings: Timestamp
    /// The starts of the attempts of the last three hours.
    public var begun: [Timestamp] = []
    /// The successes of the last week.
    public var succeeded: [Timestamp] = []
    /// The last attempt has no result yet.
    public var isUnderWay: Bool?
    /// The failures since the last success, and the last one's cause.
    public var failures = 0
    public var failure: Cause?
    /// The end of the back-off, which a person may cut short.
    public var pausedUntil: Timestamp?
    /// The end of the pause that the service has asked for.
    public var limitedUntil: Timestamp?

    public init(_ settings: AcmeSettings) {
        directory = settings.directory
        self.settings = settings.agreedAt
    }
}
