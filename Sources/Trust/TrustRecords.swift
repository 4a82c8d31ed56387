import Certificates
import EtcdClient
import Foundation

/// The keys of a secure cluster's records. Only voters and root write them.
package enum TrustKeys {
    package static let prefix = "/gulp/trust/"
    /// Every machine and program may read and watch the keys below this.
    package static let publicPrefix = prefix + "public/"
    /// A ``TrustState``. An open cluster lacks it.
    package static let state = publicPrefix + "state"
    /// A ``Revocation`` for each ``Identity/revocationID``.
    package static let revoked = publicPrefix + "revoked/"
    /// A ``MachineRecord`` for each name.
    package static let machines = prefix + "machines/"
    /// A ``PersonRecord`` for each id.
    package static let people = prefix + "people/"
    /// A ``TicketRecord`` for each id.
    package static let tickets = prefix + "tickets/"
    /// A ``SealedKeyring``.
    package static let keyring = prefix + "keyring"

    /// The start of the keys of a node's assignments, which `LaunchModel` defines. The instance follows.
    package static func assignments(of node: String) -> String { "/megam/agents/\(node)/assignments/" }
}

/// How far a cluster has come from open to secure. A cluster that was founded by a secure URL is always ``secure``.
package enum Stage: Int, Sendable, Codable, Comparable {
    /// Machines have certificates. Ports accept both plain and TLS connections, and plain ones are dialled.
    case admitted = 1
    /// TLS is dialled, and runs begin with their own users and credentials. Plain callers still get in.
    case encrypted
    /// Ports accept only TLS, rights follow from identities, and values are sealed.
    case closed
    /// No run and no history of the open cluster is left.
    case secure

    package static func < (a: Stage, b: Stage) -> Bool { a.rawValue < b.rawValue }
}

/// The facts about a secure cluster that are no secret.
package struct TrustState: Hashable, Sendable, Codable {
    package var stage: Stage
    /// The keyring's version. A machine with another version renews its certificate.
    package private(set) var version: Int
    /// The fingerprint of the authority that signs.
    package private(set) var authority: String
    package private(set) var trusted: [Certificate]
    package private(set) var rotation: Rotation
    package private(set) var sealingKeyID: String
    /// The start of the join URLs, without a secret; nil if they name members.
    package var discoveryURL: String?

    package init(of keyring: Keyring, stage: Stage, discoveryURL: String?) {
        self.stage = stage
        version = keyring.version
        authority = keyring.authority.key.publicKey.id
        trusted = keyring.trusted
        rotation = keyring.rotation
        sealingKeyID = keyring.sealingKey.id
        self.discoveryURL = discoveryURL
    }
}

/// The authority's record of an admitted machine. It is deleted when the machine is revoked, which frees the name.
package struct MachineRecord: Hashable, Sendable, Codable {
    package var machine: Machine
    package var publicKey: PublicKey
    /// The hosts in its certificate.
    package var hosts: [String]
    /// The labels of its URL. The labels that a worker gives itself do not count.
    package var labels: [String: String]
    package var admitted: Date
    /// The keyring's version that the machine has confirmed.
    package var version: Int

    package init(
        machine: Machine, publicKey: PublicKey, hosts: [String], labels: [String: String], admitted: Date, version: Int
    ) {
        self.machine = machine
        self.publicKey = publicKey
        self.hosts = hosts
        self.labels = labels
        self.admitted = admitted
        self.version = version
    }
}

/// A certificate that was given to a person.
package struct PersonRecord: Hashable, Sendable, Codable {
    package var name: String
    package var id: String
    package var expires: Date
    /// The fingerprint of the authority that has signed it.
    package var authority: String

    package init(name: String, id: String, expires: Date, authority: String) {
        self.name = name
        self.id = id
        self.expires = expires
        self.authority = authority
    }
}

/// The end of a machine's or a person's key. It is never taken back.
package struct Revocation: Hashable, Sendable, Codable {
    package var id: String
    package var name: String
    /// Nil for a person.
    package var role: Machine.Role?
    package var time: Date

    package init(id: String, name: String, role: Machine.Role?, time: Date) {
        self.id = id
        self.name = name
        self.role = role
        self.time = time
    }
}

/// The terms on which a join URL admits machines.
package struct TicketTerms: Hashable, Sendable, Codable {
    package var role: Machine.Role
    package var labels: [String: String]
    package var expires: Date?
    /// Whether it admits one machine only.
    package var isForOneUse: Bool
    /// The only name that it admits; nil for any name.
    package var machine: String?

    package init(role: Machine.Role, labels: [String: String] = [:], expires: Date? = nil, isForOneUse: Bool = false) {
        self.role = role
        self.labels = labels
        self.expires = expires
        self.isForOneUse = isForOneUse
    }
}

/// The secret of a join URL, sealed, and its terms.
package struct TicketRecord: Sendable, Codable {
    private static let purpose = "ticket"

    /// The secret's id.
    package let id: String
    package var terms: TicketTerms
    package let created: Date
    /// The id of the machine that has used up a ticket for one use.
    package var usedBy: String?
    private let keyID: String
    private let sealed: Data

    package init(_ secret: SecretKey, terms: TicketTerms, created: Date, keyring: Keyring) {
        id = secret.id
        self.terms = terms
        self.created = created
        keyID = keyring.sealingKey.id
        sealed = Data(keyring.sealingKey.derived(for: Self.purpose).seal(secret.bytes, context: Array(id.utf8)))
    }

    package func secret(by keyring: Keyring) -> SecretKey? {
        keyring.sealingKey(id: keyID)?.derived(for: Self.purpose).open(Array(sealed), context: Array(id.utf8))
            .flatMap(SecretKey.init(bytes:))
    }
}

extension EtcdClient {
    /// Returns nil if the cluster is open.
    package func trustState(isSerializable: Bool = false) async throws -> TrustState? {
        try await trustRecords(TrustState.self, in: .key(TrustKeys.state), isSerializable: isSerializable).first
    }

    /// Reads all records of one kind, such as those under ``TrustKeys/machines``.
    package func trustRecords<Record: Decodable>(
        _ type: Record.Type = Record.self, in range: KeyRange, isSerializable: Bool = false
    ) async throws -> [Record] {
        var options = GetOptions()
        options.isSerializable = isSerializable
        return try await get(range, options: options).kvs.map { try $0.trustRecord() }
    }
}

extension KeyValue {
    /// Reads the value as a record of this module.
    package func trustRecord<Record: Decodable>(_ type: Record.Type = Record.self) throws -> Record {
        do { return try TrustJSON.value(from: value) } catch {
            throw TrustRefusal.unreadableRecord(key: String(decoding: key, as: UTF8.self))
        }
    }
}
