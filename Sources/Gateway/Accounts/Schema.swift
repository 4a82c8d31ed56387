extension Migrations {
    /// The tables of both databases. Times are milliseconds since 1970, and truth values are 0 or 1.
    static let accounts = Migrations(additions: [keyLimits, auditKeys], deferred: .signOn) { dialect in
        [firstTables(in: dialect) + firstRows, retiredNames + uploadTables(in: dialect)]
    }

    private static func firstTables(in dialect: Dialect) -> [Statement] {
        [
            "CREATE TABLE generation (number BIGINT NOT NULL)",
            """
            CREATE TABLE people (
                id \(sql: dialect.serialKey), email TEXT NOT NULL UNIQUE, name TEXT NOT NULL, admin BIGINT NOT NULL,
                disabled BIGINT NOT NULL DEFAULT 0, password TEXT, created_at BIGINT NOT NULL, last_login_at BIGINT)
            """,
            "CREATE TABLE organisations (name TEXT PRIMARY KEY, created_at BIGINT NOT NULL)",
            """
            CREATE TABLE members (
                person BIGINT NOT NULL REFERENCES people ON DELETE CASCADE,
                organisation TEXT NOT NULL REFERENCES organisations ON DELETE CASCADE,
                role TEXT NOT NULL, PRIMARY KEY (person, organisation))
            """,
            """
            CREATE TABLE credentials (
                digest TEXT PRIMARY KEY, person BIGINT NOT NULL REFERENCES people ON DELETE CASCADE,
                kind TEXT NOT NULL, created_at BIGINT NOT NULL, expires_at BIGINT, may_reset_until BIGINT,
                key_id TEXT UNIQUE, key_name TEXT, signing_secret TEXT, last_used_at BIGINT)
            """,
            "CREATE INDEX credentials_by_person ON credentials (person)",
            "CREATE TABLE signatures (code TEXT PRIMARY KEY, is_read BIGINT NOT NULL, expires_at BIGINT NOT NULL)",
            "CREATE TABLE attempts (account TEXT NOT NULL, address TEXT NOT NULL, expires_at BIGINT NOT NULL)",
            """
            CREATE TABLE ssh_keys (
                id TEXT PRIMARY KEY, person BIGINT NOT NULL REFERENCES people ON DELETE CASCADE, name TEXT NOT NULL,
                type TEXT NOT NULL, bits BIGINT NOT NULL, fingerprint TEXT NOT NULL, line TEXT NOT NULL,
                created_at BIGINT NOT NULL, UNIQUE (person, fingerprint))
            """,
            """
            CREATE TABLE catalogue (
                organisation TEXT NOT NULL REFERENCES organisations, name TEXT NOT NULL, summary TEXT NOT NULL,
                entry TEXT, content \(sql: dialect.bytes) NOT NULL, PRIMARY KEY (organisation, name))
            """,
            """
            CREATE TABLE audit (
                id \(sql: dialect.serialKey), time BIGINT NOT NULL, who TEXT NOT NULL, action TEXT NOT NULL,
                method TEXT NOT NULL, path TEXT NOT NULL, address TEXT, subject TEXT, organisation TEXT, detail TEXT,
                outcome TEXT NOT NULL, status BIGINT)
            """,
            "CREATE INDEX audit_by_who ON audit (who, id)",
            "CREATE INDEX audit_by_subject ON audit (subject, id)",
            "CREATE INDEX audit_by_organisation ON audit (organisation, id)",
        ]
    }

    /// The audit of release 0.2 tells which organisations were removed before this table existed.
    private static var retiredNames: [Statement] {
        [
            "CREATE TABLE removed_organisations (name TEXT PRIMARY KEY)",
            """
            INSERT INTO removed_organisations SELECT DISTINCT organisation FROM audit
            WHERE subject = organisation AND path LIKE '/v2/organisations%' AND outcome = 'done'
                AND organisation NOT IN (SELECT name FROM organisations)
            """,
        ]
    }

    private static func uploadTables(in dialect: Dialect) -> [Statement] {
        [
            """
            CREATE TABLE uploads (
                number \(sql: dialect.serialKey), who TEXT NOT NULL, id TEXT NOT NULL, bytes BIGINT NOT NULL,
                taken BIGINT NOT NULL, expires_at BIGINT NOT NULL, UNIQUE (who, id))
            """,
            """
            CREATE TABLE upload_pieces (
                upload BIGINT NOT NULL REFERENCES uploads, start BIGINT NOT NULL, data \(sql: dialect.bytes) NOT NULL,
                PRIMARY KEY (upload, start))
            """,
        ]
    }

    /// The JSON of a key's `KeyLimits`.
    private static var keyLimits: Statement {
        """
        CREATE TABLE IF NOT EXISTS key_limits (
            credential TEXT PRIMARY KEY REFERENCES credentials ON DELETE CASCADE, limits TEXT NOT NULL)
        """
    }

    /// The key by which a change was made. The row outlasts the key.
    private static var auditKeys: Statement {
        """
        CREATE TABLE IF NOT EXISTS audit_keys (
            entry BIGINT PRIMARY KEY REFERENCES audit ON DELETE CASCADE, key_id TEXT, key_name TEXT)
        """
    }

    private static var firstRows: [Statement] {
        [
            "INSERT INTO generation VALUES (1)",
            "INSERT INTO organisations VALUES ('default', \(now))",
            "INSERT INTO people (email, name, admin, created_at) VALUES ('admin@localhost', '', 1, \(now))",
            "INSERT INTO members SELECT id, 'default', 'owner' FROM people",
        ]
    }
}
