import TOSCAModel
import TextParsing
import YAMLInput

/// Builds elements from the events of a template. It counts what aliases stand for, so a small file cannot grow without limit.
struct Composer {
    /// A list or a map whose end has not come yet.
    private struct Open {
        var isMap: Bool
        var place: Element.Place
        var anchor: String?
        var children: [Element] = []
    }

    private let file: String
    private let report: Report
    private var open: [Open] = []
    private var anchors: [String: Element] = [:]
    private var root: Element?
    private var values = 0

    /// The root of the file; nil after an error that leaves nothing to read.
    static func compose(_ bytes: [UInt8], file: String, report: Report) -> Element? {
        guard bytes.count <= TOSCA.maximumFileBytes else {
            report.add(Finding(at: SourcePosition(file: file), "the file is larger than 4 MiB; split it by imports"))
            return nil
        }
        let text: String
        do { text = JSONText.asYAML(try TextFile.decode(bytes)) } catch {
            report.add(Finding(at: SourcePosition(file: file, line: error.line, element: "YAML"), error.text))
            return nil
        }
        var composer = Composer(file: file, report: report)
        do throws(Finding) {
            let failure = try YAMLEvents.read(text) { event throws(Finding) in try composer.handle(event) }
            if let failure { throw composer.finding(about: failure, in: text) }
        } catch {
            report.add(error)
            return nil
        }
        return composer.root ?? Element(.scalar("", isPlain: true), at: Element.Place(file: file, line: 1))
    }

    private mutating func handle(_ event: YAMLEvent) throws(Finding) {
        let key = open.last.flatMap { $0.isMap && !$0.children.count.isMultiple(of: 2) ? $0.children.last : nil }
        var place = Element.Place(
            file: file, line: event.mark.line, column: event.mark.column,
            trail: key?.place.trail ?? open.last?.place.trail)
        switch event.kind {
        case .scalar(let text, let isWrittenPlain):
            let isKey = key == nil && open.last?.isMap == true
            if isKey { place.trail = Element.Trail(place.trail, text) }
            let tag = standardTag(event.tag, at: place)
            let isPlain = tag.map { $0 != "str" } ?? isWrittenPlain
            let element = Element(.scalar(text, isPlain: isPlain), at: place)
            if isPlain, key?.name != "description" { refuseLookAlikes(in: element, isKey: isKey) }
            values += element.size
            try append(element, anchor: event.anchor, at: place)
        case .alias(let name):
            guard let element = anchors[name] else {
                throw Finding(at: place.position, report.unknown("anchor", name, among: anchors.keys))
            }
            values += element.size
            try append(Element(element.content, at: place), anchor: nil, at: place)
        case .collectionStart(let isMap):
            guard open.count < Limits.yamlDepth else { throw tooDeep(at: place) }
            _ = standardTag(event.tag, at: place)
            values += 1
            open.append(Open(isMap: isMap, place: key?.place ?? place, anchor: event.anchor))
        case .collectionEnd:
            guard let done = open.popLast() else { return }
            let content: Element.Content = done.isMap ? .map(entries(of: done.children)) : .list(done.children)
            try append(Element(content, at: done.place), anchor: done.anchor, at: done.place)
        case .documentStart: break
        }
    }

    private mutating func append(_ element: Element, anchor: String?, at place: Element.Place) throws(Finding) {
        guard open.count + element.depth <= Limits.yamlDepth else { throw tooDeep(at: place) }
        guard values <= Limits.yamlValues else {
            throw Finding(
                at: place.position, "the file has over a million values with its aliases written out; use fewer")
        }
        if let anchor { anchors[anchor] = element }
        if !open.isEmpty {
            open[open.count - 1].children.append(element)
        } else if root == nil {
            root = element.nonNull
        } else if !element.isNull {
            throw Finding(at: place.position, "a second YAML document begins here; a file holds one template")
        }
    }

    /// Pairs keys with values. Entries that `<<` merges in yield to the map's own.
    private func entries(of children: [Element]) -> [Element.Entry] {
        var entries: [Element.Entry] = []
        var merged: [Element.Entry] = []
        var seen: [String: Element] = [:]
        for index in stride(from: 1, to: children.count, by: 2) {
            let (key, value) = (children[index - 1], children[index])
            if key.isPlain, key.name == "<<" {
                for source in value.items ?? [value] {
                    if !source.isMap { report.error(key, "merges maps, but this is \(source.summary)") }
                    merged += source.entries ?? []
                }
            } else if let name = key.text, let first = seen[name] {
                // Comparing sizes first keeps many small repeats of a large value from costing its size each.
                let isHarmless = first.size == value.size && first.literal == value.literal
                report.add(isError: !isHarmless, key, "is given more than once; leave one of them", see: [first])
            } else {
                seen[key.name] = value
                entries.append((key, value))
            }
        }
        return merged.filter { $0.key.text == nil || seen.updateValue($0.value, forKey: $0.key.name) == nil } + entries
    }

    private func standardTag(_ tag: String?, at place: Element.Place) -> String? {
        guard let tag else { return nil }
        let known = ["str", "int", "float", "bool", "null", "timestamp", "binary", "map", "seq", "merge", "omap"]
        if let name = known.first(where: { tag == "tag:yaml.org,2002:\($0)" }) { return name }
        if tag != "!" {
            report.add(Finding(at: place.position, "the tag \(tag.abridged) is not supported; write the value alone"))
        }
        return "str"
    }

    private func refuseLookAlikes(in element: Element, isKey: Bool) {
        guard element.name.utf8.contains(where: { $0 >= 0x80 }) else { return }
        if let complaint = LookAlike.complaint(aboutPlain: element.name) {
            report.error(element, complaint)
        } else if isKey, let character = LookAlike.first(in: element.name) {
            report.error(element, "\(character) is in a name; write it without")
        }
    }

    private func tooDeep(at place: Element.Place) -> Finding {
        Finding(at: place.position, "values are nested more than \(Limits.yamlDepth) levels deep; flatten them")
    }

    private func finding(about error: YAMLSyntaxError, in text: String) -> Finding {
        let problem = error.problem
        let position = SourcePosition(file: file, line: error.line, column: error.column ?? 0, element: "YAML")
        if problem.hasPrefix("Maximum nesting") { return tooDeep(at: Element.Place(file: file, line: position.line)) }
        let usual =
            problem.contains("tab char") || problem.contains("cannot start")
            ? "indent with spaces, not tabs, and put values that begin with @, ` or % in quotes"
            : "check the indentation, brackets and quotes here and above, and put values that contain \": \" in quotes"
        // The parser notices a wrong indent only at a later line that no longer fits, so name where the block began.
        let began = error.context?.line ?? open.last?.children.last?.place.line
        return Finding(
            at: position, "\(problem); \(LookAlike.culprit(in: text, upTo: position.line) ?? usual)",
            related: began.flatMap { $0 == position.line ? nil : [SourcePosition(file: file, line: $0)] } ?? [])
    }
}
