/// A value after interpolation. It remembers which parts are inputs, so that our own form can refer to them.
struct Text {
    enum Piece {
        case literal(String)
        /// The value is nil for a required variable that is not set.
        case input(name: String, value: String?)

        var value: String? {
            switch self {
            case .literal(let text): text
            case .input(_, let value): value
            }
        }
    }

    private(set) var pieces: [Piece] = []

    init(_ literal: String = "") { append(.literal(literal)) }
    init(input name: String, value: String?) { pieces = [.input(name: name, value: value)] }

    /// The whole value. A variable that is not set counts as empty.
    var string: String { pieces.compactMap(\.value).joined() }
    var isKnown: Bool { pieces.allSatisfy { $0.value != nil } }
    var inputs: [String] { pieces.compactMap { if case .input(let name, _) = $0 { name } else { nil } } }

    mutating func append(_ text: Text) { for piece in text.pieces { append(piece) } }

    mutating func append(_ piece: Piece) {
        guard case .literal(let more) = piece else { return pieces.append(piece) }
        guard case .literal(var last)? = pieces.last else {
            if !more.isEmpty { pieces.append(piece) }
            return
        }
        // Removing the piece first lets its text grow in place.
        pieces.removeLast()
        last += more
        pieces.append(.literal(last))
    }

    /// Splits `NAME=VALUE`. The value is nil without an equals sign.
    var assignment: (name: String, value: Text?) {
        var name = ""
        for (index, piece) in pieces.enumerated() {
            let scalars = (piece.value ?? "").unicodeScalars
            guard let equals = scalars.firstIndex(of: "=") else {
                name += piece.value ?? ""
                continue
            }
            var value = Text(String(scalars[equals...].dropFirst()))
            for later in pieces[(index + 1)...] { value.append(later) }
            return (name + String(scalars[..<equals]), value)
        }
        return (name, nil)
    }

    /// The value as our own form writes it.
    ///
    /// - Parameter isOwnForm: the author wrote it for our own form, so a `${` in it is meant for that reader.
    func ownForm(isOwnForm: Bool) -> String {
        // Our own form has no way to write a dollar sign just before an input.
        var safe = Text()
        for piece in pieces {
            var followsDollar = false
            if case .literal(let last)? = safe.pieces.last { followsDollar = last.utf8.last == UInt8(ascii: "$") }
            safe.append(followsDollar ? piece.value.map(Piece.literal) ?? piece : piece)
        }
        return safe.pieces.map { piece in
            switch piece {
            case .literal(let text): isOwnForm ? text : text.replacing("${", with: "$${")
            case .input(let name, _): "${\(name)}"
            }
        }.joined()
    }
}
