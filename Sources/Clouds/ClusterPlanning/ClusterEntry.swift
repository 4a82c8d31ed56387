import IngressModel
import LaunchRecords

/// The secrets with which an admin gets into a cluster.
package struct ClusterEntry: Record {
    package var name: String
    package var machine: String
    package var host: String
    package var url: String
    /// Nil in a cluster of ``servers``, which the person's own SSH reaches.
    package var keys: ShellKeys?
    package var servers: [Server]?
    package var serverMark: String?
    /// The certificates of the cluster's authority at its creation, as PEM.
    package var authority: String?
    /// The link of the first login. It works once, within a day of the creation.
    package var link: String?
    /// The first machine's private address. It is set if ``host`` may lead to another voter, which then passes SSH on.
    package var innerAddress: String?
    package var jump: String?
    /// The voters at the creation.
    package var voters: [KnownMachine]?
    /// The addresses for DNS; nil in a cluster without public ingress nodes.
    package var addresses: [String]?
    /// The further ones of IPv6, once a report has named them.
    package var ipv6Addresses: [String]?
    package var domain: String?
    /// Whether the cluster has an ACME service.
    package var hasAcme: Bool?

    /// Returns nil while the cluster has no machine with an address.
    package init?(_ record: ClusterRecord) {
        guard let host = record.host, let url = record.url, record.keys != nil || record.servers != nil else {
            return nil
        }
        name = record.name
        machine = record.founderName
        self.host = host
        self.url = url
        keys = record.keys
        servers = record.servers
        serverMark = servers == nil ? nil : record.serverMark
        authority = record.authority
        link = record.link
        // Before the handover no engine moves the address.
        let mayHaveMoved = record.address != nil && ![.connecting, .rekeying, .installing].contains(record.step)
        innerAddress = mayHaveMoved ? record.founder?.address : nil
        jump = record.jump
        voters = record.voters
        if record.plan?.hasDoors == true || servers != nil {
            addresses = record.address.map { [$0] } ?? record.doorAddresses ?? [host]
        }
        domain = record.order.domain
        hasAcme = record.order.agree
    }

    /// Takes over what has changed since the creation.
    package mutating func follow(_ report: GrowthReport) {
        addresses = report.addresses ?? addresses
        url = report.addresses?.first.map(ClusterRecord.url) ?? url
        ipv6Addresses = report.ipv6Addresses
        domain = report.domain
        hasAcme = report.hasAcme
    }

    /// The web UI's URL below the domain.
    package var page: String? { DomainSettings(domain: domain).pageHost.map(ClusterRecord.url) }

    /// The records that the domain needs, as lines of a zone file.
    package var dns: [String]? {
        let all = (addresses ?? []) + (ipv6Addresses ?? [])
        return domain.map { PublicAddress(addresses: all, isLasting: false).dnsRecords(for: "*." + $0) }
    }
}

/// A machine as its cluster describes it to the creator.
package struct KnownMachine: Record {
    package var name: String
    /// The address at which the other machines reach it.
    package var address: String
    package var isVoter: Bool
    /// These two are nil until its node has registered.
    package var hostKey: String?
    package var runsContainers: Bool?

    package init(name: String, address: String, isVoter: Bool) {
        self.name = name
        self.address = address
        self.isVoter = isVoter
    }
}
