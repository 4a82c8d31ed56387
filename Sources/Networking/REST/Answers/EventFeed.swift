/// A server-sent event with JSON as its data. It is encoded once and can be sent to many clients.
public struct ServerEvent: Sendable {
    /// The event as it is sent.
    public let bytes: [UInt8]

    /// - Parameter id: comes back as `Last-Event-ID` when the client connects again.
    public init(_ value: some Encodable, name: String? = nil, id: String? = nil) throws {
        self.init(line: try (value as? any EncodedAnswer)?.bytes ?? encodeJSON(value), name: name, id: id)
    }

    /// Takes data that is already JSON.
    public init(json: [UInt8], name: String? = nil, id: String? = nil) {
        self.init(line: Self.oneLine(json), name: name, id: id)
    }

    private init(line: [UInt8], name: String?, id: String?) {
        var bytes: [UInt8] = []
        for case (let field, let value?) in [("event", name), ("id", id)] {
            bytes += Self.oneLine("\(field): \(value)".utf8)
            bytes += "\n".utf8
        }
        bytes += "data: ".utf8
        bytes += line
        bytes += "\n\n".utf8
        self.bytes = bytes
    }

    private static func oneLine(_ bytes: some Sequence<UInt8>) -> [UInt8] { bytes.filter { $0 != 10 && $0 != 13 } }

    /// It is an event and no comment, so that a page can notice its absence.
    static let heartbeat = ServerEvent(json: Array("{}".utf8), name: "heartbeat")
}

/// The events for one client.
public struct EventFeed: Sendable {
    /// Sends an event and waits until the connection has taken it. Several tasks may call it.
    public typealias Send = @Sendable (ServerEvent) async throws -> Void

    /// Sends events until it returns or is cancelled.
    public let produce: @Sendable (_ send: @escaping Send) async throws -> Void

    public init(_ produce: @escaping @Sendable (_ send: @escaping Send) async throws -> Void) { self.produce = produce }

    /// Adds heartbeats, ends the feed when `mayGoOn` says so, and sends an error as the last event, `problem`.
    func supervised(
        checkEvery interval: Duration, report: @escaping @Sendable (any Error) -> Void,
        mayGoOn: @escaping @Sendable () async throws -> Bool
    ) -> EventFeed {
        EventFeed { send in
            do {
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask { try await produce(send) }
                    group.addTask { repeat { try await Task.sleep(for: interval) } while try await mayGoOn() }
                    // Heartbeats have their own task, because the check may wait for a database.
                    group.addTask {
                        while true {
                            try await Task.sleep(for: interval * 3)
                            try await send(.heartbeat)
                        }
                    }
                    try await group.next()
                    group.cancelAll()
                }
            } catch  where !(error is CancellationError) {
                try await send(ServerEvent(Problem(error, report: report), name: "problem"))
            }
        }
    }
}
