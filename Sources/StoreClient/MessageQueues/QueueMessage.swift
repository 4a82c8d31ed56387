import Foundation

/// A message and its place in the queue.
public struct QueueMessage: Hashable, Sendable, Encodable {
    public var position: Int64
    public var body: [UInt8]

    private enum CodingKeys: CodingKey { case position, body, bodyBase64 }

    /// Writes `body` as text if it is UTF-8, and `bodyBase64` otherwise.
    public func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(position, forKey: .position)
        if let text = String(validating: body, as: UTF8.self) {
            try fields.encode(text, forKey: .body)
        } else {
            try fields.encode(Data(body).base64EncodedString(), forKey: .bodyBase64)
        }
    }
}

/// Consecutive messages of a queue.
public struct MessagePage: Sendable, Encodable {
    public var messages: [QueueMessage]
    /// The position to read from next.
    public var next: Int64
    /// The number of messages from the requested position on that were trimmed before they were read.
    public var missed: Int64
}

/// A message that a group no longer tries.
public struct GivenUpMessage: Sendable, Encodable {
    public var message: QueueMessage
    public var attempts: Int
    /// Why the last attempt failed.
    public var reason: String
    public var time: Date

    private enum CodingKeys: CodingKey { case attempts, reason, time }

    public func encode(to encoder: any Encoder) throws {
        try message.encode(to: encoder)
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(attempts, forKey: .attempts)
        try fields.encode(reason, forKey: .reason)
        try fields.encode(time.formatted(.iso8601), forKey: .time)
    }
}
