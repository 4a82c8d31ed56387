import Logging

extension Accounts {
    /// Deletes the audit's entries when they are older than `milliseconds`, until the task is cancelled.
    public func expireAudit(after milliseconds: Int64) async {
        repeat {
            do {
                while !Task.isCancelled, try await deleteOldestEntries(before: now - milliseconds) {}
            } catch {
                // The upkeep reports an outage of the database.
                logger.debug("the audit is not shortened now", metadata: ["error": "\(error)"])
            }
        } while (try? await Task.sleep(for: .seconds(60))) != nil
    }

    /// Looks only at the first entries, because the time has no index and logins wait for the transaction.
    ///
    /// - Returns: whether it has deleted any.
    private func deleteOldestEntries(before time: Int64) async throws -> Bool {
        try await database.append { sql in
            // Another gateway replays the deletion, and may have older entries than this one.
            let last = try sql.integer(
                "SELECT COALESCE(MAX(id), 0) FROM (SELECT id FROM audit ORDER BY id LIMIT 1000) AS oldest")
            return try sql.finds("DELETE FROM audit WHERE id <= \(last) AND time < \(time) RETURNING id")
        }
    }
}
