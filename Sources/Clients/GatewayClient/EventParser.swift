/// Cuts a stream of bytes into server-sent events. Lines end with LF or CRLF.
struct EventParser {
    struct Event: Equatable {
        var name = "message"
        var data: [UInt8] = []
    }

    private let mostEventBytes: Int
    private var line: [UInt8] = []
    private var event = Event()

    init(mostEventBytes: Int = 64 << 20) { self.mostEventBytes = mostEventBytes }

    /// Takes the next bytes, and returns the events that they complete.
    mutating func events(endingIn bytes: [UInt8]) throws -> [Event] {
        var events: [Event] = []
        for (index, part) in bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).enumerated() {
            if index > 0, let event = endLine() { events.append(event) }
            line += part
            guard line.count + event.data.count <= mostEventBytes else {
                throw GatewayError("the gateway has sent an event of more than \(mostEventBytes) bytes")
            }
        }
        return events
    }

    private mutating func endLine() -> Event? {
        defer { line = [] }
        if line.last == UInt8(ascii: "\r") { line.removeLast() }
        if line.isEmpty {
            defer { event = Event() }
            return event.data.popLast() == nil ? nil : event
        }
        let field = line.prefix { $0 != UInt8(ascii: ":") }
        var value = line.dropFirst(field.count + 1)
        if value.first == UInt8(ascii: " ") { value.removeFirst() }
        if field.elementsEqual("event".utf8) { event.name = String(decoding: value, as: UTF8.self) }
        if field.elementsEqual("data".utf8) { event.data += value + [UInt8(ascii: "\n")] }
        return nil
    }
}
