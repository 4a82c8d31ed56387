/// A DNS message with one question (RFC 1035, 4.1).
package struct NameQuestion {
    private static let headerBytes = 12
    /// The TTL of an answer. A name's address does not change, but names come and go with their components, and clients
    /// should notice that within seconds.
    private static let secondsToLive: UInt8 = 10

    /// In lower case, without the final dot.
    let name: String
    private let isForAddress: Bool
    /// The header and the question.
    private let asked: [UInt8]

    /// Returns nil for any other message.
    package init?(_ message: [UInt8]) {
        guard message.count > Self.headerBytes, message[2] & 0xF8 == 0, message[4] == 0, message[5] == 1 else {
            return nil
        }
        var labels: [String] = []
        var rest = message.dropFirst(Self.headerBytes)
        while let length = rest.popFirst().map(Int.init), length > 0 {
            guard length <= 63, length <= rest.count else { return nil }
            labels.append(String(decoding: rest.prefix(length), as: UTF8.self).lowercased())
            rest = rest.dropFirst(length)
        }
        guard rest.count >= 4 else { return nil }
        name = labels.joined(separator: ".")
        isForAddress = rest.starts(with: [0, 1, 0, 1])
        asked = Array(message[..<(rest.startIndex + 4)])
    }

    /// Returns the answer if a hosts file has an IPv4 address for the name. Other kinds of records are then said not to exist.
    package func answer(fromHosts file: [UInt8]) -> [UInt8]? {
        for line in file.split(separator: UInt8(ascii: "\n")) {
            let words = line.prefix { $0 != UInt8(ascii: "#") }.split { $0 <= UInt8(ascii: " ") }.map {
                String(decoding: $0, as: UTF8.self)
            }
            guard words.dropFirst().contains(where: { $0.lowercased() == name }),
                let address = words.first?.split(separator: ".").compactMap({ UInt8($0) }), address.count == 4
            else { continue }
            let record: [UInt8] = [0xC0, 12, 0, 1, 0, 1, 0, 0, 0, Self.secondsToLive, 0, 4] + address
            return reply(code: 0, record: isForAddress ? record : [])
        }
        return nil
    }

    /// The answer that no server could be asked.
    var failure: [UInt8] { reply(code: 2, record: []) }

    private func reply(code: UInt8, record: [UInt8]) -> [UInt8] {
        let flags: [UInt8] = [0x80 | asked[2] & 1, 0x80 | code]
        let counts: [UInt8] = [0, 1, 0, record.isEmpty ? 0 : 1, 0, 0, 0, 0]
        return Array(asked.prefix(2)) + flags + counts + Array(asked.dropFirst(Self.headerBytes)) + record
    }
}
