/// Any JSON value.
package enum JSONTree: Record {
    case object([String: JSONTree])
    case array([JSONTree])
    case text(String)
    case whole(Int64)
    case number(Double)
    case truth(Bool)
    case null

    package init(from decoder: any Decoder) throws {
        // The stack of a task is small, and no record nests this deeply.
        guard decoder.codingPath.count <= 32 else { throw RecordError("the value nests too deeply") }
        let value = try decoder.singleValueContainer()
        self =
            if value.decodeNil() {
                .null
            } else if let text = try? value.decode(String.self) {
                .text(text)
            } else if let truth = try? value.decode(Bool.self) {
                .truth(truth)
            } else if let whole = try? value.decode(Int64.self) {
                .whole(whole)
            } else if let number = try? value.decode(Double.self) {
                .number(number)
            } else if let array = try? value.decode([JSONTree].self) {
                .array(array)
            } else {
                .object(try value.decode([String: JSONTree].self))
            }
    }

    package func encode(to encoder: any Encoder) throws {
        var value = encoder.singleValueContainer()
        switch self {
        case .object(let fields): try value.encode(fields)
        case .array(let elements): try value.encode(elements)
        case .text(let text): try value.encode(text)
        case .whole(let whole): try value.encode(whole)
        case .number(let number): try value.encode(number)
        case .truth(let truth): try value.encode(truth)
        case .null: try value.encodeNil()
        }
    }
}
