import AssemblyFile
internal import CYaml
import TOSCAModel
import TextFile

/// Refuses deep nesting before Yams sees it. Yams goes a thousand levels deep, and hashes a nested key anew at each.
package enum YAMLDepth {
    package static let maximum = 24

    /// All other faults are left to the reader of the file, which explains them.
    package static func check(_ bytes: [UInt8], file: String) throws(SourceError) {
        guard bytes.count <= AssemblyFile.maximumBytes, let text = try? TextFile.decode(bytes) else { return }
        // The reader also parses the text with its aliases made harmless, which may get further than the text itself.
        let input = Array((JSONText.asYAML(text) + "\n").utf8)
        for variant in Set([input, input.map { $0 == UInt8(ascii: "*") ? UInt8(ascii: "_") : $0 }]) {
            guard let mark = variant.withUnsafeBufferPointer(firstExcess) else { continue }
            let position = SourcePosition(file: file, line: mark.line + 1, column: mark.column + 1, element: "YAML")
            throw SourceError([
                Remark(Finding(at: position, "values are nested too deeply; the limit is \(maximum) levels"))
            ])
        }
    }

    private static func firstExcess(in input: UnsafeBufferPointer<UInt8>) -> yaml_mark_t? {
        // The parser keeps a pointer to itself, so it must not move.
        let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        defer { parser.deallocate() }
        guard yaml_parser_initialize(parser) == 1 else { return nil }
        defer { yaml_parser_delete(parser) }
        yaml_parser_set_input_string(parser, input.baseAddress, input.count)
        var (event, depth) = (yaml_event_t(), 0)
        while yaml_parser_parse(parser, &event) == 1 {
            defer { yaml_event_delete(&event) }
            switch event.type {
            case YAML_SEQUENCE_START_EVENT, YAML_MAPPING_START_EVENT: depth += 1
            case YAML_SEQUENCE_END_EVENT, YAML_MAPPING_END_EVENT: depth -= 1
            case YAML_STREAM_END_EVENT: return nil
            default: break
            }
            if depth > maximum { return event.start_mark }
        }
        return nil
    }
}
