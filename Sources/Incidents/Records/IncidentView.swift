import LaunchModel

/// The store's keys for incidents and their messages.
package enum IncidentKeys {
    package static let root = Keys.root + "incidents/"
    package static let incidents = KeyKind.incident.key()
    package static func incident(_ number: Int) -> String { KeyKind.incident.key("\(number)") }
    package static func channel(_ id: Channel.ID) -> String { KeyKind.channel.key(id.owner, id.name) }
    package static func status(_ id: Channel.ID) -> String { KeyKind.channelStatus.key(id.owner, id.name) }
    /// The prefix of a channel's messages.
    package static func outbox(_ id: Channel.ID) -> String { KeyKind.delivery.key(id.owner, id.name) }
    /// A channel has at most one test message waiting.
    package static func test(_ id: Channel.ID) -> String { outbox(id) + "test" }
}

/// A copy of the keys under ``IncidentKeys/root``. A value that cannot be read counts as absent.
package struct IncidentView: Sendable {
    package struct Entry: Sendable {
        package var incident: Incident
        package var revision: Int64
        /// The value as it is stored, with the fields of newer releases.
        package var json: [UInt8]
    }

    package struct Queued: Sendable {
        package var key: String
        package var delivery: Delivery
        package var createRevision, modRevision: Int64
    }

    package private(set) var incidents: [Int: Entry] = [:]
    package private(set) var channels: [Channel.ID: Channel] = [:]
    package private(set) var statuses: [Channel.ID: ChannelStatus] = [:]
    /// By channel and key.
    package private(set) var outbox: [Channel.ID: [String: Queued]] = [:]
    /// The channels that have a key, also those that cannot be read.
    package private(set) var channelRevisions: [Channel.ID: Int64] = [:]
    /// The highest number that was seen, also of an incident that cannot be read.
    private(set) var highestNumber = 0

    package init() {}

    /// Applies a put, or a deletion for nil. It ignores other keys.
    package mutating func apply(_ key: String, _ json: [UInt8]?, created: Int64, modified: Int64) {
        guard let (kind, names) = KeyKind.match(key), let first = names.first else { return }
        func record<Value: Record>() -> Value? { json.flatMap { try? Value(json: $0) } }
        let id = Channel.ID(names.dropFirst().first ?? "", of: first)
        switch kind {
        case .incident:
            guard let number = UInt32(first).map(Int.init), String(number) == first else { return }
            if json != nil { highestNumber = max(highestNumber, number) }
            let incident: Incident? = record()
            incidents[number] = incident.flatMap {
                $0.number == number ? Entry(incident: $0, revision: modified, json: json ?? []) : nil
            }
        case .channel:
            channels[id] = record()
            channelRevisions[id] = json == nil ? nil : modified
        case .channelStatus: statuses[id] = record()
        case .delivery:
            outbox[id, default: [:]][key] = record().map {
                Queued(key: key, delivery: $0, createRevision: created, modRevision: modified)
            }
            if outbox[id]?.isEmpty == true { outbox[id] = nil }
        default: break
        }
    }

    /// Returns a channel's messages, the oldest first.
    package func queue(of id: Channel.ID) -> [Queued] {
        (outbox[id] ?? [:]).values.sorted { ($0.createRevision, $0.key) < ($1.createRevision, $1.key) }
    }

    /// The newest incident of each subject.
    package var latest: [String: Entry] {
        Dictionary(incidents.values.map { ($0.incident.subject, $0) }) {
            $0.incident.number > $1.incident.number ? $0 : $1
        }
    }
}
