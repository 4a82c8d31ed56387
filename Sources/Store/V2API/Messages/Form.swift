/// The parameters of a request. Of two with one name, the first counts.
struct Form {
    /// No request needs more, and each costs memory beyond its bytes.
    private static let mostFields = 100

    private var fields: [String: [UInt8]] = [:]

    /// - Parameter parts: the form-encoded body and the query, in the order of their precedence.
    init(_ parts: [UInt8]...) throws(KeyError) {
        for part in parts {
            let pairs = part.split(separator: UInt8(ascii: "&"), maxSplits: Self.mostFields)
            guard pairs.count <= Self.mostFields else {
                throw KeyError(.invalidForm, "more than \(Self.mostFields) parameters")
            }
            for pair in pairs { try add(pair) }
        }
    }

    private mutating func add(_ pair: ArraySlice<UInt8>) throws(KeyError) {
        if pair.contains(UInt8(ascii: ";")) { throw KeyError(.invalidForm, "invalid semicolon separator in query") }
        let encodedName = pair.prefix { $0 != UInt8(ascii: "=") }
        guard let name = Self.unescape(encodedName, plusIsSpace: true)?.text,
            let value = Self.unescape(pair[encodedName.endIndex...].dropFirst(), plusIsSpace: true)
        else { throw KeyError(.invalidForm, "invalid URL escape; write a percent sign as %25") }
        if fields[name] == nil { fields[name] = value }
    }

    subscript(name: String) -> [UInt8]? { fields[name] }

    /// Returns nil if the parameter is absent.
    /// - Parameter isQuoted: whether etcd puts this name in quotes when it refuses the value.
    func boolean(_ name: String, isQuoted: Bool = true) throws(KeyError) -> Bool? {
        switch fields[name]?.text {
        case nil: return nil
        case "1", "t", "T", "true", "True", "TRUE": return true
        case "0", "f", "F", "false", "False", "FALSE": return false
        default: throw KeyError(.invalidField, "invalid value for " + (isQuoted ? "\"\(name)\"" : name))
        }
    }

    /// Returns nil if the parameter is absent.
    func number(_ name: String, else code: KeyError.Code) throws(KeyError) -> UInt64? {
        guard let text = fields[name]?.text else { return nil }
        guard text.first?.isNumber == true, let number = UInt64(text) else {
            throw KeyError(code, "invalid value for \"\(name)\"")
        }
        return number
    }

    /// Undoes percent-encoding. Returns nil for a percent sign without two hexadecimal digits.
    static func unescape(_ encoded: ArraySlice<UInt8>, plusIsSpace: Bool) -> [UInt8]? {
        var rest = encoded
        var bytes: [UInt8] = []
        bytes.reserveCapacity(rest.count)
        func nextDigit() -> Int? { rest.popFirst().flatMap { Character(Unicode.Scalar($0)).hexDigitValue } }
        while let byte = rest.popFirst() {
            switch byte {
            case UInt8(ascii: "%"):
                guard let high = nextDigit(), let low = nextDigit() else { return nil }
                bytes.append(UInt8(high << 4 | low))
            case UInt8(ascii: "+") where plusIsSpace: bytes.append(UInt8(ascii: " "))
            default: bytes.append(byte)
            }
        }
        return bytes
    }
}
