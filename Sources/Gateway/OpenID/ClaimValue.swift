/// The value of a claim. Providers disagree about the types, so a token is read without a fixed shape.
enum ClaimValue: Decodable, Sendable {
    case text(String)
    case number(Double)
    case truth(Bool)
    case list([ClaimValue])
    case object([String: ClaimValue])
    /// A null, or a value that is nested too deeply.
    case other

    init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        // The stack of a task is small.
        if decoder.codingPath.count > 8 {
            self = .other
        } else if let text = try? value.decode(String.self) {
            self = .text(text)
        } else if let truth = try? value.decode(Bool.self) {
            self = .truth(truth)
        } else if let number = try? value.decode(Double.self) {
            self = .number(number)
        } else if let list = try? value.decode([ClaimValue].self) {
            self = .list(list)
        } else if let object = try? value.decode([String: ClaimValue].self) {
            self = .object(object)
        } else {
            self = .other
        }
    }

    subscript(name: String) -> ClaimValue? {
        guard case .object(let fields) = self else { return nil }
        return fields[name]
    }

    var asText: String? {
        guard case .text(let text) = self else { return nil }
        return text
    }

    var asNumber: Double? {
        guard case .number(let number) = self else { return nil }
        return number
    }

    /// A single text counts as a list of one.
    var asTexts: [String] {
        if case .list(let items) = self { return items.compactMap { $0.asText } }
        guard let text = asText else { return [] }
        return [text]
    }

    /// Some providers send a truth value as a text.
    var isTrue: Bool {
        if case .truth(let truth) = self { return truth }
        return asText == "true"
    }
}
