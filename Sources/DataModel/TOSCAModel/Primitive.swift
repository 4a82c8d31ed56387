/// The types that no definition describes.
public enum Primitive: String, CaseIterable, Codable, Sendable {
    case string, integer, float, boolean, timestamp, version, range, list, map, null
    case size = "scalar-unit.size"
    case time = "scalar-unit.time"
    case frequency = "scalar-unit.frequency"
    case bitrate = "scalar-unit.bitrate"

    package var isScalar: Bool { self != .range && self != .list && self != .map }
    package var unit: ScalarUnit? { ScalarUnit(rawValue: rawValue) }

    /// For messages: "must be …".
    package var expectation: String {
        switch self {
        case .string: "a text"
        case .integer: "a whole number"
        case .float: "a number"
        case .boolean: "true or false"
        case .timestamp: "a timestamp such as 2024-05-01T08:00:00Z"
        case .version: "a version such as 1.0 or 2.4.1"
        case .range: "a range with its lower end first, such as [1, 4]"
        case .list, .map: "a \(rawValue)"
        case .null: "null"
        case .size, .time, .frequency, .bitrate:
            "a number with one of the units \((unit?.units ?? []).map(\.name).joined(separator: ", "))"
        }
    }

    /// The value that a scalar's text has in this type, if any.
    package func value(of text: String) -> Term? {
        switch self {
        case .string: .string(text)
        case .integer: Self.integer(text).map(Term.integer)
        case .float: Self.float(text).map { _ in .float(text) }
        case .boolean: Self.boolean(text).map(Term.boolean)
        case .version: Version(text).map { _ in .string(text) }
        case .timestamp, .size, .time, .frequency, .bitrate: magnitude(of: text).map { _ in .string(text) }
        case .range, .list, .map, .null: nil
        }
    }

    /// Below, at or above zero as `a` is less than, equal to or greater than `b`; nil if they have no order.
    package func compare(_ a: Term, _ b: Term) -> Int? {
        func order<Value: Comparable>(_ a: Value, _ b: Value) -> Int { a < b ? -1 : a == b ? 0 : 1 }
        if case (.integer(let a), .integer(let b)) = (a, b) { return order(a, b) }
        guard let a = a.scalarText, let b = b.scalarText else { return nil }
        if self == .string { return order(a, b) }
        if self == .version, let a = Version(a), let b = Version(b) { return order(a, b) }
        guard let a = magnitude(of: a), let b = magnitude(of: b), !a.isNaN, !b.isNaN else { return nil }
        // 0.3 s and 300 ms differ in their last bit.
        return unit != nil && abs(a - b) <= 4 * a.ulp ? 0 : order(a, b)
    }

    private func magnitude(of text: String) -> Double? {
        if let unit { return unit.amount(of: text) }
        return self == .timestamp ? Self.seconds(text) : Self.float(text)
    }

    package static func boolean(_ text: String) -> Bool? {
        switch text.lowercased() {
        case "true", "yes", "on": true
        case "false", "no", "off": false
        default: nil
        }
    }

    package static func integer(_ text: String) -> Int? {
        if text.hasPrefix("0x") { return Int(text.dropFirst(2), radix: 16) }
        return text.hasPrefix("0o") ? Int(text.dropFirst(2), radix: 8) : Int(text)
    }

    package static func float(_ text: String) -> Double? {
        if text.utf8.allSatisfy("0123456789+-.eE".utf8.contains) { return Double(text) }
        return text.utf8.count > 5
            ? nil : [".inf": .infinity, "+.inf": .infinity, "-.inf": -.infinity, ".nan": .nan][text.lowercased()]
    }

    /// A timestamp of YAML as seconds from a fixed day, for comparisons.
    private static func seconds(_ text: String) -> Double? {
        var rest = text[...]
        func skip(_ marks: String) -> Bool { rest.first.map(marks.contains) == true && rest.popFirst() != nil }
        func number(_ range: ClosedRange<Int>, digits: Int = 2) -> Int? {
            let part = rest.prefix(digits).prefix(while: \.isNumber)
            rest = rest[part.endIndex...]
            return Int(part).flatMap { range.contains($0) ? $0 : nil }
        }
        guard let year = number(1000...9999, digits: 4), skip("-"), let month = number(1...12), skip("-") else {
            return nil
        }
        let isLeap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
        let lengths = [31, isLeap ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
        guard let day = number(1...lengths[month - 1]) else { return nil }
        let past = year - 1
        let leapDays: Int = past / 4 - past / 100 + past / 400
        let days: Int = past * 365 + leapDays + lengths.prefix(month - 1).reduce(day, +)
        if rest.isEmpty { return Double(days * 86400) }
        guard skip("Tt "), let hour = number(0...23), skip(":"), let minute = number(0...59), skip(":"),
            let second = number(0...60)
        else { return nil }
        let fraction = skip(".") ? rest.prefix(while: \.isNumber) : ""
        rest = rest.dropFirst(fraction.count).drop { $0 == " " }
        var minutes: Int = days * 1440 + hour * 60 + minute
        let sign = rest.first == "-" ? -1 : 1
        if !skip("Zz"), skip("+-") {
            guard let hours = number(0...23), let more = skip(":") || !rest.isEmpty ? number(0...59) : 0 else {
                return nil
            }
            minutes -= sign * (hours * 60 + more)
        }
        return rest.isEmpty ? Double("\(minutes * 60 + second).\(fraction)0") : nil
    }
}

/// `major.minor[.fix[.qualifier[-build]]]`. A bare major, and a qualifier after a dash, are read too.
package struct Version: Comparable {
    private var numbers: [Int] = []
    private var qualifier = ""
    private var build = 0
    /// Whether it is written as the specification says.
    package private(set) var isRegular = true

    package init?(_ text: String) {
        var rest = ("." + text)[...]
        while numbers.count < 3, rest.first == ".", let number = Int(rest.dropFirst().prefix(while: \.isNumber)) {
            numbers.append(number)
            rest = rest.dropFirst().drop(while: \.isNumber)
        }
        guard !numbers.isEmpty else { return nil }
        isRegular = rest.isEmpty ? numbers.count > 1 : numbers.count == 3 && rest.first == "."
        numbers += repeatElement(0, count: 3 - numbers.count)
        guard let mark = rest.popFirst() else { return }
        guard ".-+".contains(mark), !rest.isEmpty, rest.allSatisfy({ $0.isLetter || $0.isNumber || "._-".contains($0) })
        else { return nil }
        if let dash = rest.lastIndex(of: "-"), let number = Int(rest[dash...].dropFirst()) {
            (rest, build) = (rest[..<dash], number)
        }
        qualifier = String(rest)
    }

    package static func == (a: Version, b: Version) -> Bool { !(a < b) && !(b < a) }

    /// A version with a qualifier is older than the same one without.
    package static func < (a: Version, b: Version) -> Bool {
        if a.numbers != b.numbers { return a.numbers.lexicographicallyPrecedes(b.numbers) }
        if a.qualifier.isEmpty != b.qualifier.isEmpty { return b.qualifier.isEmpty }
        return (a.qualifier, a.build) < (b.qualifier, b.build)
    }
}
