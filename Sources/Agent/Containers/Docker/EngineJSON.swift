import Foundation

/// The body of a refusal, or a line of a pull's progress.
struct Complaint: Decodable {
    var message: String?
    var error: String?

    init?(_ json: Data) {
        guard let read = try? JSONDecoder.engine.decode(Self.self, from: json) else { return nil }
        self = read
    }

    /// Makes one line of at most 600 characters, because the text ends up in the store.
    static func shortened(_ text: String) -> String {
        String(text.split(whereSeparator: \.isWhitespace).joined(separator: " ").unicodeScalars.prefix(600))
    }
}

/// The engine's fields begin with a capital letter, and ours do not. Keys of dictionaries stay as they are.
private struct FieldName: CodingKey {
    var stringValue: String
    var intValue: Int? { nil }

    init(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }

    init(_ path: [any CodingKey], initial: (Substring) -> String) {
        let name = path.last?.stringValue ?? ""
        stringValue = initial(name.prefix(1)) + name.dropFirst()
    }
}

extension JSONDecoder {
    static var engine: JSONDecoder {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .custom { FieldName($0) { $0.lowercased() } }
        return decoder
    }
}

extension JSONEncoder {
    static var engine: JSONEncoder {
        let encoder = JSONEncoder()
        encoder.keyEncodingStrategy = .custom { FieldName($0) { $0.uppercased() } }
        return encoder
    }
}
