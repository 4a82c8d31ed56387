import TOSCAModel

/// Works out the values of slots. A result of nil means that an error has been reported, here or before.
///
/// A value may refer to another through a chain of any length, so slots are not evaluated by recursion. An attempt that
/// meets a slot without a result notes it and gives nil, and is repeated once that slot has one.
final class Evaluator {
    private enum State {
        case underWay
        case done(Term?, size: Int)
    }

    let catalog: TypeCatalog
    let report: Report
    var patterns = Patterns()
    /// The levels of data types, defaults and operands that are being checked within each other.
    var depth = 0
    private var states: [Slot: State] = [:]
    private var awaited: [Slot] = []
    private var entries: [Slot: [String: Slot]] = [:]

    init(catalog: TypeCatalog, report: Report) { (self.catalog, self.report) = (catalog, report) }

    /// Checks the defaults and constraints of the template's own types, as far as that needs no topology.
    func checkDefinitions() {
        for type in catalog.types where type.kind == .data && !type.isNormative {
            checkClauses(of: Schema(dataType: type).flattened)
        }
        for property in catalog.writtenProperties { check(property) }
    }

    func check(_ property: PropertyDefinition) {
        checkClauses(of: property.schema)
        if let value = property.value { _ = typed(value, as: property.schema, in: nil) }
    }

    private func checkClauses(of schema: Schema) {
        _ = constraints(schema.clauses, on: schema, in: nil)
        for part in schema.parts.values { checkClauses(of: part) }
    }

    func value(of slot: Slot) -> Term? { slot.isEmpty ? .null : settle { result(of: slot, for: slot.element) } }

    func value(of element: Element, as schema: Schema = Schema(), in scope: Scope) -> Term? {
        value(of: Slot(PropertyDefinition(element: element, schema: schema, value: element), in: scope))
    }

    /// Repeats an attempt until it meets no slot without a result. An attempt must not call this again.
    func settle<Value>(_ body: () -> Value) -> Value {
        while true {
            let value = body()
            if awaited.isEmpty { return value }
            var stack: [Slot] = []
            while true {
                stack += awaited
                awaited = []
                guard let slot = stack.last else { break }
                if case .done = states[slot] {
                    stack.removeLast()
                    continue
                }
                states[slot] = .underWay
                let term = attempt(slot, slot.source)
                guard awaited.isEmpty else { continue }
                let size = term.flatMap { measure($0, at: slot.element) }
                states[slot] = .done(size == nil ? nil : term, size: size ?? 0)
            }
        }
    }

    /// The value of a slot, for use within an attempt.
    func result(of slot: Slot, for element: Element) -> Term? {
        if slot.isEmpty { return .null }
        switch states[slot] {
        case .done(let term, let size): return report.spend(size, at: element) ? term : nil
        case .underWay:
            report.error(element, "the value depends on itself; write one value of the circle out", see: [slot.element])
        case nil: awaited.append(slot)
        }
        return nil
    }

    /// Returns a slot for one entry of a map that is written out, so that the map's other entries can read it.
    func entry(_ key: String, of slot: Slot) -> Slot? {
        if let known = entries[slot]?[key] { return known }
        let schema = slot.definition.schema.flattened
        let property = schema.dataType?.members.properties[key]
        guard case .written(let map) = slot.source, Function(map) == nil,
            property != nil || (schema.dataType == nil && [.map, nil].contains(schema.primitive)),
            report.spend(map.entries?.count ?? 0, at: map), let value = map[key]?.nonNull
        else { return nil }
        let entry = Slot(
            property ?? PropertyDefinition(element: value, schema: schema.parts[.entry] ?? Schema()), in: slot.scope)
        entry.source = .written(value)
        entries[slot, default: [:]][key] = entry
        return entry
    }

    private func attempt(_ slot: Slot, _ source: Slot.Source) -> Term? {
        let schema = slot.definition.schema
        switch source {
        case .nothing: return .null
        case .broken: return nil
        case .written(let element):
            let term = typed(element, as: schema, in: slot.scope)
            // An optional input that nobody gave leaves the default in force.
            guard term == .null, let usual = slot.definition.value, usual !== element else { return term }
            return typed(usual, as: schema, in: slot.scope)
        case .given(let term):
            return conform(term, to: schema, at: Origin(element: slot.element, isLiteral: false), in: slot.scope)
        case .shared(let other, let otherwise):
            guard let term = result(of: other, for: slot.element) else { return nil }
            return attempt(slot, term == .null ? otherwise : .given(term))
        }
    }

    func typed(_ element: Element, as schema: Schema, in scope: Scope?) -> Term? {
        conform(term(element, in: scope), to: schema, at: Origin(element), in: scope)
    }

    /// Stands for a part of a value that has no result, so that the other parts can still be checked.
    static let gap = Term.unknown(.input(""))

    /// The value with its functions applied and a ``gap`` for each that fails. Without a scope, all references fail.
    func term(_ element: Element, in scope: Scope?) -> Term {
        guard report.spend(element.depth == 1 ? element.size : 1, at: element) else { return Self.gap }
        if let items = element.items { return .list(items.map { term($0, in: scope) }) }
        guard let entries = element.entries else { return element.literal }
        if let (key, arguments) = element.onlyEntry {
            if let function = Function(element) { return call(function, arguments, in: scope) ?? Self.gap }
            if isMisspeltFunction(key, arguments) { return Self.gap }
        }
        var map: [String: Term] = [:]
        var isWhole = true
        for (key, value) in entries {
            let name = key.depth == 1 ? .string(key.name) : term(key, in: scope)
            let unknowns = name.unknowns
            if unknowns.contains(where: { if case .input = $0 { false } else { true } }) {
                report.error(key, "a key must be known before the launch; use an input or a property")
            }
            if unknowns.contains(.input("")) { isWhole = false }
            if map.updateValue(term(value, in: scope), forKey: name.text) != nil, unknowns.isEmpty {
                report.error(key, "the key \(name.text.abridged) is given more than once; leave one of them")
            }
        }
        return isWhole ? .map(map) : Self.gap
    }

    /// The size of a result; nil if it has a gap or breaks a limit.
    private func measure(_ term: Term, at element: Element) -> Int? {
        var (size, level) = (0, [term])
        for _ in 0..<Limits.valueDepth {
            for part in level {
                if case .unknown(.input("")) = part { return nil }
                size += 1 + (part.scalarText?.utf8.count ?? 0) / 32
            }
            level = level.flatMap(\.parts)
            if level.isEmpty { return size }
        }
        reportTooDeep(element)
        return nil
    }

    func reportTooDeep(_ element: Element) {
        report.error(element, "the value is nested more than \(Limits.valueDepth) levels deep; flatten it")
    }
}
