import Foundation

/// The calls and watches of one round of `make chaos`. Keys and values are numbers, and all times are of one clock.
struct Recording: Decodable {
    /// A key as a revision left it. A deletion has no value.
    struct Record: Decodable {
        var key: Int
        var value: UInt64?
        var created: Int64
        var modified: Int64
        var version: Int64
    }

    /// A call about the keys `key ..< end`.
    struct Operation: Decodable {
        enum Kind: String, Decodable {
            case get, serializableGet, put, delete
            /// Puts all its keys if the first was last modified at `expected`, and reads them otherwise.
            case swap
        }
        var client: Int
        var kind: Kind
        var key: Int
        var end: Int
        var value: UInt64
        var expected: Int64
        var calledAt: Int64
        /// nil if the outcome is unknown.
        var answer: Answer?
    }

    struct Answer: Decodable {
        var at: Int64
        var revision: Int64
        var wrote: Bool
        /// The records that were read, or those that a put or a deletion replaced.
        var found: [Record]
    }

    /// A watch of all keys, from the first revision to `through`.
    struct Watch: Decodable {
        var name: String
        var through: Int64
        var events: [Record]
    }

    /// A linearizable list of all keys, and the events of a watch from the revision after its header's.
    struct List: Decodable {
        enum Form: String, Decodable {
            case whole, paged, streamed
        }
        var client: Int
        var server: String
        var form: Form
        var calledAt: Int64
        /// When the last part came.
        var at: Int64
        var revision: Int64
        var found: [Record]
        var events: [Record]
    }

    /// A field whose value cannot be.
    struct Invalid: Error, CustomStringConvertible {
        var description: String
    }

    /// There are the keys `0 ..< keys`, and none of them exists at `firstRevision`.
    var keys: Int
    var firstRevision: Int64
    /// The changes of each later revision, as the store tells them afterwards. A revision of other keys has none.
    var revisions: [[Record]]
    var operations: [Operation]
    var watches: [Watch]
    /// nil in a recording of an older release.
    var lists: [List]?

    var lastRevision: Int64 { firstRevision + Int64(revisions.count) }

    /// Decodes a recording, and refuses numbers that the model could not take.
    init(json: Data) throws {
        func require(_ condition: Bool, _ rule: @autoclosure () -> String) throws {
            if !condition { throw Invalid(description: rule()) }
        }
        self = try JSONDecoder().decode(Self.self, from: json)
        try require((1...1_000).contains(keys), "keys must be 1 to 1000")
        try require((1...(1 << 62)).contains(firstRevision), "firstRevision must be 1 to 2^62")
        for (position, operation) in operations.enumerated() {
            try require(
                0 <= operation.key && operation.key < operation.end && operation.end <= keys,
                "operations[\(position)] must have 0 <= key < end <= keys")
            try require(
                operation.calledAt <= operation.answer?.at ?? .max,
                "operations[\(position)] must have calledAt <= answer.at")
        }
        var records = revisions + watches.map(\.events) + operations.compactMap(\.answer?.found)
        for (position, list) in (lists ?? []).enumerated() {
            try require(list.calledAt <= list.at, "lists[\(position)] must have calledAt <= at")
            records += [list.found, list.events]
        }
        try require(records.joined().allSatisfy { (0..<keys).contains($0.key) }, "a record must have 0 <= key < keys")
    }
}
