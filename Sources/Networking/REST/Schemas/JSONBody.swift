import Foundation

/// Decodes untrusted JSON within limits.
public enum JSONBody {
    static let maxDepth = 24
    /// A decoded value takes far more memory than its text, so the limit on bytes does not suffice.
    static let maxValues = 200_000

    /// Decodes the bytes; none count as `{}`.
    /// - Throws: a ``Problem`` that names the field.
    public static func decode<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws -> Value {
        try checkLimits(bytes)
        do {
            return try JSONDecoder().decode(type, from: bytes.isEmpty ? Data("{}".utf8) : Data(bytes))
        } catch DecodingError.keyNotFound(let key, let context) {
            throw Problem.invalid(field(context.codingPath + [key]), "is missing")
        } catch DecodingError.typeMismatch(_, let context), DecodingError.valueNotFound(_, let context) {
            throw Problem.invalid(field(context.codingPath), "has a value that cannot be used here")
        } catch DecodingError.dataCorrupted(let context) {
            throw Problem.invalid(field(context.codingPath), String(context.debugDescription.prefix(300)))
        } catch  where !(error is Problem || error is any ProblemConvertible) {
            throw Problem.invalid("body", "\(error)")
        }
    }

    private static func field(_ path: [any CodingKey]) -> String {
        let text = path.map { key in key.intValue.map { "[\($0)]" } ?? "." + key.stringValue }.joined()
        return text.isEmpty ? "body" : String(text.drop { $0 == "." })
    }

    /// The C library skips the content of strings, which is most of a piece of an upload.
    private static func checkLimits(_ bytes: [UInt8]) throws {
        try (bytes + [0]).withUnsafeBytes { buffer in
            guard let text = buffer.bindMemory(to: CChar.self).baseAddress else { return }
            // Foundation would also read UTF-16, in which this loop cannot count.
            guard strlen(text) == bytes.count else { throw Problem.invalid("body", "must be JSON in UTF-8") }
            var (depth, values, isInString, index) = (0, 0, false, 0)
            while index < bytes.count {
                if isInString { index += Int(strcspn(text + index, "\"\\")) }
                switch buffer[index] {
                case UInt8(ascii: "\""): isInString.toggle()
                // It is a backslash, whose next byte cannot end the string.
                case _ where isInString: index += 1
                case UInt8(ascii: "["), UInt8(ascii: "{"): (depth, values) = (depth + 1, values + 1)
                case UInt8(ascii: "]"), UInt8(ascii: "}"): depth -= 1
                case UInt8(ascii: ","): values += 1
                default: break
                }
                guard depth <= maxDepth, values <= maxValues else {
                    throw Problem.invalid("body", "may have at most \(maxDepth) levels and \(maxValues) values")
                }
                index += 1
            }
        }
    }
}
