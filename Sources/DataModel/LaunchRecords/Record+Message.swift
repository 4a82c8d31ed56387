/// Agents send each other a record with a body of bytes: the record's JSON, a zero byte, and the body.
extension Record {
    /// Returns the message of this record and a body.
    package func message(with body: [UInt8]) -> [UInt8] { json + [0] + body }

    /// Splits a message. Returns nil if it does not begin with such a record.
    ///
    /// - Parameter mostHeadBytes: the limit of the JSON with its zero byte.
    package static func split(message: [UInt8], mostHeadBytes: Int = 16 << 10) -> (head: Self, body: [UInt8])? {
        guard let end = message.prefix(mostHeadBytes).firstIndex(of: 0),
            let head = try? Self(json: Array(message[..<end]))
        else { return nil }
        return (head, Array(message[(end + 1)...]))
    }
}
