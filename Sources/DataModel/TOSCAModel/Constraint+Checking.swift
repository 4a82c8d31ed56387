import Foundation

extension Constraint {
    /// Why a value does not meet a constraint.
    package enum Demand {
        /// The words between "must" and the operand.
        case must(String)
        case simplerPattern

        package func sentence(_ operand: String) -> String {
            if case .must(let words) = self { return "must \(words) \(operand)" }
            return "takes too long to match against \(operand); simplify the pattern"
        }
    }
}

extension Constraint.Operator {
    /// Returns nil if the value meets the constraint. Without a type, the value's form decides how it is compared.
    package func unmetDemand(on value: Term, _ operand: Term, as type: Primitive?, _ patterns: inout Patterns)
        -> Constraint.Demand?
    {
        let parts = value.parts
        let primitive = type ?? Primitive.allCases.first { $0.unit?.amount(of: value.text) != nil } ?? .float
        func equals(_ a: Term, _ b: Term) -> Bool { a.text == b.text || primitive.compare(a, b) == 0 }
        func orders(_ a: Term, _ b: Term, _ test: (Int, Int) -> Bool) -> Bool {
            primitive.compare(a, b).map { test($0, 0) } ?? false
        }
        func demand(_ isMet: Bool, _ words: String) -> Constraint.Demand? { isMet ? nil : .must(words) }
        let length = Term.integer(value.scalarText?.unicodeScalars.count ?? parts.count)
        switch self {
        case .equal: return demand(equals(value, operand), "be")
        case .greaterThan: return demand(orders(value, operand, >), "be greater than")
        case .greaterOrEqual: return demand(orders(value, operand, >=), "be at least")
        case .lessThan: return demand(orders(value, operand, <), "be less than")
        case .lessOrEqual: return demand(orders(value, operand, <=), "be at most")
        case .length: return demand(length == operand, "have the length")
        case .minLength: return demand(orders(length, operand, >=), "have a length of at least")
        case .maxLength: return demand(orders(length, operand, <=), "have a length of at most")
        case .validValues:
            let values = primitive == .list && operand.parts.first?.scalarText != nil ? parts : [value]
            return demand(values.allSatisfy { value in operand.parts.contains { equals(value, $0) } }, "be one of")
        case .inRange:
            guard let lower = operand.parts.first, let upper = operand.parts.last else { return nil }
            let isWithin =
                orders(parts.first ?? value, lower, >=) && (upper.isUnbounded || orders(parts.last ?? value, upper, <=))
            return demand(isWithin, "be in the range")
        case .pattern:
            guard let matches = patterns.matches(value.text, operand.text) else { return .simplerPattern }
            return demand(matches, "match the pattern")
        case .schema: return nil
        }
    }
}

extension Term {
    package static let unbounded = Term.string("UNBOUNDED")

    package var isUnbounded: Bool { scalarText?.uppercased() == "UNBOUNDED" }
}

/// Matches whole texts against regular expressions, with a bound on backtracking.
package struct Patterns {
    private var compiled: [String: NSRegularExpression] = [:]
    /// The matcher reports its progress about every 10,000 steps.
    private var reportsLeft = 2000

    package init() {}

    package mutating func compile(_ pattern: String) -> NSRegularExpression? {
        // The pattern is tried alone first, because `a)(b` would be valid within the brackets.
        if compiled[pattern] == nil, pattern.utf8.count <= 4096,
            pattern.isEmpty || (try? NSRegularExpression(pattern: pattern)) != nil
        {
            compiled[pattern] = try? NSRegularExpression(pattern: "\\A(?:\(pattern))\\z")
        }
        return compiled[pattern]
    }

    /// The result is nil if the match was given up.
    mutating func matches(_ text: String, _ pattern: String) -> Bool? {
        var (result, left): (Bool?, Int) = (false, reportsLeft)
        let whole = NSRange(location: 0, length: text.utf16.count)
        compile(pattern)?.enumerateMatches(in: text, options: [.reportProgress, .anchored], range: whole) {
            match, _, stop in
            if match == nil { left -= 1 }
            guard match != nil || left < 0 else { return }
            result = match == nil ? nil : true
            stop.pointee = true
        }
        reportsLeft = left
        return result
    }
}
