internal import CYaml

/// A place in a file. Both numbers count from 1.
package struct YAMLMark: Hashable, Sendable {
    package var line: Int
    package var column: Int

    fileprivate init(_ mark: yaml_mark_t) {
        line = mark.line + 1
        column = mark.column + 1
    }
}

/// A step through a YAML text.
package struct YAMLEvent: Sendable {
    package enum Kind: Sendable {
        case documentStart
        /// A plain scalar has neither quotes nor the sign of a block.
        case scalar(String, isPlain: Bool)
        case alias(String)
        case collectionStart(isMapping: Bool)
        case collectionEnd
    }

    package var kind: Kind
    package var mark: YAMLMark
    package var anchor: String?
    package var tag: String?
}

/// Why a text is not YAML.
package struct YAMLSyntaxError: Sendable {
    /// libyaml's words.
    package var problem: String
    package var line: Int
    /// nil for a character that YAML forbids.
    package var column: Int?
    /// The construct that is broken, such as an open quote, and the line at which it began.
    package var context: (text: String, line: Int)?
}

/// Reads a YAML text as a sequence of events, with libyaml.
package enum YAMLEvents {
    /// Passes each event to `handle`, which can end the reading by an error. Returns the syntax error, if there is one.
    package static func read<Failure>(_ text: String, handle: (YAMLEvent) throws(Failure) -> Void) throws(Failure)
        -> YAMLSyntaxError?
    {
        // libyaml asserts that its input has an address, which an empty buffer need not have.
        let bytes = (text.isEmpty ? "\n" : text).utf8
        let input = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: bytes.count)
        defer { input.deallocate() }
        _ = input.initialize(fromContentsOf: bytes)
        // The parser keeps a pointer to itself, so it must not move.
        let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        defer { parser.deallocate() }
        guard yaml_parser_initialize(parser) == 1 else { return YAMLSyntaxError(problem: "out of memory", line: 1) }
        defer { yaml_parser_delete(parser) }
        yaml_parser_set_input_string(parser, input.baseAddress, input.count)
        while true {
            var event = yaml_event_t()
            guard yaml_parser_parse(parser, &event) == 1 else { return error(of: parser.pointee, in: text) }
            defer { yaml_event_delete(&event) }
            if event.type == YAML_STREAM_END_EVENT { return nil }
            if let copy = copy(event) { try handle(copy) }
        }
    }

    private static func copy(_ event: yaml_event_t) -> YAMLEvent? {
        typealias Text = UnsafeMutablePointer<UInt8>?
        func made(_ kind: YAMLEvent.Kind, anchor: Text = nil, tag: Text = nil) -> YAMLEvent {
            YAMLEvent(
                kind: kind, mark: YAMLMark(event.start_mark), anchor: anchor.map { String(cString: $0) },
                tag: tag.map { String(cString: $0) })
        }
        switch event.type {
        case YAML_DOCUMENT_START_EVENT: return made(.documentStart)
        case YAML_SCALAR_EVENT:
            let scalar = event.data.scalar
            let text = String(decoding: UnsafeBufferPointer(start: scalar.value, count: scalar.length), as: UTF8.self)
            return made(
                .scalar(text, isPlain: scalar.style == YAML_PLAIN_SCALAR_STYLE), anchor: scalar.anchor, tag: scalar.tag)
        case YAML_ALIAS_EVENT: return made(.alias(event.data.alias.anchor.map { String(cString: $0) } ?? ""))
        case YAML_SEQUENCE_START_EVENT:
            let start = event.data.sequence_start
            return made(.collectionStart(isMapping: false), anchor: start.anchor, tag: start.tag)
        case YAML_MAPPING_START_EVENT:
            let start = event.data.mapping_start
            return made(.collectionStart(isMapping: true), anchor: start.anchor, tag: start.tag)
        case YAML_SEQUENCE_END_EVENT, YAML_MAPPING_END_EVENT: return made(.collectionEnd)
        default: return nil
        }
    }

    private static func error(of parser: yaml_parser_t, in text: String) -> YAMLSyntaxError {
        // libyaml gives no words when one of its stacks is full.
        let problem = parser.problem.map { String(cString: $0) } ?? "the values are nested too deeply"
        guard parser.error != YAML_READER_ERROR else {
            return YAMLSyntaxError(
                problem: problem, line: 1 + text.utf8.prefix(parser.problem_offset).count { $0 == 0x0a })
        }
        let mark = YAMLMark(parser.problem_mark)
        let context = parser.context.map { (text: String(cString: $0), line: parser.context_mark.line + 1) }
        return YAMLSyntaxError(problem: problem, line: mark.line, column: mark.column, context: context)
    }
}
