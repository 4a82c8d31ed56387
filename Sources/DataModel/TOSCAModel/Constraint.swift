/// One clause that a value must meet: `in_range: [1, 4]`.
public struct Constraint: Hashable, Sendable {
    /// The operators, by the names that templates use.
    public enum Operator: String, CaseIterable, Codable, Sendable {
        case equal, length, pattern, schema
        case greaterThan = "greater_than"
        case greaterOrEqual = "greater_or_equal"
        case lessThan = "less_than"
        case lessOrEqual = "less_or_equal"
        case inRange = "in_range"
        case validValues = "valid_values"
        case minLength = "min_length"
        case maxLength = "max_length"
    }

    public var kind: Operator
    /// A list for `valid_values`, and a list of two for `in_range`, whose end may be the string `UNBOUNDED`.
    public var operand: Term
    public var position: SourcePosition

    public init(_ kind: Operator, _ operand: Term, at position: SourcePosition) {
        (self.kind, self.operand, self.position) = (kind, operand, position)
    }
}

/// A constraint of a `node_filter` on one property. A node must meet all of them.
public struct FilterClause: Hashable, Sendable {
    /// The name of the capability (`host`, `os`), or its full type if the name is not known. It is nil for a property
    /// of the node itself.
    public var capability: String?
    public var property: String
    public var constraint: Constraint

    public init(capability: String?, property: String, constraint: Constraint) {
        (self.capability, self.property, self.constraint) = (capability, property, constraint)
    }
}

/// The condition of a trigger, a workflow or a step.
public indirect enum Condition: Hashable, Sendable {
    case all([Condition])
    case any([Condition])
    case not(Condition)
    /// The attribute or metric of this name meets all the constraints.
    case assertion(String, [Constraint])
    /// Words in place of a clause, as the specification's own example has: `utilization greater_than 50%`.
    case prose(String)
}
