import AccountModel
import Controllers
import Logging
import REST
import Waiting

extension Accounts {
    /// The state of the database at the last round. Asking costs no query.
    public var health: PartHealth {
        outage.withLock { $0 == nil } ? PartHealth(.ok) : PartHealth(.away, detail: "the gateway's log has the reason")
    }

    /// Connects and migrates. It throws only if waiting cannot help, as with a schema of a newer release.
    public func open() async throws {
        do {
            try await reloadGrants()
        } catch SQLError.unavailable(let reason) {
            setOutage(reason)
        }
    }

    /// Waits until the database is connected, or until every one of its hosts has failed.
    public func connect() async throws { try await database.connect() }

    /// Follows the changes of other gateways and deletes what has expired, until the task is cancelled.
    package func run(on controllers: ControllerBoard) async {
        var second = 0
        // The pause does not grow, because a revocation must take effect as soon as the database is back.
        await controllers.loop(.accounts, retries: .seconds(1) ... .seconds(1)).run(first: .after(.seconds(1))) {
            second += 1
            do {
                try await reloadGrants()
                // A full store refuses these, which is no outage.
                if second.isMultiple(of: 10) { try? await writeKeyUses() }
                if second.isMultiple(of: 60) { try? await keepOldestRelease() }
                if second.isMultiple(of: 60) { try await deleteExpired() }
                setOutage(nil)
            } catch {
                if !Task.isCancelled { setOutage("\(error)") }
                throw error
            }
            return .after(.seconds(1))
        }
    }

    /// Keeps the log of a shared database short, until the task is cancelled.
    package func writeCheckpoints(on controllers: ControllerBoard) async {
        guard let replication = database.replication else { return }
        await controllers.loop(.checkpoints, retries: .seconds(60) ... .seconds(120)).run(first: .after(.seconds(2))) {
            if outage.withLock({ $0 == nil }) { try await replication.shortenLog() }
            return .after(.seconds(2))
        }
    }

    func reloadGrants() async throws {
        let known = cache.withLock { $0.generation }
        let (grants, digests, generation) = try await database.read { sql in
            let generation = try sql.generation()
            let digests = self.cache.withLock { $0.outdated(at: generation) }
            return (try sql.grants(digests), digests, generation)
        }
        let loaded = database.replication?.lastLoaded.withLock { $0 }
        let isReloaded = loadOfCache.withLock { exchange(&$0, with: loaded) } != loaded
        cache.withLock { cache in
            // After a restore, the generation may have gone back, or may count other changes.
            if generation < known || isReloaded { cache = GrantCache() }
            cache.store(grants, for: digests, generation: generation, now: now)
        }
    }

    func writeKeyUses() async throws {
        let uses = keyUses.withLock { $0 }
        if uses.isEmpty { return }
        try await database.write { sql in
            try sql.spareReserve()
            for (digest, time) in uses {
                try sql.run(
                    """
                    UPDATE credentials SET last_used_at = \(time)
                    WHERE digest = \(digest) AND COALESCE(last_used_at, 0) < \(time)
                    """)
            }
        }
        keyUses.withLock { pending in pending = pending.filter { uses[$0] != $1 } }
    }

    private func deleteExpired() async throws {
        cache.withLock { $0.dropIdle(now: now) }
        try await deleteExpiredUploads()
        try await database.writeOwn { _ = try $0.run("DELETE FROM attempts WHERE expires_at < \(now)") }
        try await database.write { sql in
            // An expired key stays in its list, where its owner can see why a program is refused.
            try sql.run("DELETE FROM credentials WHERE kind <> 'key' AND expires_at < \(now)")
            try sql.run("DELETE FROM signatures WHERE expires_at < \(now)")
            if try sql.hasSignOnTables() { try sql.run("DELETE FROM spent_sign_ons WHERE expires_at < \(now)") }
        }
    }

    private func setOutage(_ reason: String?) {
        guard outage.withLock({ exchange(&$0, with: reason) }) != reason else { return }
        if let reason {
            logger.warning(
                "the database is unreachable", metadata: ["database": "\(database.location)", "error": "\(reason)"])
        } else {
            logger.info("the database is back", metadata: ["database": "\(database.location)"])
        }
    }
}
