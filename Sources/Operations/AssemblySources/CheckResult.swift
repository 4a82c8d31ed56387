import AssemblyFile
import LaunchModel
import SecretRedaction
import TOSCAModel

/// The document of `megam check`. It has one shape for all forms of file.
public struct CheckResult: Codable, Sendable {
    public struct Node: Codable, Sendable {
        public var name: String
        public var type: String
    }

    public struct Relationship: Codable, Sendable {
        public var source: String
        public var requirement: String
        public var target: String
        public var type: String?
        public var capability: String?
    }

    /// Given values are left out, because they may be passwords.
    public struct Input: Codable, Sendable {
        public var name: String
        public var type: String?
        public var description: String?
        public var required: Bool
        public var missing: Bool
        /// Only for an upload: whether a form should hide the value.
        public var secret: Bool?
        /// Only for an upload, and never for a secret.
        public var `default`: String?
    }

    public var file: String
    /// `tosca`, `compose` or `assembly`; nil if the file cannot be read.
    public var form: String?
    /// Only for an upload: the name that a launch would take.
    public var name: String?
    public private(set) var valid = true
    public var nodes: [Node] = []
    public var relationships: [Relationship] = []
    public var inputs: [Input] = []
    public var outputs: [String] = []
    /// Only for an upload: a path that its sender has left out, and that the check needs.
    public var leftOut: String?
    /// Only for an upload with errors: true if it only lacks values, which a deployment can take from the cluster.
    public var lacksOnlyValues: Bool?
    public var warnings: [Remark] = []
    public var errors: [Remark] = [] { didSet { valid = errors.isEmpty } }

    public init(file: String, errors: [Remark] = []) {
        self.file = file
        self.errors = errors
        valid = errors.isEmpty
    }

    /// Adds the details that a form for the launch needs.
    mutating func describe(_ outline: AssemblyOutline, name: String?) {
        self.name = name ?? outline.name
        for (index, input) in inputs.enumerated() {
            let value = outline.inputs[input.name] ?? nil
            let isSecret = SecretInputs.holdsSecret(
                input.name, value: value, declared: outline.declaredSecrets[input.name])
            inputs[index].secret = isSecret
            inputs[index].default = isSecret ? nil : value
            inputs[index].description = input.description ?? outline.descriptions[input.name]
        }
    }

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
}
