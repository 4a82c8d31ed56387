import Logging

import class EtcdClient.EtcdClient

/// A database: a SQLite file, one that gateways share through the store, or PostgreSQL.
public final class Database: Sendable {
    /// The longest time that a transaction takes, including the wait for a connection.
    public static let patience = Duration.seconds(5)

    private let pool: ConnectionPool
    let replication: Replication?

    /// Makes the pool, without connecting.
    public init(_ location: Location, migrations: Migrations) {
        pool = ConnectionPool(location, migrations: migrations)
        replication = nil
    }

    /// Makes a file that is shared through the store, without connecting to either.
    init(_ location: Location, migrations: Migrations, sharedAs role: SharingRole, in store: EtcdClient, logger: Logger)
    {
        pool = ConnectionPool(location, migrations: migrations)
        replication = Replication(role, of: pool, store: store, logger: logger)
    }

    /// Where it is.
    public var location: Location { pool.location }

    /// Waits for the first connection, even behind many dead hosts. A program that makes a single call begins with it.
    public func connect() async throws {
        try await pool.perform(.read, patience: .seconds(60)) { _ in }
        try await replication?.catchUp(patience: .seconds(60))
    }

    /// Reads from one snapshot.
    public func read<T: Sendable>(_ body: @escaping @Sendable (Transaction) throws -> T) async throws -> T {
        try await replication?.catchUp(patience: Self.patience)
        return try await pool.perform(.read, body)
    }

    /// Reads and writes while no other `write` of any process runs, so a check still holds at the commit.
    /// Writes ignore cancellation, so that the caller learns whether they have happened. The body may run more than once.
    public func write<T: Sendable>(_ body: @escaping @Sendable (Transaction) throws -> T) async throws -> T {
        try await change(.write, by: replication, body)
    }

    /// Writes beside other writers. Use it for rows that depend on no check, such as the lines of a log.
    public func append<T: Sendable>(_ body: @escaping @Sendable (Transaction) throws -> T)
        async throws -> T
    {
        try await change(.append, by: replication, body)
    }

    /// Like ``write(_:)``, for the tables that gateways do not share through the store.
    func writeOwn<T: Sendable>(_ body: @escaping @Sendable (Transaction) throws -> T) async throws -> T {
        try await change(.write, by: nil, body)
    }

    /// Whether a file has been shared through a store.
    func hasBeenShared() async throws -> Bool {
        try await location.isFile ? ReplicaFile(pool: pool).place() != nil : false
    }

    private func change<T: Sendable>(
        _ kind: Transaction.Kind, by replication: Replication?,
        _ body: @escaping @Sendable (Transaction) throws -> T
    ) async throws -> T {
        try await Task {
            guard let replication else { return try await pool.perform(kind, body) }
            return try await replication.write(body)
        }.value
    }
}
