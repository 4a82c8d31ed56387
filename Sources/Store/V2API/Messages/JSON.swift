/// A JSON value whose fields keep their order, because scripts cut etcd's answers with `sed` and `grep`.
indirect enum JSON {
    case text(String)
    case number(Int64)
    case `true`
    case list([JSON])
    /// A field whose value is nil is left out.
    case object([(String, JSON?)])

    /// The value as one line, with its line feed.
    var line: [UInt8] {
        var bytes: [UInt8] = []
        write(to: &bytes)
        bytes.append(UInt8(ascii: "\n"))
        return bytes
    }

    private func write(to bytes: inout [UInt8]) {
        switch self {
        case .text(let text): Self.write(text, to: &bytes)
        case .number(let number): bytes += String(number).utf8
        case .true: bytes += "true".utf8
        case .list(let items):
            bytes += "[".utf8
            for (index, item) in items.enumerated() {
                if index > 0 { bytes += ",".utf8 }
                item.write(to: &bytes)
            }
            bytes += "]".utf8
        case .object(let fields):
            bytes += "{".utf8
            var separator = ""
            for case (let name, let value?) in fields {
                bytes += "\(separator)\"\(name)\":".utf8
                value.write(to: &bytes)
                separator = ","
            }
            bytes += "}".utf8
        }
    }

    private static func write(_ text: String, to bytes: inout [UInt8]) {
        bytes += "\"".utf8
        for byte in text.utf8 {
            switch byte {
            case UInt8(ascii: "\""), UInt8(ascii: "\\"): bytes += [UInt8(ascii: "\\"), byte]
            case UInt8(ascii: "\n"): bytes += "\\n".utf8
            case ..<0x20: bytes += ((byte < 0x10 ? "\\u000" : "\\u00") + String(byte, radix: 16)).utf8
            default: bytes.append(byte)
            }
        }
        bytes += "\"".utf8
    }
}
