import TOSCAModel

/// The place that a value comes from.
struct Origin {
    var element: Element
    /// Whether the element spells the value out, so that its parts have places of their own.
    var isLiteral: Bool
}

extension Origin {
    init(_ element: Element) { self.init(element: element, isLiteral: Function(element) == nil) }

    func part(_ child: Element?) -> Origin {
        if isLiteral, let child { Origin(child) } else { Origin(element: element, isLiteral: false) }
    }
}

/// Checks values against their types, converts scalars and fills in the defaults of data types.
extension Evaluator {
    func conform(_ term: Term, to written: Schema, at origin: Origin, in scope: Scope?) -> Term? {
        if term == .null || term.isPending { return term }
        guard report.spend(1, at: origin.element) else { return nil }
        guard depth < Limits.valueDepth else {
            reportTooDeep(origin.element)
            return nil
        }
        depth += 1
        defer { depth -= 1 }
        let schema = written.flattened
        guard let value = shape(term, as: schema, at: origin, in: scope) else { return nil }
        var isValid = true
        for clause in schema.clauses {
            guard let constraint = constraint(clause, on: schema, in: scope),
                let demand = violation(of: constraint, by: value, schema, at: origin.element)
            else { continue }
            report.error(origin.element, "\(value.json.abridged) \(demand)", see: [clause.operand])
            isValid = false
        }
        return isValid ? value : nil
    }

    /// A property may be left empty, but an entry of a list or a map that has a type may not.
    private func conform(entry: Term, to schema: Schema, at origin: Origin, in scope: Scope?) -> Term? {
        guard entry == .null, origin.isLiteral, schema.element != nil, schema.flattened.primitive != .null else {
            return conform(entry, to: schema, at: origin, in: scope)
        }
        report.error(origin.element, "the entry is empty; give it a value, or remove it", see: [schema.element])
        return nil
    }

    private func shape(_ term: Term, as schema: Schema, at origin: Origin, in scope: Scope?) -> Term? {
        switch (schema.primitive, term) {
        case (nil, _) where schema.dataType.map({ $0.isIncomplete || $0.members.properties.isEmpty }) ?? true:
            return term
        case (nil, .map(let entries)), (.map, .map(let entries)): return map(entries, as: schema, at: origin, in: scope)
        case (.list, .list(let items)):
            guard let entry = schema.parts[.entry] else { return term }
            let places = origin.element.items ?? []
            let values = items.enumerated().compactMap { index, item in
                conform(entry: item, to: entry, at: origin.part(index < places.count ? places[index] : nil), in: scope)
            }
            return values.count == items.count ? .list(values) : nil
        case (.range, .list(let ends)) where ends.count == 2:
            if ends.contains(where: \.isPending) { return term }
            if let lower = Int(ends[0].text) {
                if ends[1].isUnbounded { return .list([.integer(lower), .unbounded]) }
                if let upper = Int(ends[1].text), lower <= upper { return .list([.integer(lower), .integer(upper)]) }
            }
        case (let primitive?, _):
            if let value = scalar(term, as: primitive, at: origin) { return value }
        case (nil, _): break
        }
        let expected = schema.primitive?.expectation ?? "a map with the properties of \(schema.dataType?.name ?? "")"
        let found = origin.isLiteral ? origin.element.summary : term.json.abridged
        report.error(origin.element, "must be \(expected), but is \(found)", see: [schema.element])
        return nil
    }

    private func scalar(_ term: Term, as primitive: Primitive, at origin: Origin) -> Term? {
        guard let text = origin.isLiteral ? origin.element.text : term.scalarText, let value = primitive.value(of: text)
        else { return nil }
        guard origin.isLiteral else { return value }
        if primitive == .version, Version(text)?.isRegular == false {
            report.warn(origin.element, "the version \(text.abridged) is not major.minor[.fix[.qualifier[-build]]]")
        } else if !origin.element.isPlain, [.integer, .float, .boolean].contains(primitive) {
            report.warn(origin.element, "is in quotes, but is read as \(primitive.expectation)")
        } else if primitive == .integer, text.hasPrefix("0"), text.count > 1, Int(text) != nil {
            report.warn(origin.element, "is read as the decimal number \(value.text); an octal one begins with 0o")
        }
        return value
    }

    /// A map, or a value of a data type with properties.
    private func map(_ entries: [String: Term], as schema: Schema, at origin: Origin, in scope: Scope?) -> Term? {
        let places = Dictionary((origin.element.entries ?? []).map { ($0.key.name, $0) }) { first, _ in first }
        let properties = schema.dataType?.members.properties ?? [:]
        guard report.spend(properties.count, at: origin.element) else { return nil }
        var result: [String: Term] = [:]
        for (name, value) in entries.byName where value != .null || properties[name] == nil {
            let key = origin.part(places[name]?.key)
            if let type = schema.dataType, properties[name] == nil {
                report.error(
                    key.element, report.unknown("property", name, of: type.name, among: properties.keys),
                    see: [type.element])
                result[report.nearest(to: name, among: properties.keys) ?? name] = Self.gap
                continue
            }
            if let keys = schema.parts[.key], keys.isScalar {
                _ = conform(.string(name), to: keys, at: key.part(nil), in: scope)
            }
            let part = properties[name]?.schema ?? schema.parts[.entry] ?? Schema()
            result[name] = conform(entry: value, to: part, at: origin.part(places[name]?.value), in: scope) ?? Self.gap
        }
        for (name, property) in properties.byName where result[name] == nil {
            if let value = property.value {
                // Giving up at once keeps a type whose defaults contain it again from branching without end.
                guard let value = typed(value, as: property.schema, in: scope) else { return nil }
                result[name] = value
            } else if property.isRequired {
                report.error(
                    origin.element, "lacks the required property \(name); give it a value", see: [property.element])
                result[name] = Self.gap
            }
        }
        return .map(result)
    }
}
