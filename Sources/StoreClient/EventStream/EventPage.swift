import EtcdClient
import LaunchModel

/// The events that follow a position.
public struct EventPage: Sendable, Codable {
    /// An event with its assembly and position, which stand beside the event's own fields in JSON.
    public struct Entry: Sendable, Codable {
        public var position: EventPosition
        public var assembly: String
        public var event: AssemblyEvent

        private enum CodingKeys: CodingKey { case position, assembly }

        public func encode(to encoder: any Encoder) throws {
            try event.encode(to: encoder)
            var fields = encoder.container(keyedBy: CodingKeys.self)
            try fields.encode(position, forKey: .position)
            try fields.encode(assembly, forKey: .assembly)
        }
    }

    /// The events, in the order of their positions.
    public var events: [Entry] = []
    /// The position to read from next. It advances without events too, and so stays ahead of compactions.
    public var next: EventPosition
    /// Says why events are or may be missing; nil if none is.
    public var gap: String?

    /// Adds the events among these keys that follow a position.
    mutating func add(_ keys: [KeyValue], after start: EventPosition) {
        for stored in keys {
            guard let position = EventPosition(of: stored), start < position, let name = position.assembly else {
                continue
            }
            do {
                events.append(Entry(position: position, assembly: name, event: try AssemblyEvent(json: stored.value)))
            } catch { gap = "the event \(position) cannot be read: \(error)" }
        }
    }

    /// Sorts the events and keeps the oldest.
    mutating func cut(to limit: Int) {
        events.sort { $0.position < $1.position }
        guard events.count > limit else { return }
        events.removeLast(events.count - limit)
        next = events.last?.position ?? next
    }
}

extension EventPage.Entry {
    public init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        position = try fields.decode(EventPosition.self, forKey: .position)
        assembly = try fields.decode(String.self, forKey: .assembly)
        event = try AssemblyEvent(from: decoder)
    }
}

extension EventPosition {
    /// The position of a stored event; nil for any other key.
    init?(of stored: KeyValue) {
        guard case .event(let name, let sequence) = StoreKey(key: stored.key), Names.complaint(about: name) == nil
        else { return nil }
        // A rotation of the sealing key writes an event again.
        self.init(revision: stored.createRevision, assembly: name, sequence: sequence)
    }
}
