import AssemblyFile
import ComposeFile
import LaunchModel
import TextParsing
import YAMLInput

/// Values for inputs, from a file in YAML, JSON or the form of `.env`. Everything here throws ``SourceError``.
public struct InputsFile: Sendable {
    private let shownName: String
    /// By the names as they are written.
    private let values: [String: String]
    /// Names the lines to which Docker Compose would give another value.
    public private(set) var warnings: [String] = []

    /// `-` is standard input.
    public init(path: String) throws {
        let shown = Disk.shownName(of: path)
        guard !Disk.isFolder(path) else {
            throw SourceError(file: shown, "\(shown) is a folder; --inputs takes a file")
        }
        try self.init(Disk.contents(of: path, limit: AssemblyFile.maximumBytes), file: shown)
    }

    /// The first line that is no comment decides the form: `NAME=…` begins a `.env` file.
    public init(_ bytes: [UInt8], file: String) throws {
        shownName = file
        guard bytes.count <= AssemblyFile.maximumBytes else {
            throw SourceError(file: file, "\(file) is larger than 1 MiB; put large data into files")
        }
        let text: String
        do { text = try TextFile.decode(bytes) } catch {
            throw SourceError(file: file, "\(file):\(error.line): \(error.text)")
        }
        let lines = text.split(separator: "\n").lazy.map { $0.drop(while: \.isWhitespace) }
        guard let first = lines.first(where: { !$0.isEmpty && !$0.hasPrefix("#") }) else {
            values = [:]
            return
        }
        guard EnvFile.isAssignment(first) else {
            values = try Self.values(ofYAML: bytes, file: file)
            return
        }
        values = try Self.values(ofLines: bytes, file: file)
        let differing = EnvFile.namesReadDifferently(in: bytes)
        guard !differing.isEmpty else { return }
        let names = differing.prefix(10).joined(separator: ", ") + (differing.count > 10 ? " …" : "")
        warnings = [
            "\(file): --inputs expands no variables, so Compose would read another value for \(names); "
                + "put such values in single quotes, or use megam env import"
        ]
    }

    /// Returns the values under the names of these inputs, so that `DB_PASSWORD` gives `db-password`.
    ///
    /// A name that fits no input stays as it is, for the reader of the assembly's file to refuse.
    public func values(for inputs: some Collection<String>) throws -> [String: String] {
        func plain(_ name: String) -> String { name.lowercased().replacing("_", with: "-") }
        let (exact, similar) = (Set(inputs), Dictionary(grouping: inputs, by: plain))
        var matched: [String: String] = [:]
        for (name, value) in values.sorted(by: { $0.key < $1.key }) {
            let candidates = exact.contains(name) ? [name] : similar[plain(name)] ?? []
            let input = candidates.count == 1 ? candidates[0] : name
            guard matched.updateValue(value, forKey: input) == nil else {
                throw SourceError(file: shownName, "\(shownName) gives the input \(input) twice; remove one")
            }
        }
        return matched
    }

    private static func values(ofLines bytes: [UInt8], file: String) throws -> [String: String] {
        do { return try EnvFile.values(of: bytes, file: file, mode: .literal) } catch let error as AssemblyFileError {
            throw SourceError(file: file, "\(file):\(error.line ?? 1): \(error.text)")
        }
    }

    private static func values(ofYAML bytes: [UInt8], file: String) throws -> [String: String] {
        let root: YAMLNode
        do { root = try YAMLDocument.compose(bytes, file: file) } catch { throw SourceError([Remark(error)]) }
        guard var mapping = root.mapping else {
            throw SourceError(file: file, "\(file) must have lines such as `name: value` or NAME=VALUE")
        }
        // People copy the section from the assembly's file, with its heading.
        if mapping.count == 1, mapping[0].key.scalar?.string == "inputs", let section = mapping[0].value.mapping {
            mapping = section
        }
        var values: [String: String] = [:]
        for (key, value) in mapping {
            let place = "\(file):\(key.mark?.line ?? 1)"
            guard let name = key.scalar?.string else {
                throw SourceError(file: file, "\(place): a name must be a plain word")
            }
            if let scalar = value.scalar, scalar.isPlain,
                ["", "~", "null"].contains(scalar.string.lowercased())
            {
                throw SourceError(file: file, "\(place): \(name) has no value; write '' for the empty text")
            }
            values[name] = value.scalar?.string ?? inline(value)
        }
        return values
    }

    /// Writes a list or a map for a template's input. Numbers and truth values keep their types.
    private static func inline(_ node: YAMLNode) -> String {
        switch node {
        case .sequence(let items, _): return "[\(items.map(inline).joined(separator: ", "))]"
        case .mapping(let entries, _):
            return "{\(entries.map { "\(inline($0.key)): \(inline($0.value))" }.joined(separator: ", "))}"
        case .scalar(let scalar, _):
            let text = scalar.string
            guard scalar.isPlain else { return String(decoding: JSONTree.text(text).json, as: UTF8.self) }
            let isWord = text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "+-._~".contains($0)) }
            if isWord, text != "-" { return text.isEmpty ? "null" : text }
            return String(decoding: JSONTree.text(text).json, as: UTF8.self)
        }
    }
}
