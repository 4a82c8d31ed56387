import LaunchModel
import REST

/// The person behind a session or a key, as the database showed them at some moment.
public struct Grant: Sendable {
    public var person: Person
    public var expiresAt: Timestamp?
    public var limits: KeyLimits?
    /// True for a session whose person must set up a second factor first.
    public var needsSecondFactor = false
    /// True for a session of `megam-gateway login-link`, by which the owner regains access.
    public var outlastsSuspension = false

    public init(person: Person, expiresAt: Timestamp?, limits: KeyLimits? = nil) {
        self.limits = limits
        self.person = person
        self.expiresAt = expiresAt
    }
}

/// The grants that are in use on one gateway, by the digest of their token. Times are milliseconds since 1970.
///
/// The database has a generation, which rises with each change of people, roles or credentials. A grant counts only
/// while no newer generation is known. The gateway asks for the generation each second and then reloads its grants.
public struct GrantCache: Sendable {
    /// Grants serve this long after the database's last answer, and are dropped this long after their last use.
    static let graceMilliseconds: Int64 = 3_600_000
    static let capacity = 20_000

    private struct Entry {
        var grant: Grant
        var generation: Int64
        var usedAt: Int64
    }

    private var entries: [String: Entry] = [:]
    private var confirmedAt: Int64 = 0
    /// The newest generation that this gateway knows of.
    public private(set) var generation: Int64 = 0

    public init() {}

    /// Returns a grant that still holds; nil if the database must be asked.
    public mutating func use(_ digest: String, now: Int64) -> Grant? {
        guard let entry = entries[digest], entry.generation == generation,
            now < min(entry.grant.expiresAt?.milliseconds ?? .max, confirmedAt + Self.graceMilliseconds)
        else { return nil }
        entries[digest]?.usedAt = now
        return entry.grant
    }

    /// Takes what the database said of `digests` at `generation`. A digest without a grant is revoked.
    public mutating func store(_ grants: [String: Grant], for digests: [String], generation: Int64, now: Int64) {
        // A slow answer must not bring back what a later change has revoked.
        guard generation >= self.generation else { return }
        self.generation = generation
        confirmedAt = now
        for digest in digests where entries.count < Self.capacity || entries[digest] != nil {
            let usedAt = entries[digest]?.usedAt ?? now
            entries[digest] = grants[digest].map { Entry(grant: $0, generation: generation, usedAt: usedAt) }
        }
    }

    /// Returns the digests whose grants were read at another generation.
    public func outdated(at generation: Int64) -> [String] {
        entries.compactMap { $1.generation == generation ? nil : $0 }
    }

    /// Drops the grants that nobody has used lately.
    public mutating func dropIdle(now: Int64) {
        entries = entries.filter { now < $1.usedAt + Self.graceMilliseconds }
    }
}
