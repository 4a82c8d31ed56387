import Controllers
import Waiting

extension Accounts {
    /// Deletes the audit's entries when they are older than `milliseconds`, until the task is cancelled.
    package func expireAudit(after milliseconds: Int64, on controllers: ControllerBoard) async {
        await controllers.loop(.audit, retries: .seconds(5) ... .seconds(60)).run {
            while !Task.isCancelled, try await deleteOldestEntries(before: now - milliseconds) {}
            return .after(.seconds(60))
        }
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
