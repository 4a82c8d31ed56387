import AccountModel
import REST

/// A try of a password. It counts as wrong from its start, so that tries in parallel gain nothing.
///
/// Gateways that share their database through the store count separately, so that a stranger's tries need no space there.
struct Attempt {
    /// A digest, because people sometimes type their password in place of their email.
    private let account: String
    private let network: ClientNetwork

    init(email: String, address: String) {
        account = Cryptography.digest(of: email)
        network = ClientNetwork(address)
    }

    /// Counts the try, or throws if there were too many. It does not look whether the account exists.
    func admit(in sql: Transaction) throws {
        // A single address reaches its own limit long before it can lock a person out everywhere.
        let address = network.name
        var limits: [(Statement, Int64)] = [
            ("account = \(account) AND address = \(address)", 5), ("account = \(account)", 50),
            ("address = \(address)", 50),
        ]
        // A /48 may be one attacker's or a whole provider's, so its limits are looser.
        if let site = network.sitePrefix.map({ $0 + "%" }) {
            limits += [("account = \(account) AND address LIKE \(site)", 20), ("address LIKE \(site)", 200)]
        }
        for (condition, limit) in limits {
            let blocking = try sql.run(
                """
                SELECT expires_at FROM attempts WHERE \(sql: condition) AND expires_at > \(now)
                ORDER BY expires_at DESC LIMIT 1 OFFSET \(limit - 1)
                """)
            if let end = try blocking.first?.integer("expires_at") {
                throw Problem.tooMany("wrong passwords", seconds: Int(max(0, end - now) / 1_000) + 1)
            }
        }
        try sql.run("INSERT INTO attempts VALUES (\(account), \(address), \(now + 5 * minute))")
    }

    /// Forgets this try and the earlier ones from the same network.
    func succeed(in sql: Transaction) throws {
        try sql.run("DELETE FROM attempts WHERE account = \(account) AND address = \(network.name)")
    }
}

extension Problem {
    static func tooMany(_ things: String, seconds: Int) -> Problem {
        var problem = Problem(429, "too many \(things); try again in \(seconds) s")
        problem.retryAfterSeconds = seconds
        return problem
    }
}
