import NIOCore

/// Calls with a deadline, in no order. They are scanned when the earliest may be due, which costs less
/// than to keep hundreds of thousands of short calls a second in a heap, most of which end long before.
struct DeadlineSet {
    private var streams: [ServerStream] = []

    /// How long to wait between two scans: they may take a tenth of the loop's time, whatever deadlines clients choose.
    var pause: TimeAmount { max(.milliseconds(1), .nanoseconds(Int64(streams.count) * 200)) }

    mutating func insert(_ stream: ServerStream, _ deadline: NIODeadline) {
        precondition(stream.deadlineIndex < 0, "a call has one deadline")
        stream.deadline = deadline
        stream.deadlineIndex = streams.count
        streams.append(stream)
    }

    mutating func remove(_ stream: ServerStream) {
        let index = stream.deadlineIndex
        guard index >= 0 else { return }
        let last = streams.removeLast()
        if last !== stream {
            streams[index] = last
            last.deadlineIndex = index
        }
        stream.deadlineIndex = -1
    }

    /// Takes those whose deadline has passed, and tells the earliest of those that stay.
    mutating func takeExpired(at now: NIODeadline) -> (expired: [ServerStream], earliest: NIODeadline?) {
        var expired: [ServerStream] = []
        var earliest: NIODeadline?
        for stream in streams {
            guard let deadline = stream.deadline else { continue }
            if deadline <= now {
                expired.append(stream)
            } else if earliest.map({ deadline < $0 }) ?? true {
                earliest = deadline
            }
        }
        for stream in expired { remove(stream) }
        return (expired, earliest)
    }
}
