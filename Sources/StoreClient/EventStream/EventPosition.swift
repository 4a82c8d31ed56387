import LaunchModel

/// A point in the cluster's events. `1234.shop.17` is just after event 17 of shop, which the store's revision 1234 wrote.
/// `1234` is after all events of that revision, and `0` is before the oldest stored event.
public struct EventPosition: Hashable, Comparable, Sendable, Codable, LosslessStringConvertible {
    package var revision: Int64
    var assembly: String?
    var sequence = 0

    /// Before the oldest stored event.
    public static let start = EventPosition(revision: 0)

    init(revision: Int64, assembly: String? = nil, sequence: Int = 0) {
        self.revision = revision
        self.assembly = assembly
        self.sequence = sequence
    }

    public init?(_ text: String) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        guard let revision = parts.first.flatMap({ Int64($0) }), (0..<1 << 62).contains(revision) else { return nil }
        self.revision = revision
        if parts.count == 1 { return }
        guard parts.count == 3, revision > 0, Names.complaint(about: parts[1]) == nil, let number = Int(parts[2])
        else { return nil }
        (assembly, sequence) = (parts[1], number)
    }

    public var description: String { "\(revision)" + (assembly.map { ".\($0).\(sequence)" } ?? "") }

    /// The first revision that can have later events.
    var nextRevision: Int64 { assembly == nil ? revision + 1 : revision }

    /// Returns a position to go on from that names no other event than `shown`, the last that a reader has got.
    package func naming(only shown: EventPosition?) -> EventPosition {
        max(EventPosition(revision: nextRevision - 1), shown ?? .start)
    }

    public static func < (a: Self, b: Self) -> Bool {
        // The tilde sorts after every name.
        (a.revision, a.assembly ?? "~", a.sequence) < (b.revision, b.assembly ?? "~", b.sequence)
    }

    public init(from decoder: any Decoder) throws {
        guard let position = EventPosition(try String(from: decoder)) else {
            throw DecodingError.dataCorrupted(.init(codingPath: decoder.codingPath, debugDescription: "is no position"))
        }
        self = position
    }

    public func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}
