import EtcdClient
import Incidents
import LaunchModel
import Refusals

/// A channel without its URL and its secret.
package struct ListedChannel: Codable, Sendable {
    package var name: String
    /// nil for the admins'.
    package var organisation: String?
    package var kind: Channel.Kind
    package var host: String
    package var to: [String]?
    package var everySeconds: Int?
    package var clusterOnly: Bool
    package var addedAt: Timestamp
    package var by: String?
    /// The number of messages in its outbox.
    package var waiting: Int
    package var status: ChannelStatus

    init(_ id: Channel.ID, _ channel: Channel, in book: IncidentView) {
        name = id.name
        organisation = id.organisation
        kind = channel.kind
        host = channel.host
        to = channel.mail?.to
        everySeconds = channel.everySeconds
        clusterOnly = channel.isClusterOnly
        addedAt = channel.addedAt
        by = channel.by
        waiting = book.outbox[id]?.count ?? 0
        status = book.statuses[id] ?? ChannelStatus()
    }
}

/// A channel whose test message is queued.
package struct TestedChannel: Codable, Sendable {
    package var channel: ListedChannel
    /// The message's id. The channel's status names it when the engine has tried it.
    package var test: String
    /// A webhook's signing secret, if it was just made. It is never shown again.
    package var secret: String?
}

extension IncidentView {
    /// Lists the channels that a reader may see, by owner and name.
    package func listedChannels(for reader: Reader) -> [ListedChannel] {
        channels.filter { reader.sees($0.key.organisation) }.sorted { $0.key < $1.key }.map {
            ListedChannel($0.key, $0.value, in: self)
        }
    }
}

extension LaunchStore {
    private static let mostChannels = 10

    package func channels() async throws -> [ListedChannel] {
        let ranges = [KeyKind.channel, .channelStatus, .delivery].map { KeyRange.prefix($0.key()) }
        return try await book(ranges).listedChannels(for: .admin)
    }

    package func addChannel(_ order: ChannelOrder) async throws -> TestedChannel {
        let id = try Self.channelID(order.name ?? order.kind.rawValue, order.organisation)
        var channel = try order.channel(at: .now)
        channel.by = caller
        let (test, siblings) = (Self.testMessage(), KeyRange.prefix(KeyKind.channel.key(id.owner)))
        while true {
            let own = try await client.get(siblings)
            let exists = own.kvs.contains { $0.keyText == IncidentKeys.channel(id) }
            guard !exists || order.replace == true else {
                throw OperationError(
                    .refused, "there is a channel \(id.name) already; give another --name, or --replace it",
                    cause: .init(.conflict, .channel, id.name))
            }
            guard exists || own.kvs.count < Self.mostChannels else {
                throw OperationError(
                    .refused,
                    "each organisation, and the admins, have at most \(Self.mostChannels) channels; megam notify rm removes one",
                    cause: .init(.limitReached, .channel, limit: Self.mostChannels))
            }
            // The messages that wait stay, so that a corrected channel gets them.
            let write = Transaction.if(.modRevision(siblings, .less, own.header.revision + 1)).then(
                .put(IncidentKeys.channel(id), channel.json), .delete(.key(IncidentKeys.status(id))),
                .put(IncidentKeys.test(id), test.json))
            if try await client.change(write).succeeded { break }
        }
        let made = order.kind == .webhook && order.secret == nil ? channel.secret : nil
        return TestedChannel(channel: ListedChannel(id, channel, in: IncidentView()), test: test.id, secret: made)
    }

    package func testChannel(_ name: String, organisation: String?) async throws -> TestedChannel {
        let (id, listed) = try await channel(name, organisation)
        let test = Self.testMessage()
        _ = try await client.change(Transaction().then(.put(IncidentKeys.test(id), test.json)), mayRepeat: true)
        return TestedChannel(channel: listed, test: test.id)
    }

    package func removeChannel(_ name: String, organisation: String?) async throws -> ListedChannel {
        let (id, listed) = try await channel(name, organisation)
        _ = try await client.change(Transaction().then(Self.ranges(of: id).map { .delete($0) }), mayRepeat: true)
        return listed
    }

    private func channel(_ name: String, _ organisation: String?) async throws -> (Channel.ID, ListedChannel) {
        let id = try Self.channelID(name, organisation)
        let book = try await book(Self.ranges(of: id))
        guard let channel = book.channels[id] else {
            let owner = organisation.map { "the organisation \($0) has" } ?? "the admins have"
            throw OperationError(
                .notFound,
                "\(owner) no channel \(name); megam notify lists them, and --organisation names another owner",
                cause: .init(.notFound, .channel, name))
        }
        return (id, ListedChannel(id, channel, in: book))
    }

    private static func ranges(of id: Channel.ID) -> [KeyRange] {
        [.key(IncidentKeys.channel(id)), .key(IncidentKeys.status(id)), .prefix(IncidentKeys.outbox(id))]
    }

    private static func channelID(_ name: String, _ organisation: String?) throws(OperationError) -> Channel.ID {
        if let complaint = Names.complaint(about: name) { throw .field("name", complaint) }
        if let organisation { try requireOrganisationName(organisation) }
        return Channel.ID(name, of: organisation)
    }

    private static func testMessage() -> Delivery {
        Delivery(id: "msg_test-\(String(UInt64.random(in: 0...UInt64.max), radix: 16))", event: .test, time: .now)
    }
}
