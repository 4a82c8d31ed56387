/// A value with references to variables, such as `postgres://${DB_USER:-app}@db`.
struct Template {
    /// `$NAME`, `${NAME}`, or `${NAME` with an operator and its argument.
    struct Reference {
        enum Operator: Unicode.Scalar {
            case orElse = "-"
            case require = "?"
            case ifSet = "+"
        }

        var name: String
        var hasBraces = false
        var action: Operator?
        /// The operator follows a colon, so an empty variable counts as not set.
        var skipsEmpty = false
        var argument = Template()
    }

    enum Part {
        case literal(String)
        case reference(Reference)
    }

    private static let mostDepth = 16

    private(set) var parts: [Part] = []

    init() {}
    init(parts: [Part]) { self.parts = parts }
    init(literal text: String) { parts = [.literal(text)] }

    /// An error never quotes the text, which may be a password.
    init(_ text: String, at place: Place) throws {
        var rest = text.unicodeScalars[...]
        try self.init(&rest, depth: 0, at: place)
    }

    /// Every reference, also those in arguments.
    var references: [Reference] {
        parts.flatMap { part -> [Reference] in
            if case .reference(let reference) = part { [reference] + reference.argument.references } else { [] }
        }
    }

    /// Reads to the end, or within a reference to its closing brace.
    private init(_ rest: inout Substring.UnicodeScalarView, depth: Int, at place: Place) throws {
        guard depth <= Self.mostDepth else { throw place.error("defaults are nested too deeply; use fewer") }
        var literal = String.UnicodeScalarView()
        var openBraces = 0
        while let scalar = rest.first, depth == 0 || scalar != "}" || openBraces > 0 {
            rest.removeFirst()
            if scalar == "{" { openBraces += 1 } else if scalar == "}" { openBraces -= 1 }
            if scalar == "$", let reference = try Self.reference(&rest, depth: depth, at: place) {
                parts += [.literal(String(literal)), .reference(reference)]
                literal.removeAll()
                continue
            }
            if scalar == "$", rest.first == "$" { rest.removeFirst() }
            literal.append(scalar)
        }
        parts.append(.literal(String(literal)))
    }

    /// Reads what follows a dollar sign; nil if the sign stands for itself.
    private static func reference(_ rest: inout Substring.UnicodeScalarView, depth: Int, at place: Place) throws
        -> Reference?
    {
        guard rest.first == "{" else { return name(&rest).map { Reference(name: $0) } }
        rest.removeFirst()
        func malformed() -> any Error {
            place.error("${ begins a variable such as ${NAME} or ${NAME:-default}; write $$ for a dollar sign")
        }
        guard let name = name(&rest) else { throw malformed() }
        var reference = Reference(name: name, hasBraces: true, skipsEmpty: rest.first == ":")
        if reference.skipsEmpty { rest.removeFirst() }
        reference.action = rest.first.flatMap(Reference.Operator.init)
        if reference.action != nil {
            rest.removeFirst()
            reference.argument = try Template(&rest, depth: depth + 1, at: place)
        }
        guard rest.popFirst() == "}", reference.action != nil || !reference.skipsEmpty else { throw malformed() }
        return reference
    }

    private static func name(_ rest: inout Substring.UnicodeScalarView) -> String? {
        let name = rest.prefix(while: isInName)
        guard let first = name.first, !("0"..."9").contains(first) else { return nil }
        rest = rest[name.endIndex...]
        return String(name)
    }

    static func isInName(_ scalar: Unicode.Scalar) -> Bool {
        scalar.isASCII && (scalar.properties.isAlphabetic || ("0"..."9").contains(scalar) || scalar == "_")
    }
}
