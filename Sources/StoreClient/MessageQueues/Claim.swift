/// A message that one worker has for itself until its visibility time ends.
public struct Claim: Sendable, Encodable {
    public var message: QueueMessage
    /// Counts from 1.
    public var attempt: Int
    public var receipt: Receipt

    private enum CodingKeys: CodingKey { case attempt, receipt }

    public func encode(to encoder: any Encoder) throws {
        try message.encode(to: encoder)
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(attempt, forKey: .attempt)
        try fields.encode(receipt.description, forKey: .receipt)
    }
}

/// The terms of a claim.
public struct ClaimOptions: Sendable {
    /// The message goes to another worker unless it is acknowledged, failed or extended within this time.
    public var visibility: Duration
    /// The message is given up when this many attempts have failed or run out of time.
    public var tries: Int
    /// The pause after the first failure. It doubles with each further one, up to five minutes.
    public var pause: Duration

    public init(visibility: Duration = .seconds(30), tries: Int = 5, pause: Duration = .seconds(1)) {
        self.visibility = visibility
        self.tries = tries
        self.pause = pause
    }

    func check() throws {
        let day = Duration.seconds(86_400)
        guard (.milliseconds(1)...day).contains(visibility) else {
            throw QueueError(.invalid, "visibility must be from 1ms to 24h")
        }
        guard (.zero...day).contains(pause) else { throw QueueError(.invalid, "pause must be from 0s to 24h") }
        guard (1...1_000_000).contains(tries) else { throw QueueError(.invalid, "tries must be from 1 to 1000000") }
    }
}

/// Names one claim. Any process may use it, and its text needs no escaping in a URL.
public struct Receipt: Hashable, Sendable, CustomStringConvertible {
    let queue: String
    let group: String
    let position: Int64
    let token: String

    public var description: String { "\(queue)~\(group)~\(position)~\(token)" }
}

extension Receipt {
    /// Reads a receipt's ``description``.
    public init(_ text: String) throws {
        let parts = text.split(separator: "~").map(String.init)
        guard parts.count == 4, let position = Int64(parts[2]), soundNumbers.contains(position) else {
            throw QueueError(.invalid, "receipt must be the text that came with the claim")
        }
        self.init(queue: parts[0], group: parts[1], position: position, token: parts[3])
    }
}
