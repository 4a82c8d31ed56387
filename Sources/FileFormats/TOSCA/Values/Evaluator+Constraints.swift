import TOSCAModel

extension Evaluator {
    /// Evaluates the operands of clauses, and leaves out those with errors. It is not for use within an attempt.
    func constraints(_ clauses: [Clause], on schema: Schema, in scope: Scope?) -> [Constraint] {
        settle { clauses.compactMap { constraint($0, on: schema.flattened, in: scope) } }
    }

    func constraint(_ clause: Clause, on schema: Schema, in scope: Scope?) -> Constraint? {
        operand(of: clause, on: schema, in: scope).map { Constraint(clause.kind, $0, at: clause.operand.position) }
    }

    private func operand(of clause: Clause, on schema: Schema, in scope: Scope?) -> Term? {
        let element = clause.operand
        func refuse(_ text: String) -> Term? {
            report.error(element, "\(clause.kind.rawValue) \(text)", see: [schema.element])
            return nil
        }
        func applies(to kinds: [Primitive]) -> Bool { schema.primitive.map(kinds.contains) ?? true }
        guard !element.isNull else { return refuse("lacks its value; add one") }
        let misfit = "does not apply to the type \(schema.primitive?.rawValue ?? ""); remove it, or change the type"
        let ordered: [Primitive] = [
            .string, .integer, .float, .timestamp, .version, .size, .time, .frequency, .bitrate,
        ]
        var bare = Schema(element: schema.element, primitive: schema.primitive, parts: schema.parts)
        // Keep the data type only if it has no constraints. Otherwise checking an operand would apply them, which checks
        // their operands again, without end.
        if schema.dataType?.members.schema.clauses.isEmpty == true { bare.dataType = schema.dataType }
        switch clause.kind {
        case .equal: return typed(element, as: bare, in: scope)
        case .greaterThan, .greaterOrEqual, .lessThan, .lessOrEqual:
            return applies(to: ordered) ? typed(element, as: bare, in: scope) : refuse(misfit)
        case .validValues:
            // Real files put the valid entries of a list on the list itself.
            if schema.primitive == .list, element.items?.first?.text != nil { bare = schema.parts[.entry] ?? Schema() }
            return typed(element, as: Schema(primitive: .list, parts: [.entry: bare]), in: scope)
        case .inRange:
            guard applies(to: ordered + [.range]) else { return refuse(misfit) }
            guard let items = element.items, items.count == 2, !items.contains(where: \.isNull) else {
                return refuse("takes [LOWER, UPPER]")
            }
            if bare.primitive == .range { bare.primitive = .integer }
            let upper = items[1].literal.isUnbounded ? .unbounded : typed(items[1], as: bare, in: scope)
            guard let lower = typed(items[0], as: bare, in: scope), let upper else { return nil }
            let isReversed = !upper.isUnbounded && (bare.primitive ?? .float).compare(lower, upper) == 1
            return isReversed ? refuse("takes its lower end first") : .list([lower, upper])
        case .length, .minLength, .maxLength:
            return applies(to: [.string, .list, .map])
                ? typed(element, as: Schema(primitive: .integer), in: scope) : refuse(misfit)
        case .pattern:
            guard schema.primitive?.isScalar ?? true else { return refuse(misfit) }
            guard let pattern = typed(element, as: Schema(primitive: .string), in: scope) else { return nil }
            return pattern.isPending || patterns.compile(pattern.text) != nil
                ? pattern
                : refuse(
                    "takes a regular expression of up to 4,096 bytes, in ICU's syntax; "
                        + "check its brackets, and put \\ before each [, { or } that stands for itself")
        case .schema:
            report.warn(element, "values are not checked against external schemas")
            return nil
        }
    }

    /// The demand that a value does not meet ("must be at least 2"); nil if it meets it or if that is not known yet.
    func violation(of constraint: Constraint, by value: Term, _ schema: Schema, at element: Element) -> String? {
        let (operand, parts) = (constraint.operand, value.parts)
        let isLength = [.length, .minLength, .maxLength].contains(constraint.kind)
        let cost = (1 + parts.count + (value.scalarText?.utf8.count ?? 0) / 32) * max(1, operand.parts.count)
        guard report.spend(cost, at: element), operand.unknowns.isEmpty, isLength || value.unknowns.isEmpty else {
            return nil
        }
        let demand = constraint.kind.unmetDemand(on: value, operand, as: schema.primitive, &patterns)
        return demand?.sentence(operand.text.abridged)
    }
}
