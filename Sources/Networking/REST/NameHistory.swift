/// The evidence of who has owned an assembly's name. It has gaps, because old requests and audit entries are deleted.
package struct NameHistory: Sendable {
    /// A moment at which an organisation had the name.
    package struct Entry: Sendable {
        package enum Kind: Sendable { case launched, used, destroyed }

        let kind: Kind
        let organisation: String
        /// Milliseconds since 1970.
        let time: Int64

        package init(_ kind: Kind, by organisation: String, at time: Int64) {
            self.kind = kind
            self.organisation = organisation
            self.time = time
        }
    }

    /// The entries about its launches, in any order.
    package var launches: [Entry] = []
    /// Secrets and volumes that still exist. They keep a name for their organisation while it is not launched.
    package var reservations: [Entry] = []
    /// The organisation in which the name is launched now.
    package var launchedIn: String?

    package init() {}

    /// The organisation that owns the name now; nil if it is free.
    package var presentOwner: String? { launchedIn ?? reservations.first?.organisation }

    /// Returns the organisation that owned the name at a time; nil if it was free.
    package func owner(at time: Int64) -> String? {
        let reserved = reservations.first { $0.time <= time }?.organisation
        let entries = launches.sorted { $0.time < $1.time }
        if let last = entries.last(where: { $0.time <= time }) {
            return last.kind == .destroyed ? reserved : last.organisation
        }
        guard let next = entries.first else { return launchedIn ?? reserved }
        // A launch of which no entry is left is older than all entries, so it counts as older than the time too.
        return next.kind == .launched ? reserved : next.organisation
    }
}

/// Tells the accounts about names, which only the store knows.
package protocol NameLookup: Sendable {
    func history(ofName name: String) async throws -> NameHistory
}
