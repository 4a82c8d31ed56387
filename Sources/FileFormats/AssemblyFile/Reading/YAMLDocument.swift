import TextParsing
import YAMLInput

/// Builds the nodes of a file that may have no anchors, within bounds.
package struct YAMLDocument {
    private struct Open {
        var isMapping: Bool
        var mark: YAMLMark
        var children: [YAMLNode] = []
        var keys: [String: YAMLMark] = [:]
    }

    private static let maximumDepth = 24
    /// The readers copy a key into the path of every value below it.
    private static let maximumKeyBytes = 512
    private static let usualTags = ["!"] + ["str", "seq", "map"].map { "tag:yaml.org,2002:\($0)" }

    private let file: String
    /// The lists and mappings whose end has not come yet.
    private var open: [Open] = []
    private var root: YAMLNode?
    /// The error about a character that looks like another. It is reported only if the syntax is valid, because an unclosed
    /// quote causes false findings.
    private var lookAlike: AssemblyFileError?

    /// The document's root, which is a mapping or some other value.
    package static func compose(_ bytes: [UInt8], file: String) throws(AssemblyFileError) -> YAMLNode {
        var document = YAMLDocument(file: file)
        guard bytes.count <= AssemblyFile.maximumBytes else {
            throw document.complaint(line: nil, "the file is larger than 1 MiB; keep large data out of it")
        }
        let text: String
        do { text = JSONText.asYAML(try TextFile.decode(bytes)) } catch {
            throw document.complaint(line: error.line, error.text)
        }
        let failure = try YAMLEvents.read(text) { event throws(AssemblyFileError) in try document.handle(event) }
        if let failure { throw document.complaint(about: failure, in: text) }
        if let lookAlike = document.lookAlike { throw lookAlike }
        guard let root = document.root else {
            throw document.complaint(line: 1, "the file is empty; an assembly has a name and components")
        }
        return root
    }

    private init(file: String) { self.file = file }

    private mutating func handle(_ event: YAMLEvent) throws(AssemblyFileError) {
        // An alias is a copy of its anchor's value, so a few lines could stand for more than any memory.
        if let anchor = event.anchor {
            throw complaint(
                at: event.mark,
                "anchors (&\(anchor)) and aliases (*\(anchor)) are not supported; write the value out, or make it an input"
            )
        }
        if let tag = event.tag, !Self.usualTags.contains(tag) {
            throw complaint(
                at: event.mark, "the tag \(tag) is not supported; write the value alone, the field knows its type")
        }
        switch event.kind {
        case .documentStart:
            if root != nil {
                throw complaint(at: event.mark, "a second document begins here; a file holds one assembly")
            }
        case .alias: throw complaint(at: event.mark, "found undefined alias; put values that begin with * in quotes")
        case .scalar(let text, let isPlain):
            let isKey = open.last.map { $0.isMapping && $0.children.count.isMultiple(of: 2) } ?? false
            if isKey { try addKey(text, at: event.mark) }
            if isPlain, lookAlike == nil { findLookAlike(in: text, isKey: isKey, at: event.mark) }
            append(.scalar(.init(text, isPlain: isPlain), at: event.mark))
        case .collectionStart(let isMapping):
            guard open.count < Self.maximumDepth else {
                throw complaint(
                    at: event.mark, "values are nested too deeply; the limit is \(Self.maximumDepth) levels")
            }
            open.append(Open(isMapping: isMapping, mark: event.mark))
        case .collectionEnd:
            guard let done = open.popLast() else { return }
            guard done.isMapping else { return append(.sequence(done.children, at: done.mark)) }
            let entries = stride(from: 1, to: done.children.count, by: 2).map {
                (key: done.children[$0 - 1], value: done.children[$0])
            }
            append(.mapping(entries, at: done.mark))
        }
    }

    private mutating func append(_ node: YAMLNode) {
        if open.isEmpty { root = node } else { open[open.count - 1].children.append(node) }
    }

    private mutating func addKey(_ key: String, at mark: YAMLMark) throws(AssemblyFileError) {
        guard key.utf8.count <= Self.maximumKeyBytes else {
            throw complaint(at: mark, "a key has at most \(Self.maximumKeyBytes) bytes; shorten it")
        }
        guard let first = open[open.count - 1].keys.updateValue(mark, forKey: key) else { return }
        throw AssemblyFileError(
            file: file, line: first.line, column: first.column, field: key,
            text: "is given more than once, here for the first time; leave one of them")
    }

    /// Finds a character that is something else than it looks like, where no quotes say that it is meant.
    private mutating func findLookAlike(in text: String, isKey: Bool, at mark: YAMLMark) {
        var found = LookAlike.complaint(aboutPlain: text)
        if found == nil, isKey {
            found = LookAlike.first(in: text).map { "\($0) is in the name of a field; write it without" }
        }
        if let found { lookAlike = complaint(at: mark, found) }
    }

    // MARK: Complaints

    private func complaint(line: Int?, column: Int? = nil, _ text: String) -> AssemblyFileError {
        AssemblyFileError(file: file, line: line, column: column, field: "YAML", text: text)
    }

    private func complaint(at mark: YAMLMark, _ text: String) -> AssemblyFileError {
        complaint(line: mark.line, column: mark.column, text)
    }

    private func complaint(about error: YAMLSyntaxError, in text: String) -> AssemblyFileError {
        guard let column = error.column else {
            return complaint(line: error.line, "\(error.problem); the file must be plain UTF-8 text")
        }
        if error.problem.hasPrefix("Maximum nesting level") {
            return complaint(
                line: error.line, column: column,
                "values are nested too deeply; the limit is \(Self.maximumDepth) levels")
        }
        let began = error.context.map { " (\($0.text), from line \($0.line))" } ?? ""
        let advice = LookAlike.culprit(in: text, upTo: error.line).map { "; \($0)" } ?? Self.advice(error.problem)
        return complaint(line: error.line, column: column, "\(error.problem)\(began)\(advice)")
    }

    private static func advice(_ problem: String) -> String {
        switch problem {
        case "found character that cannot start any token":
            "; indent with spaces, not tabs, and put values that begin with @, ` or % in quotes"
        case "mapping values are not allowed in this context":
            "; put values that contain \": \" in quotes, and check the indentation"
        case "did not find expected key", "did not find expected '-' indicator":
            "; check the indentation and the quotes above"
        case "found a tab character that violates indentation": "; indent with spaces, not tabs"
        default: ""
        }
    }
}
