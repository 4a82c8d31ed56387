import Certificates
import EtcdClient

/// The keys of the store whose values one derived key seals.
package struct Scope: Hashable, Sendable, Codable {
    /// The raw values are part of the derivation, so they never change.
    package enum Kind: String, Sendable, Codable, CaseIterable {
        /// A node's assignments, preflights and reports, and an ingress node's certificates.
        case node
        /// An assembly's specification, revisions, files, state, former secrets, CAMP origin, deployments and settings.
        case assembly
        /// An assembly's events, which its components can read through their agent.
        case events
        /// One stored secret and its record. The name is `ASSEMBLY/SECRET`.
        case secret
        /// The records that the hosts of an assembly's TOSCA scripts exchange.
        case lifecycle
        /// Requests, trials, incidents and their messages.
        case requests
        /// CAMP's plans and their contents.
        case plans
        /// The analytics' record and presence, which have its token.
        case analytics
        /// The gateway's catalogue, uploads and signing keys, which are stored in its database, and the log by which gateways share that.
        case catalogue
        /// The credentials for clouds, registries, repositories and channels, the recovery key, and the records of the clusters that this one has created.
        case cloud
        /// The private keys of routes, of their authority and of the ACME account.
        case certificates
    }

    /// No valid name is this long. A longer one is cut, which keeps the calls for keys small.
    private static let maxNameBytes = 256

    package let kind: Kind
    /// Empty for a kind that has only one scope.
    package let name: String

    package init(_ kind: Kind, _ name: String = "") {
        self.kind = kind
        self.name = name
    }

    /// Returns nil for a key whose value is stored as it is. `LaunchModel` defines the keys, and a test compares the two.
    package init?(key: some Collection<UInt8>) {
        let slash = UInt8(ascii: "/")
        guard key.first == slash else { return nil }
        let parts = key.dropFirst().split(separator: slash, maxSplits: 3, omittingEmptySubsequences: false)
            .map { String(decoding: $0.prefix(Self.maxNameBytes), as: UTF8.self) }
        guard parts.count >= 3 else { return nil }
        let rest = parts.count == 4 ? parts[3] : ""
        switch (parts[0], parts[1], parts[2]) {
        case ("megam", "agents", let node) where rest.hasPrefix("assignments/") || rest.hasPrefix("preflights/"),
            ("megam", "agents", let node) where rest.hasPrefix("certificates/"):
            self.init(.node, node)
        case ("megam", "reports", let node): self.init(.node, node)
        case ("megam", "assemblies", let assembly) where rest.hasPrefix("events/"): self.init(.events, assembly)
        case ("megam", "assemblies", let assembly) where Self.sealedRecords.contains(rest.prefix { $0 != "/" }):
            self.init(.assembly, assembly)
        // The organisation comes first in these keys, and then the assembly.
        case ("megam", "deployments", _), ("megam", "deployment-orders", _), ("megam", "deployment-logs", _),
            ("megam", "waiting-settings", _), ("megam", "git-sources", _), ("megam", "git-statuses", _):
            self.init(.assembly, String(rest.prefix { $0 != "/" }))
        case ("megam", "trial-revisions", let assembly): self.init(.assembly, assembly)
        case ("megam", "secrets", let assembly) where parts.count == 4,
            ("app", let assembly, "secrets") where parts.count == 4:
            self.init(.secret, "\(assembly)/\(rest)")
        case ("app", let assembly, "lifecycle") where parts.count == 4: self.init(.lifecycle, assembly)
        case ("megam", "requests", _), ("megam", "incidents", "records"), ("megam", "incidents", "outbox"),
            ("megam", "trials", _):
            self.init(.requests)
        case ("megam", "incidents", "channels"): self.init(.cloud)
        case ("megam", "analytics", _): self.init(.analytics)
        case ("megam", "cloud", "credentials"), ("megam", "cloud", "clusters"): self.init(.cloud)
        case ("megam", "registries", _), ("megam", "git-logins", _), ("megam", "upkeep", "recovery"): self.init(.cloud)
        case ("megam", "hosts", "keys"): self.init(.certificates)
        case ("camp", "plans", _), ("camp", "contents", _): self.init(.plans)
        case ("camp", "accounts", _): self.init(.catalogue)
        default: return nil
        }
    }

    /// The names of an assembly's records that are sealed. `state` is among them because it quotes commands and the last
    /// lines of logs.
    private static let sealedRecords: Set<Substring> = [
        "spec", "revisions", "sources", "former-secrets", "camp", "state", "drill", "previews",
    ]

    /// A user who may read all of these ranges gets the scope's key. Nil if no right of the store gives it.
    package var ranges: [KeyRange]? {
        switch kind {
        case .node: [.prefix("/megam/agents/\(name)/"), .prefix("/megam/reports/\(name)/")]
        case .assembly: [.prefix("/megam/assemblies/\(name)/")]
        case .events: [.prefix("/megam/assemblies/\(name)/events/")]
        case .secret: [.key("/megam/secrets/\(name)")]
        case .lifecycle: [.prefix("/app/\(name)/lifecycle/")]
        case .requests: [.prefix("/megam/requests/")]
        case .plans: [.prefix("/camp/plans/"), .prefix("/camp/contents/")]
        case .analytics: [.prefix("/megam/analytics/")]
        case .catalogue, .cloud, .certificates: nil
        }
    }

    /// Derives this scope's key from the key of its kind.
    package func key(fromKindKey key: SecretKey) -> SecretKey { key.derived(for: "scope " + name) }
}

extension Scope.Kind {
    /// Derives the key from which those of all scopes of this kind follow.
    package func key(fromSealingKey key: SecretKey) -> SecretKey { key.derived(for: "values of " + rawValue) }
}
