import Certificates

/// Decides which holders of a secure cluster's certificates may be at the other end of a connection.
///
/// It takes the place of the check of host names, so a machine is still accepted after its address has changed. The rule
/// also applies to open connections: they end within seconds if the holder is revoked or its authority is dropped.
package struct IdentityRule: Sendable, Hashable {
    package enum Holders: Sendable, Hashable {
        /// Any trusted certificate, also one without an identity. The service decides what it may do.
        case anybody
        /// The gulpd of a machine that was admitted as a voter.
        case voters
        /// For a client of the store: ``voters``, or the gulpd of the machine that the client's own certificate names.
        /// A client without an identity of its own checks the host name, as if it had no rule.
        case store
        /// The gulpd of this node.
        case node(String)
        /// This program, on any voter.
        case program(Identity.Program)
        /// The gulpd of this node, which must have been admitted as a voter.
        case voter(String)
    }

    package var holders: Holders
    package var revoked: RevokedKeys?

    package init(_ holders: Holders, revoked: RevokedKeys? = nil) {
        self.holders = holders
        self.revoked = revoked
    }

    /// Applies all rules of this process to its open connections now. Call it after a change of revocations or authorities.
    package static func reviewOpenConnections() { OpenConnections.reviewSoon() }

    func isRevoked(_ holder: Identity?) -> Bool {
        guard let holder, let revoked else { return false }
        return revoked.contains(holder)
    }

    /// Returns the reason to refuse the holder, or nil. Revocations are not looked at.
    func objection(to holder: Identity?, own: Identity?) -> String? {
        var gulpd: Machine?
        if case .machine(let machine) = holder { gulpd = machine }
        let wanted: String
        switch holders {
        case .anybody: return nil
        case .voters:
            if gulpd?.role == .voter { return nil }
            wanted = "a voter"
        case .store:
            if let gulpd, gulpd.role == .voter || gulpd == own?.machine { return nil }
            wanted = "a voter"
        case .node(let name):
            if gulpd?.name.utf8.elementsEqual(name.utf8) == true { return nil }
            wanted = "the node \(name)"
        case .voter(let name):
            if let gulpd, gulpd.role == .voter, gulpd.name.utf8.elementsEqual(name.utf8) { return nil }
            wanted = "the voter \(name)"
        case .program(let program):
            if case .program(program, _) = holder { return nil }
            wanted = "the \(program.rawValue)"
        }
        return "it belongs to \(holder?.description ?? "nobody in the cluster"), and not to \(wanted)"
    }
}

/// Knows which identities of a cluster are revoked. Two instances are equal only if they are the same one.
package final class RevokedKeys: Sendable, Hashable {
    package let contains: @Sendable (Identity) -> Bool

    /// - Parameter contains: is called on any thread, for each handshake and every few seconds for each open connection.
    package init(contains: @escaping @Sendable (Identity) -> Bool) { self.contains = contains }

    package static func == (a: RevokedKeys, b: RevokedKeys) -> Bool { a === b }
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
