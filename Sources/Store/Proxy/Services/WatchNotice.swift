import EtcdAPI
import NIOCore

/// An event that is encoded once for all of its watchers.
struct SharedEvent {
    let revision: Int64
    let bytes: ByteBuffer
}

/// A `WatchResponse` for one client.
struct WatchNotice {
    /// The id in refused creations and in answers to progress requests.
    static let noWatch: Int64 = -1

    /// All but the events.
    var head = Etcdserverpb_WatchResponse()
    var events: ArraySlice<SharedEvent> = []
    var allowsFragments = false

    init(_ header: Etcdserverpb_ResponseHeader, watch: Int64) {
        head.header = header
        head.watchID = watch
    }

    /// Passes on a member's answer that has no events, under the client's id.
    init(_ answer: Etcdserverpb_WatchResponse, watch: Int64) {
        head = answer
        head.watchID = watch
    }

    /// Writes the next message, and removes its events. A fragment holds at least one event.
    mutating func writeNext(into buffer: inout ByteBuffer, fragmentBytes: Int) {
        // Leave space for the header, and for each event's tag and length.
        var room = allowsFragments ? fragmentBytes - 64 : .max
        let fitting = events.prefix { event in
            room -= event.bytes.readableBytes + 8
            return room >= 0
        }
        let taken = events.prefix(max(1, fitting.count))
        events = events.dropFirst(taken.count)
        head.fragment = !events.isEmpty
        buffer.writeImmutableBuffer(ByteBuffer(encoding: head))
        for event in taken { buffer.writeField(11, event.bytes) }
    }
}
