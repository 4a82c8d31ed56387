import AssemblyFile
import TextParsing
import YAMLInput

/// Builds elements from the events of a compose file. It counts what aliases stand for, so a small file cannot grow without limit.
struct YAMLReader {
    private static let mostDepth = 24
    private static let mostWeight = 8 << 20
    private static let mostKeyBytes = 512

    /// The lists and mappings whose end has not come yet.
    private var open: [(start: Element, anchor: String?, children: [Element])] = []
    private var anchors: [String: Element] = [:]
    private var root: Element?
    private var weight = 0
    private let file: String

    static func read(_ bytes: [UInt8], file: String) throws -> Element {
        let whole = Place(file: file, path: "")
        guard bytes.count <= AssemblyFile.maximumBytes else {
            throw whole.error("the file is larger than 1 MiB; keep large data out of it")
        }
        let text: String
        do { text = JSONText.asYAML(try TextFile.decode(bytes)) } catch {
            throw Place(file: file, line: error.line, path: "").error(error.text)
        }
        var reader = YAMLReader(file: file)
        if let failure = try YAMLEvents.read(text, handle: { try reader.handle($0) }) {
            let place = Place(file: file, line: failure.line, column: failure.column, path: "")
            let usual = "indent with spaces, check the brackets and quotes above, and quote values that contain \": \""
            throw place.error("\(failure.problem); \(LookAlike.culprit(in: text, upTo: failure.line) ?? usual)")
        }
        return reader.root ?? Element(content: .null, place: whole)
    }

    private init(file: String) { self.file = file }

    private mutating func handle(_ event: YAMLEvent) throws {
        let place = Place(file: file, line: event.mark.line, column: event.mark.column, path: "")
        switch event.kind {
        case .scalar(let text, let isWrittenPlain):
            let tag = try check(tag: event.tag, at: place)
            let isPlain = isWrittenPlain && tag != "str"
            if isPlain, let complaint = LookAlike.complaint(aboutPlain: text) { throw place.error(complaint) }
            let isNull = isPlain && ["", "~", "null", "Null", "NULL"].contains(text)
            var element = Element(content: isNull ? .null : .scalar(text), place: place, weight: 64 + text.utf8.count)
            element.tag = event.tag.flatMap(Element.Tag.init)
            try append(element, anchor: event.anchor, adding: element.weight)
        case .alias(let name):
            guard var element = anchors[name] else {
                throw place.error("this alias has no anchor above it; put values that begin with * in quotes")
            }
            element.place = place
            try append(element, anchor: nil, adding: element.weight)
        case .collectionStart(let isMap):
            guard open.count < Self.mostDepth else { throw Self.tooDeep(at: place) }
            try check(tag: event.tag, at: place)
            let start = Element(
                content: isMap ? .map([]) : .list([]), place: place, tag: event.tag.flatMap(Element.Tag.init))
            open.append((start, event.anchor, []))
        case .collectionEnd:
            guard let (start, anchor, children) = open.popLast() else { return }
            var element = start
            element.content = start.isMap ? .map(try entries(of: children)) : .list(children)
            element.weight = children.reduce(64) { $0 + $1.weight }
            element.depth = 1 + (children.map(\.depth).max() ?? 0)
            try append(element, anchor: anchor, adding: 64)
        case .documentStart: break
        }
    }

    private mutating func append(_ element: Element, anchor: String?, adding more: Int) throws {
        weight += more
        guard open.count + element.depth <= Self.mostDepth else { throw Self.tooDeep(at: element.place) }
        guard weight <= Self.mostWeight else {
            throw element.error("the file has too many values with its aliases written out; use fewer")
        }
        if let anchor { anchors[anchor] = element }
        if !open.isEmpty {
            open[open.count - 1].children.append(element)
        } else if root == nil {
            root = element.isNull ? nil : element
        } else if !element.isNull {
            throw element.error("a second YAML document begins here; merge it into the first")
        }
    }

    /// Pairs keys with values. A mapping's own entries win over merged ones, and earlier merged ones over later ones.
    private func entries(of children: [Element]) throws -> [Element.Entry] {
        var own: [Element.Entry] = []
        var merged: [Element.Entry] = []
        var seen: Set<String> = []
        for index in stride(from: 1, to: children.count, by: 2) {
            var value = children[index]
            value.place = children[index - 1].place
            guard case .scalar(let key) = children[index - 1].content, key.utf8.count <= Self.mostKeyBytes else {
                throw value.error("a key must be a plain word of at most \(Self.mostKeyBytes) bytes")
            }
            guard seen.insert(key).inserted else { throw value.error("\(key) is given twice; leave one of them") }
            if let name = LookAlike.first(in: key) { throw value.error("\(name) is in a key; write it without") }
            guard key == "<<" else {
                own.append((key, value))
                continue
            }
            for source in try value.oneOrMore() {
                guard case .map(let entries) = source.content else { throw value.error("<< merges only mappings") }
                merged += entries
            }
        }
        return merged.filter { seen.insert($0.key).inserted } + own
    }

    @discardableResult
    private func check(tag: String?, at place: Place) throws -> String? {
        guard let tag, Element.Tag(rawValue: tag) == nil else { return nil }
        let known = ["str", "int", "float", "bool", "null", "map", "seq", "merge"]
        guard let name = known.first(where: { tag == "tag:yaml.org,2002:\($0)" }) else {
            throw place.error("the tag \(tag.prefix(40)) is not supported; write the value alone")
        }
        return name
    }

    private static func tooDeep(at place: Place) -> AssemblyFileError {
        place.error("values are nested more than \(mostDepth) levels deep; flatten them")
    }
}
