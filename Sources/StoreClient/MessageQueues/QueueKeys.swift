/// The keys of one queue. Numbers have 16 digits, so that keys sort by them.
struct QueueKeys: Sendable {
    let prefix: String

    /// ``QueueHead``.
    var head: String { prefix + "head" }
    /// A message's bytes.
    func message(_ position: Int64) -> String { prefix + "messages/" + Self.digits(position) }
    /// ``Envelope``.
    func envelope(_ position: Int64) -> String { prefix + "envelopes/" + Self.digits(position) }
    /// The position of the message with this id.
    func id(_ id: String) -> String { prefix + "ids/" + id }
    var groups: String { prefix + "groups/" }
    func group(_ name: String) -> Group { Group(cursor: groups + name, work: "\(prefix)work/\(name)/") }

    struct Group: Sendable {
        /// ``GroupCursor``.
        let cursor: String
        let work: String

        /// A ``Delivery`` that is claimed or waits for another try, by its position.
        var open: String { work + "open/" }
        func open(_ position: Int64) -> String { open + digits(position) }
        /// The same record, by the time at which the message can be claimed again.
        var due: String { work + "due/" }
        func due(_ delivery: Delivery) -> String { "\(due)\(digits(delivery.due))-\(digits(delivery.position))" }
        /// A ``Delivery`` that was given up.
        var givenUp: String { work + "given-up/" }
        func givenUp(_ position: Int64) -> String { givenUp + digits(position) }
        /// The group's own copy of a message that it once gave up, so that the log can be trimmed past it.
        func copy(_ position: Int64) -> String { work + "copies/" + digits(position) }
    }

    static func check(name: String, of kind: String) throws {
        let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
        guard isPlain, (1...63).contains(name.utf8.count), name.first != "." else {
            throw QueueError(
                .invalid,
                "\(String(name.prefix(70)).debugDescription) cannot name a \(kind); "
                    + "use 1 to 63 letters, digits, hyphens, underscores and inner dots")
        }
    }

    private static func digits(_ number: Int64) -> String {
        let text = String(number)
        return String(repeating: "0", count: max(0, 16 - text.utf8.count)) + text
    }
}
