// Accounts keeps people, organisations, credentials, the catalogue and the audit in SQL, and serves their routes.
//
// It also tells the server who is calling. A read is checked against the `GrantCache`, so it goes on while the
// database is unreachable. A change is always checked against the database, and is recorded before it runs.
// Gateways share nothing but the database. docs/contributing/decisions/accounts.md has the reasons.

import AccountModel
import FairShares
import LaunchModel
import Logging
import REST
import Refusals
import Synchronization

import class EtcdClient.EtcdClient

/// The accounts of one gateway.
public final class Accounts: Sendable {
    let database: Database
    /// Nil in a subcommand that needs only the database.
    let store: EtcdClient?
    let logger: Logger
    let sealed: SealedColumns
    let passwords = Passwords()
    let providerCalls = Shares(each: 16, assured: 0)
    let cache = Mutex(GrantCache())
    /// The checkpoint that a shared database had last loaded when the grants were cached. Loading another one empties the
    /// cache.
    let loadOfCache = Mutex<Place?>(nil)
    /// The uses of keys that are not written yet: the time by the digest.
    let keyUses = Mutex<[String: Int64]>([:])
    /// The reason why the database is unreachable; nil while it answers.
    let outage = Mutex<String?>(nil)
    /// Asks the store who has owned a name; nil in a subcommand, which serves no keys.
    let nameLookup = Mutex<(any NameLookup)?>(nil)

    /// Makes the accounts without connecting, so a gateway can start while its database is unreachable.
    ///
    /// - Parameter store: gives the key for the database's secrets, if its cluster is secure.
    public init(at location: Location, store: EtcdClient? = nil, logger: Logger) {
        sealed = SealedColumns(store)
        database = Database(location, migrations: .accounts)
        self.store = store
        self.logger = logger
    }

    /// Makes accounts in a SQLite file that is shared with other gateways through the store.
    public init(at location: Location, sharedAs role: SharingRole, in store: EtcdClient, logger: Logger) {
        sealed = SealedColumns(store)
        database = Database(location, migrations: .accounts, sharedAs: role, in: store, logger: logger)
        self.store = store
        self.logger = logger
    }

    /// Whether this is a file that has been shared. A change that does not pass the store would make it differ from the others.
    public static func isShared(_ location: Location) async throws -> Bool {
        try await Database(location, migrations: .accounts).hasBeenShared()
    }

    /// Returns the routes. `assemblies` names an organisation's assemblies, which keep it from being deleted.
    /// `afterRemoval` deletes what goes with a removed organisation, and `afterRevocation` ends what a key has ordered.
    public func routes(
        assemblies: @escaping @Sendable (_ organisation: String) async throws -> [String],
        afterRemoval: @escaping @Sendable (_ organisation: String) async throws -> Void,
        afterRevocation: @escaping @Sendable (_ credentialID: String, _ revoker: Caller) async -> Void
    ) -> [Route] {
        let groups: [[Route]] = [
            loginRoutes, sessionRoutes, secondFactorRoutes, signOnSettingRoutes, providerRoutes, peopleRoutes,
            organisationRoutes(assemblies: assemblies, afterRemoval: afterRemoval), memberRoutes,
            keyRoutes(afterRevocation: afterRevocation),
            sshKeyRoutes, catalogueRoutes, [auditRoute, uploadRoute],
        ]
        return groups.flatMap { $0 }
    }

    /// Runs a write that changes a person or ends a credential. It holds here at once, and elsewhere within a second.
    func changeGrants<T: Sendable>(for call: Call?, _ body: @escaping @Sendable (Transaction) throws -> T)
        async throws -> T
    {
        let (result, generation) = try await write(for: call) { sql in
            (try body(sql), try sql.integer("UPDATE generation SET number = number + 1 RETURNING number"))
        }
        cache.withLock { $0.store([:], for: [], generation: generation, now: now) }
        // If this fails, the outdated grants only stay unusable until the next round.
        try? await reloadGrants()
        return result
    }
}

/// The time as the tables hold it: milliseconds since 1970.
var now: Int64 { Timestamp.now.milliseconds }
let minute: Int64 = 60_000
let day: Int64 = 24 * 60 * minute

extension SQLError: ProblemConvertible {
    /// The answer to a caller, who may be a stranger and so learns no host names or paths.
    public var problem: Problem {
        if case .failed(let reason) = self { return Problem(500, "the database refused a statement: \(reason)") }
        return .unavailable(.database, "the gateway cannot use its database now; try again, or see the gateway's log")
    }
}

extension Row {
    func time(_ column: String) throws -> Timestamp { Timestamp(milliseconds: try integer(column)) }
    func optionalTime(_ column: String) throws -> Timestamp? { isNull(column) ? nil : try time(column) }

    func choice<T: RawRepresentable<String>>(_ column: String) throws -> T {
        guard let value = T(rawValue: try text(column)) else { throw SQLError.failed("a \(column) is not known") }
        return value
    }
}

extension Problem {
    /// The conflict of a value that must be unique.
    static func taken(_ subject: RefusalCause.Subject, _ name: String, field: String, _ message: String) -> Problem {
        Problem(
            409, message, cause: RefusalCause(.nameTaken, subject, name),
            errors: [Detail(field: field, message: message)])
    }
}
