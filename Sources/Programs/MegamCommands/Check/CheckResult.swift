import AssemblyFile
import LaunchModel
import TOSCAModel

/// The document of `megam check`. It has one shape for both forms of file.
struct CheckResult: Encodable {
    struct Node: Encodable {
        var name: String
        var type: String
    }

    struct Relationship: Encodable {
        var source: String
        var requirement: String
        var target: String
        var type: String?
        var capability: String?
    }

    /// Values are left out, because they may be passwords.
    struct Input: Encodable {
        var name: String
        var type: String?
        var description: String?
        var required: Bool
        var missing: Bool
    }

    struct Remark: Encodable {
        var file: String
        var line: Int?
        var column: Int?
        var element: String
        var text: String
        /// All of it in one line, as it is printed for people.
        var message: String

        init(_ finding: Finding) {
            let position = finding.position
            (file, element, text, message) = (position.file, position.element, finding.text, finding.description)
            (line, column) = (position.line > 0 ? position.line : nil, position.column > 0 ? position.column : nil)
        }

        init(_ error: AssemblyFileError) {
            (file, line, column) = (error.file, error.line, error.column)
            (element, text, message) = (error.field, error.text, error.description)
        }

        /// For a text that names its file itself.
        init(file: String, _ text: String) { (self.file, element, self.text, message) = (file, "", text, text) }
    }

    var file: String
    /// `tosca` or `assembly`; nil if the file cannot be read.
    var form: String?
    private(set) var valid = true
    var nodes: [Node] = []
    var relationships: [Relationship] = []
    var inputs: [Input] = []
    var outputs: [String] = []
    var warnings: [Remark] = []
    var errors: [Remark] = [] { didSet { valid = errors.isEmpty } }

    mutating func describe(_ topology: Topology, given: [String: String]) {
        nodes = topology.nodes.map { Node(name: $0.name, type: $0.type.name) }
        relationships = topology.relationships.map {
            Relationship(
                source: $0.source, requirement: $0.requirement, target: $0.target, type: $0.type.name,
                capability: $0.capability)
        }
        inputs = topology.inputs.map {
            Input(
                name: $0.name, type: $0.type, description: $0.description, required: $0.isRequired,
                missing: $0.isRequired && given[$0.name] == nil)
        }
        outputs = topology.outputs.map(\.name)
    }

    mutating func describe(_ specification: AssemblySpecification) {
        for component in specification.components {
            nodes.append(Node(name: component.name, type: component.kind.rawValue))
            let targets =
                component.dependsOn.map { ("depends-on", $0) } + (component.binds ?? []).map { ("binds", $0.component) }
            relationships += targets.map { Relationship(source: component.name, requirement: $0, target: $1) }
        }
    }

    /// For people, about a file without errors.
    var summary: String {
        let counts = [
            Words.count(nodes.count, form == "tosca" ? "node" : "component"),
            Words.count(relationships.count, "relationship"),
            Words.count(inputs.count, "input"), Words.count(warnings.count, "warning"),
        ]
        let missing = inputs.filter(\.missing).map { "--input \(printable($0.name))=VALUE" }
        return "\(printable(file)) is valid: \(counts.joined(separator: ", "))\n"
            + (missing.isEmpty ? "" : "a launch needs \(missing.joined(separator: " "))\n")
    }
}
