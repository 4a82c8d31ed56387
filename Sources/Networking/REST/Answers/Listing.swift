import Foundation

/// A page of a list.
public struct Listing<Item: Codable>: Codable {
    public var items: [Item]
    /// The cursor of the next page; absent on the last one.
    public var next: String?

    public init(items: [Item], next: String? = nil) {
        self.items = items
        self.next = next
    }
}

extension Listing: Sendable where Item: Sendable {}

/// The parameters of lists. A cursor holds the last item's key, so it is valid on every gateway and across changes.
public enum Paging {
    public static let limit = Parameter.integer("limit", "The most items of a page.", 1...1_000).or(100)

    /// Gives the position that ``cursor(at:)`` was called with.
    public static let cursor = Parameter<String?>(
        "cursor", "The field `next` of the page before.", .string(), expected: expected
    ) { text in
        guard text.hasPrefix("c") else { return nil }
        var base64 = String(text.dropFirst().map { $0 == "-" ? "+" : $0 == "_" ? "/" : $0 })
        base64 += String(repeating: "=", count: -base64.utf8.count & 3)
        guard let bytes = Data(base64Encoded: base64), !bytes.contains(0) else { return nil }
        return String(validating: bytes, as: UTF8.self)
    }

    public static let parameters: [any AnyParameter] = [limit, cursor]

    /// The answer to a cursor whose position makes no sense for the list.
    public static let badCursor = Problem.invalid("cursor", "must be \(expected)")

    private static let expected = "the field next of an earlier page of this list"

    /// Wraps a position so that it needs no escaping in a URL.
    public static func cursor(at position: String) -> String {
        let base64 = Data(position.utf8).base64EncodedString().prefix { $0 != "=" }
        return "c" + String(base64.map { $0 == "+" ? "-" : $0 == "/" ? "_" : $0 })
    }
}

extension Call {
    /// Sorts the items by a unique key and returns the page that ``Paging/parameters`` ask for.
    public func page<Item, Key: Comparable & LosslessStringConvertible>(
        _ items: some Sequence<Item>, descending: Bool = false, by key: (Item) -> Key
    ) throws -> Listing<Item> {
        func precedes(_ a: Key, _ b: Key) -> Bool { descending ? b < a : a < b }
        var rest = items.map { (key: key($0), item: $0) }
        if let position = self[Paging.cursor] {
            guard let last = Key(position) else { throw Paging.badCursor }
            rest.removeAll { !precedes(last, $0.key) }
        }
        let page = rest.sorted { precedes($0.key, $1.key) }.prefix(self[Paging.limit])
        let last = page.count < rest.count ? page.last : nil
        return Listing(items: page.map { $0.item }, next: last.map { Paging.cursor(at: $0.key.description) })
    }
}
