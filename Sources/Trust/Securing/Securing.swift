// # Securing: takes a running cluster from open to secure
//
// ```
//   gulpctl secure ── ClusterSurvey ──▶ SecuringPlanner ──▶ the next step ──▶ SecuringOrder, TrustState
//         ▲                                                                          │
//         └───────────── MachineProgress ◀── each gulpd, when it is its turn ◀───────┘
// ```
//
// No list of steps is stored. The planner derives each step from the store, so the command can end anywhere and go on later.
// A stage begins only when every machine runs with the one before, and machines of neighbouring stages understand each other.
//
// The manual is docs/operate/securing.md, and docs/contributing/decisions/secure-clusters.md gives the reasons.
import Certificates

/// The keys of `gulpctl secure`. They hold no secret, and are deleted at its end.
package enum SecuringKeys {
    package static let prefix = TrustKeys.publicPrefix + "securing/"
    /// A ``SecuringOrder``. It is under the command's lease until the first machine gets its turn.
    package static let order = prefix + "order"
    /// A ``MachineProgress`` for each name, under the order's lease.
    package static let machines = prefix + "machines/"
    /// An empty value for the name of each engine that uses a voter's credentials.
    package static let engines = prefix + "engines/"

    /// An `Envelope` for this key, with a join URL for one use.
    package static func invitation(of key: PublicKey, as role: Machine.Role) -> String {
        "\(prefix)invitations/\(key.id)/\(role.rawValue)"
    }
}

/// A person's order to secure the cluster. Every gulpd answers it with its ``MachineProgress``.
package struct SecuringOrder: Hashable, Sendable, Codable {
    /// The machines that become workers. All others become voters.
    package var workers: Set<String> = []
    /// The machines that the command does not wait for.
    package var leftOut: Set<String> = []
    /// Nil during the roll call, which changes nothing.
    package var turn: Turn?
    package var hasFreshJoinURLs = false
    /// No secret was stored in plain text after this revision.
    package var sealedRevision: Int64?

    package init() {}
}

/// The one machine that may restart, and what it does first.
package struct Turn: Hashable, Sendable, Codable {
    package enum Duty: Hashable, Sendable, Codable {
        /// Make the cluster's keyring.
        case found
        /// Join by the invitation that the sponsor, a member with the keyring, seals for this machine's key.
        case join(sponsor: String, terms: TicketTerms)
        case restart(Stage)
        /// Remove the history up to this revision from the member's state and log.
        case erase(revision: Int64)
    }

    package let machine: String
    package let duty: Duty

    package init(_ machine: String, _ duty: Duty) {
        self.machine = machine
        self.duty = duty
    }
}

/// A gulpd's report on itself. A member writes it when it has caught up after its start.
package struct MachineProgress: Hashable, Sendable, Codable {
    /// Why a machine cannot become secure as it is.
    package enum Objection: String, Sendable, Codable {
        /// It has flags for TLS or for a login.
        case ownCredentials
        /// It has no `--name`, or one that cannot be certified.
        case unusableName
    }

    package var key: PublicKey
    /// The stage with which the process has started; nil if it was not admitted then.
    package var stage: Stage?
    package var erasedRevision: Int64 = 0
    package var objection: Objection?
    /// Its folders with backups, or with the data of former members.
    package var readableFolders: [String] = []

    package init(key: PublicKey, stage: Stage?) {
        self.key = key
        self.stage = stage
    }

    package func hasDone(_ duty: Turn.Duty) -> Bool {
        switch duty {
        case .found, .join: stage != nil
        case .restart(let wanted): stage.map { $0 >= wanted } ?? false
        case .erase(let revision): erasedRevision >= revision
        }
    }
}
