/// Writes out the keyname `copy` of node and relationship templates, before anything in them is checked.
enum Copies {
    static func resolve(_ section: Element?, report: Report) -> [Element.Entry] {
        let entries = report.named(section, as: .map)
        let written = Dictionary(entries.map { ($0.name, $1) }) { first, _ in first }
        var resolved: [String: Element] = [:]
        for (key, value) in entries where resolved[key.name] == nil {
            var chain = [(name: key.name, element: value)]
            var seen: Set = [key.name]
            var base: Element?
            while base == nil, let copy = chain.last?.element["copy"], let name = report.text(copy) {
                guard let original = written[name] else {
                    report.error(copy, report.unknown("template", name, among: written.keys))
                    break
                }
                guard seen.insert(name).inserted else {
                    report.error(copy, "\(name) is in the end a copy of itself; write one of the templates out")
                    break
                }
                base = resolved[name]
                if base == nil { chain.append((name, original)) }
            }
            for (name, element) in chain.reversed() {
                base = base.flatMap { report.spend($0.size, at: element) ? merge(element, over: $0) : nil } ?? element
                resolved[name] = base
            }
        }
        return entries.map { ($0, resolved[$0.name] ?? $1) }
    }

    /// Maps merge at every depth. Lists and calls of functions are replaced, and a key without a value changes nothing.
    ///
    /// - Parameter path: the keys from the template to both values.
    private static func merge(_ own: Element, over base: Element, at path: [String] = []) -> Element {
        if own.isNull { return base }
        let (own, base) = (longForm(own, at: path), longForm(base, at: path))
        guard let entries = own.entries, let inherited = base.entries, Function(own) == nil, Function(base) == nil
        else { return own }
        let names = Set(entries.compactMap(\.key.text))
        let values = Dictionary(inherited.map { ($0.name, $1) }) { first, _ in first }
        let merged = entries.map { key, value in
            (key, key.text.flatMap { values[$0] }.map { merge(value, over: $0, at: path + [key.name]) } ?? value)
        }
        return Element(.map(inherited.filter { !names.contains($0.key.name) } + merged), at: own.place)
    }

    /// Writes out an operation or an implementation that is only the name of a file, so that it merges with a map.
    private static func longForm(_ element: Element, at path: [String]) -> Element {
        guard element.text != nil, path.first == "interfaces" else { return element }
        let keys = path.dropFirst(path.dropFirst(2).first == "operations" ? 3 : 2)
        guard let operation = keys.first, !(TypeKind.interface.keys + ["type"]).contains(operation),
            keys.count == 1 || keys.dropFirst() == ["implementation"]
        else { return element }
        let key = Element(.scalar(keys.count == 1 ? "implementation" : "primary", isPlain: true), at: element.place)
        return Element(.map([(key, element)]), at: element.place)
    }
}
