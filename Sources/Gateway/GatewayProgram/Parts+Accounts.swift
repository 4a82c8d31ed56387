import Accounts
import ArgumentParser
import EtcdClient
import Logging
import REST
import StandardLog
import Waiting

extension Parts {
    /// Lets the accounts check and record every call, and print the link of the first run.
    ///
    /// - Parameter printsLink: false for a gateway that does not know the address for a link.
    mutating func add(_ accounts: Accounts, printsLink: Bool) {
        authenticator = accounts
        auditor = accounts
        uploads = accounts
        probes[.database] = { accounts.health }
        tasks.append { [controllers] in await accounts.run(on: controllers) }
        tasks.append { [controllers] in await accounts.keepSealed(on: controllers) }
        tasks.append { [controllers] in await accounts.writeCheckpoints(on: controllers) }
        guard printsLink else { return }
        // The link waits for the database, and the server must not wait with it.
        let (urls, listening) = AsyncStream.makeStream(of: String.self)
        onListening.append { listening.yield($0) }
        tasks.append {
            for await url in urls.prefix(1) {
                guard let link = await accounts.firstLink(baseURL: url) else { return }
                _ = ServiceProcess.show("Nobody has logged in yet. This link logs in once: \(link)\n")
            }
        }
    }
}

extension Settings {
    func databaseLocation() throws -> Location {
        do { return try Location(database) } catch { throw ValidationError("--database: \(error)") }
    }

    /// Returns nil unless the database is shared through the store. A file that has been shared stays so without the flag.
    func sharing() async throws -> SharingRole? {
        let location = try databaseLocation()
        // The gateways of a PostgreSQL database share it anyway.
        guard location.isFile else { return nil }
        if let sharingRole { return sharingRole }
        do { return try await Accounts.isShared(location) ? .join : nil } catch {
            throw SQLError.unusable("the database \(location): \(error)")
        }
    }

    /// Opens the database. It may be unreachable, but not unusable.
    ///
    /// - Parameter mustAnswer: an unreachable database is an error too.
    func openAccounts(_ logger: Logger, store: EtcdClient?, mustAnswer: Bool = false) async throws -> Accounts {
        let location = try databaseLocation()
        var accounts = Accounts(at: location, store: store, logger: logger)
        if let role = try await sharing() {
            guard let store else {
                throw Failure(description: "the database \(location) is shared, and needs the store")
            }
            accounts = Accounts(at: location, sharedAs: role, in: store, logger: logger)
        }
        do {
            if mustAnswer { try await accounts.connect() }
            try await accounts.open()
        } catch { throw SQLError.unusable("the database \(location): \(error)") }
        return accounts
    }

    /// Returns when a shared database has its accounts, so that the ingress nodes send nobody to a gateway that knows nobody.
    func waitForSharedAccounts(_ logger: Logger, store: EtcdClient) async throws {
        guard try await sharing() != nil else { return }
        let accounts = try await openAccounts(logger, store: store)
        if accounts.health.state == .ok { return }
        try await poll(every: .seconds(1), pausingFirst: true) {
            (try? await accounts.connect()) != nil || accounts.health.state == .ok
        }
    }
}
