import TOSCAModel

/// The values of a map whose keys the grammar fixes. A key with a null value counts as absent.
struct Fields {
    fileprivate var values: [String: Element] = [:]

    subscript(key: String) -> Element? { values[key] }

    /// Takes the fields that it lacks from a definition that it refines. Their `properties` are merged by name.
    mutating func inherit(from other: Fields) {
        if let own = values["properties"], let entries = own.entries, let older = other["properties"]?.entries {
            let names = Set(entries.map(\.key.name))
            values["properties"] = Element(.map(older.filter { !names.contains($0.key.name) } + entries), at: own.place)
        }
        values.merge(other.values) { own, _ in own }
    }
}

/// The shapes that the grammar is made of. Each function reports a wrong shape and returns as much as it can use.
extension Report {
    /// A map with fixed keys. A misspelt key is reported and then read as the right one, which spares further errors.
    func fields(_ element: Element?, _ known: [String], required: [String] = []) -> Fields {
        var fields = Fields()
        guard let element else { return fields }
        for (key, value) in entries(element) {
            if known.contains(key.name) {
                // YAML reads TOSCA's `type: null` as no value.
                let isNullType =
                    key.name == "type" && value.name == "null" && required == ["type"] && known.contains("constraints")
                fields.values[key.name] = isNullType ? value : value.nonNull
                if key.name == "description", value.text == nil {
                    warn(key, "should be a text, but is \(value.summary)")
                }
            } else if key.isExtension || ["description", "metadata"].contains(key.name) {
                if key.name != "description" { warn(key, "is no keyname of TOSCA in this place, and is ignored") }
            } else {
                error(key, unknown("keyname", key.name, among: known))
                if let near = nearest(to: key.name, among: known), fields[near] == nil {
                    fields.values[near] = value.nonNull
                }
            }
        }
        for key in required where fields[key] == nil && (element.isMap || element.isNull) {
            error(element, "lacks the keyname \(key); add it")
        }
        return fields
    }

    /// As ``fields(_:_:required:)``, where a scalar alone stands for the value of the key `short`.
    func fields(_ element: Element?, _ known: [String], short: String, required: [String] = []) -> Fields {
        if let element, element.text != nil { return Fields(values: [short: element]) }
        return fields(element, known, required: required)
    }

    /// A map from names to anything.
    func entries(_ element: Element?) -> [Element.Entry] {
        guard let element = element?.nonNull, element.items?.isEmpty != true else { return [] }
        guard let entries = element.entries else {
            error(element, "must be a map of `name: value`, but is \(element.summary)")
            return []
        }
        guard spend(entries.count, at: element) else { return [] }
        return entries.filter { key, _ in
            let isName = (1...1024).contains(key.name.utf8.count)
            if !isName { error(key, "a key must be a name of at most 1,024 bytes here, but is \(key.summary)") }
            return isName
        }
    }

    enum Form { case list, map, either }

    /// Named things, which real files write both as a map and as a list of maps with one key.
    func named(_ element: Element?, as form: Form) -> [Element.Entry] {
        guard let element else { return [] }
        guard let items = element.items else {
            if form == .list, element.text != nil {
                error(element, "must be a list of `- name: value`, but is \(element.summary)")
                return []
            }
            if form == .list, element.entries?.isEmpty == false {
                warn(element, "should be a list; put - before each name")
            }
            return entries(element)
        }
        if form == .map, !items.isEmpty { warn(element, "should be a map; remove the - before each name") }
        let all = items.flatMap { entries($0) }
        return form == .map ? unique(all) : all
    }

    /// Leaves out the entries whose names came before.
    func unique(_ entries: [Element.Entry]) -> [Element.Entry] {
        var seen: [String: Element] = [:]
        return entries.filter { key, _ in
            guard let first = seen.updateValue(key, forKey: key.name) else { return true }
            error(key, "is given more than once; leave one of them", see: [first])
            return false
        }
    }

    func list(_ element: Element?) -> [Element] {
        guard let element = element?.nonNull else { return [] }
        if let items = element.items { return spend(items.count, at: element) ? items : [] }
        warn(element, "should be a list; it is read as a list of one")
        return [element]
    }

    /// A list of scalars.
    func names(_ element: Element?) -> [Element] { list(element).filter { text($0) != nil } }

    func text(_ element: Element?) -> String? {
        guard let element else { return nil }
        if element.text == nil { error(element, "must be a name or a text, but is \(element.summary)") }
        return element.text
    }

    func choice(_ element: Element?, _ noun: String, _ choices: [String]) -> String? {
        guard let element, let text = text(element) else { return nil }
        if choices.contains(text) { return text }
        error(element, unknown(noun, text, among: choices))
        return nil
    }

    func boolean(_ element: Element?) -> Bool? {
        guard let element else { return nil }
        if let truth = element.text.flatMap(Primitive.boolean) { return truth }
        error(element, "must be true or false, but is \(element.summary)")
        return nil
    }

    func count(_ element: Element?) -> Int? {
        guard let element else { return nil }
        if let number = element.text.flatMap({ Int32($0) }), number >= 0 { return Int(number) }
        error(element, "must be a whole number from 0 to \(Int32.max), but is \(element.summary)")
        return nil
    }

    /// `[LOWER, UPPER]`, with `Int.max` for `UNBOUNDED`.
    func occurrences(_ element: Element?) -> ClosedRange<Int>? {
        guard let element else { return nil }
        if element.text != nil { return count(element).map { $0...$0 } }
        if let ends = element.items, ends.count == 2 {
            guard let lower = count(ends[0]),
                let upper = ends[1].name.uppercased() == "UNBOUNDED" ? .max : count(ends[1])
            else { return nil }
            if lower <= upper { return lower...upper }
        }
        error(element, "must be a range with its lower end first, such as [1, 3] or [0, UNBOUNDED]")
        return nil
    }

    func metadata(_ element: Element?) -> [String: String] {
        Dictionary(named(element, as: .map).map { ($0.name, $1.text ?? $1.literal.text) }) { first, _ in first }
    }
}
