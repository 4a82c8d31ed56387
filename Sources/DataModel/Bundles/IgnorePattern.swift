/// One line of a `.megamignore`, in the syntax of gitignore(5). It matches bytes, as Git does.
struct IgnorePattern {
    typealias Name = [UInt8]

    private enum Token: Equatable {
        case byte(UInt8)
        /// `?` or `[…]`: whether it matches, for each byte.
        case set([Bool])
        case star

        func matches(_ byte: UInt8) -> Bool {
            switch self {
            case .byte(let own): own == byte
            case .set(let members): members[Int(byte)]
            case .star: true
            }
        }
    }

    private static let slash = UInt8(ascii: "/")
    private static let backslash = UInt8(ascii: "\\")
    private static let anyByte = Token.set(Array(repeating: true, count: 256))
    private static let classes: [String: String] = [
        "alnum": "09AZaz", "alpha": "AZaz", "blank": "  \t\t", "cntrl": "\0\u{1F}\u{7F}\u{7F}", "digit": "09",
        "graph": "!~", "lower": "az", "print": " ~", "punct": "!/:@[`{~", "space": "  \t\n\r\r", "upper": "AZ",
        "xdigit": "09AFaf",
    ]

    /// Whether it begins with `!`, and so takes back an earlier pattern.
    let isNegated: Bool
    private let isForFolders: Bool
    /// A pattern without a slash matches the last name of a path at any depth.
    private let isAnchored: Bool
    /// The patterns of the path's names; nil stands for `**`.
    private var names: [[Token]?]

    /// Returns nil for a comment, an empty line, and a pattern that can match nothing, such as `[a`.
    init?(line: ArraySlice<UInt8>) {
        var rest = Self.withoutTrailingSpaces(line.last == UInt8(ascii: "\r") ? line.dropLast() : line)
        guard rest.first != UInt8(ascii: "#") else { return nil }
        isNegated = rest.first == UInt8(ascii: "!")
        if isNegated { rest.removeFirst() }
        isForFolders = rest.last == Self.slash
        if isForFolders { rest.removeLast() }
        isAnchored = rest.contains(Self.slash)
        if rest.first == Self.slash { rest.removeFirst() }
        guard !rest.isEmpty, let tokens = Self.tokens(of: rest) else { return nil }
        names = tokens.split(separator: .byte(Self.slash), omittingEmptySubsequences: false).map { name in
            name.count > 1 && name.allSatisfy { $0 == .star } ? nil : Array(name)
        }
        // `logs/**` matches all that is inside, but not the folder itself.
        if names.last == .some(nil) { names.insert([.star], at: names.count - 1) }
    }

    /// - Parameters:
    ///   - path: the names below the folder of the pattern's file.
    ///   - steps: grows by the work that was done.
    func matches(_ path: ArraySlice<Name>, isFolder: Bool, steps: inout Int) -> Bool {
        steps += 1
        guard isFolder || !isForFolders else { return false }
        var inner = 0
        defer { steps += inner }
        let isStar: ([Token]?) -> Bool = { $0 == nil }
        return Self.match(names, isAnchored ? path : path.suffix(1), isStar: isStar, steps: &steps) {
            tokens, name in
            guard let tokens, let last = name.last, tokens.last?.matches(last) == true else { return false }
            return Self.match(tokens, name[...], isStar: { $0 == .star }, steps: &inner, fits: { $0.matches($1) })
        }
    }

    /// Matches names against bytes, and paths against names. It returns only to the last star, so its time is at most the
    /// product of the two lengths.
    private static func match<Part, Element>(
        _ pattern: [Part], _ text: ArraySlice<Element>, isStar: (Part) -> Bool, steps: inout Int,
        fits: (Part, Element) -> Bool
    ) -> Bool {
        var part = 0
        var position = text.startIndex
        var retry: (part: Int, position: Int)?
        while part < pattern.count || position < text.endIndex {
            steps += 1
            if part < pattern.count, isStar(pattern[part]) {
                part += 1
                retry = (part, position + 1)
            } else if part < pattern.count, position < text.endIndex, fits(pattern[part], text[position]) {
                part += 1
                position += 1
            } else if let next = retry, next.position <= text.endIndex {
                (part, position) = next
                retry = (part, position + 1)
            } else {
                return false
            }
        }
        return true
    }

    private static func withoutTrailingSpaces(_ line: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        var end = line.startIndex
        var rest = line
        while let byte = rest.popFirst() {
            if byte == backslash { rest = rest.dropFirst() }
            if byte != UInt8(ascii: " ") { end = rest.startIndex }
        }
        return line[..<end]
    }

    private static func tokens(of text: ArraySlice<UInt8>) -> [Token]? {
        var tokens: [Token] = []
        var rest = text
        while let byte = rest.popFirst() {
            let token: Token? =
                switch Unicode.Scalar(byte) {
                case "\\": rest.popFirst().map(Token.byte)
                case "*": .star
                case "?": anyByte
                case "[": popSet(&rest).map(Token.set)
                default: .byte(byte)
                }
            guard let token else { return nil }
            tokens.append(token)
        }
        return tokens
    }

    /// Reads what follows a `[`: bytes, ranges such as `a-z`, and classes such as `[:digit:]`.
    private static func popSet(_ rest: inout ArraySlice<UInt8>) -> [Bool]? {
        let closing = UInt8(ascii: "]")
        let isInverted = rest.first == UInt8(ascii: "!") || rest.first == UInt8(ascii: "^")
        if isInverted { rest.removeFirst() }
        var members = Array(repeating: isInverted, count: 256)
        func include(_ first: UInt8, _ last: UInt8) {
            for byte in stride(from: Int(first), through: Int(last), by: 1) { members[byte] = !isInverted }
        }
        var previous: UInt8?
        repeat {
            guard let byte = rest.popFirst() else { return nil }
            if byte == UInt8(ascii: "-"), let first = previous, let next = rest.first, next != closing {
                rest = rest.dropFirst(next == backslash ? 1 : 0)
                guard let last = rest.popFirst() else { return nil }
                include(first, last)
                previous = nil
            } else if byte == UInt8(ascii: "["), rest.first == UInt8(ascii: ":"),
                case let name = rest.dropFirst().prefix(16).prefix(while: { $0 != closing }),
                name.last == UInt8(ascii: ":"),
                rest[name.endIndex...].first == closing
            {
                guard let ends = classes[String(decoding: name.dropLast(), as: UTF8.self)].map({ Array($0.utf8) })
                else { return nil }
                for index in stride(from: 0, to: ends.count, by: 2) { include(ends[index], ends[index + 1]) }
                rest = rest[name.endIndex...].dropFirst()
                previous = nil
            } else {
                previous = byte == backslash ? rest.popFirst() : byte
                if let previous { include(previous, previous) }
            }
        } while rest.first != closing
        rest.removeFirst()
        return members
    }
}
