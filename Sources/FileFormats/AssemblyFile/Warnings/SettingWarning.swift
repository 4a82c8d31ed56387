import LaunchModel
import YAMLInput

/// A setting that is accepted, but does nothing or can never work.
///
/// It is no error, because earlier releases accepted it, and because the reader cannot know every program.
public struct SettingWarning: Hashable, Sendable, CustomStringConvertible {
    /// The field with the fields that it is in: `components.web.ready-after`.
    public var field: String
    /// Says what happens and what to do.
    public var text: String
    /// The other fields whose values the warning rests on.
    var related: [String] = []

    public var description: String { "\(field): \(text)" }
}

extension AssemblyFile {
    private static let mostWarnings = 100

    /// Finds the settings of a file that do nothing or can never work, in the order of their lines.
    ///
    /// - Parameters:
    ///   - specification: the result of reading `bytes`.
    ///   - unknownInputs: inputs that had only a stand-in, so that nothing is said about values that use them.
    ///   - adviceOnFiles: returns a warning for a component's `files`.
    ///   - adviceOnContext: returns a warning for a folder of its `build`.
    public static func warnings(
        about specification: AssemblySpecification, readFrom bytes: [UInt8], file: String,
        unknownInputs: Set<String> = [], now: Timestamp = .now, adviceOnFiles: (FileBundle) -> String? = { _ in nil },
        adviceOnContext: (FileBundle) -> String? = { _ in nil }
    ) -> [AssemblyFileError] {
        guard let root = try? YAMLDocument.compose(bytes, file: file) else { return [] }
        let written = WrittenFields(root, unknownInputs: unknownInputs)
        // A generated input may serve only as a stored secret, such as a backup's password.
        let unused = Set(specification.inputs.keys).subtracting(written.usedInputs).subtracting(
            specification.inputsToGenerate + specification.components.compactMap(\.backup?.password))
        var found = unused.map {
            SettingWarning(field: "inputs.\($0)", text: "is never used; write ${\($0)} where it belongs, or remove it")
        }
        let awaited = Set(specification.components.flatMap(\.prerequisites))
        for component in specification.components {
            found += ComponentWarnings(component, isAwaited: awaited.contains(component.name), written: written).all
            if let advice = component.files.flatMap(adviceOnFiles) {
                found.append(SettingWarning(field: "components.\(component.name).files", text: advice))
            }
            for advice in (component.container?.imageBuild?.folders ?? []).compactMap(adviceOnContext) {
                found.append(SettingWarning(field: "components.\(component.name).build", text: advice))
            }
        }
        found += specification.policyWarnings(now: now)
        let located = found.filter { !([$0.field] + $0.related).contains(where: written.uncertain.contains) }.map {
            let mark = written.mark(near: $0.field)
            return AssemblyFileError(file: file, line: mark?.line, column: mark?.column, field: $0.field, text: $0.text)
        }
        let sorted = located.sorted {
            ($0.line ?? 0, $0.column ?? 0, $0.text) < ($1.line ?? 0, $1.column ?? 0, $1.text)
        }
        return Array(sorted.prefix(mostWarnings))
    }
}

/// The fields of a file as they are written. A specification cannot tell a default from the same value in the file.
struct WrittenFields {
    private var marks: [String: YAMLMark] = [:]
    /// The single values before inputs are put in. Warnings quote these, so that they never show a secret input.
    private(set) var texts: [String: String] = [:]
    private(set) var usedInputs: Set<String> = []
    /// The fields that use an unknown input, and the fields around them.
    private(set) var uncertain: Set<String> = []

    init(_ root: YAMLNode, unknownInputs: Set<String>) {
        var waiting: [(field: Field, parents: [String])] = [(Field(path: "", mark: root.mark, node: root), [])]
        while let (field, parents) = waiting.popLast() {
            guard !field.isNull else { continue }
            marks[field.path] = field.mark
            let trail = parents + [field.path]
            switch field.node {
            case .mapping(let mapping, _):
                waiting += mapping.map { key, value in
                    let path = (field.path.isEmpty ? "" : "\(field.path).") + (key.scalar?.string ?? "")
                    return (Field(path: path, mark: key.mark, node: value), trail)
                }
            case .sequence(let sequence, _):
                waiting += sequence.enumerated().map {
                    (Field(path: "\(field.path)[\($0)]", mark: $1.mark, node: $1), trail)
                }
            case .scalar(let scalar, _):
                texts[field.path] = scalar.string
                let inputs = scalar.string.split(separator: "${", omittingEmptySubsequences: false).dropFirst()
                    .map { String($0.prefix { $0 != "}" }) }
                usedInputs.formUnion(inputs)
                if !unknownInputs.isDisjoint(with: inputs) { uncertain.formUnion(trail) }
            }
        }
    }

    func has(_ path: String) -> Bool { marks[path] != nil }

    /// The place of a field, or of the nearest field around it.
    func mark(near path: String) -> YAMLMark? {
        var known = path[...]
        while marks[String(known)] == nil, let dot = known.lastIndex(of: ".") { known = known[..<dot] }
        return marks[String(known)]
    }
}
