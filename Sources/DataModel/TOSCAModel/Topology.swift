/// A type with all that it derives from. Normative types have their full names of version 1.3.
public struct Ancestry: Hashable, Sendable {
    /// The type itself first, its root last.
    public var names: [String]

    public init(_ names: [String] = []) { self.names = names }

    /// The name of the type itself.
    public var name: String { names.first ?? "" }

    /// Whether it is the named type or derives from it: `isA("tosca.nodes.Compute")`.
    public func isA(_ type: String) -> Bool { names.contains(type) }
}

/// A resolved `topology_template`. Lists keep the order of the file. Properties without a value are left out.
public struct Topology: Sendable {
    /// `tosca_simple_yaml_1_3`, for example.
    public var version = ""
    /// The file's `metadata`, such as `template_name`.
    public var metadata: [String: String] = [:]
    public var inputs: [Input] = []
    public var nodes: [Node] = []
    /// By source, then in the order of its requirements; implicit ones follow the written ones. They may form circles.
    public var relationships: [Relationship] = []
    public var groups: [Group] = []
    public var policies: [Policy] = []
    public var workflows: [Workflow] = []
    public var outputs: [Output] = []
    /// The `topology_template`, or the file if it has none.
    public var position: SourcePosition

    public init(at position: SourcePosition) { self.position = position }

    /// The values that the template gives to attributes. They may refer to other attributes, but never in a circle.
    public var initialValues: [AttributeReference: Term] {
        var values: [AttributeReference: Term] = [:]
        func add(_ attributes: [String: Term], _ entity: Entity, _ capability: String? = nil) {
            for (name, value) in attributes where value != .null {
                values[AttributeReference(entity: entity, capability: capability, name: name)] = value
            }
        }
        for node in nodes {
            add(node.attributes, .node(node.name))
            for (name, capability) in node.capabilities { add(capability.attributes, .node(node.name), name) }
        }
        for relationship in relationships { add(relationship.attributes, .relationship(relationship.name)) }
        return values
    }

    /// An input of the topology.
    public struct Input: Sendable {
        public var name: String
        public var position: SourcePosition
        public var type: String?
        public var description: String?
        /// Whether a launch must give it: it is required and has no default.
        public var isRequired = false
        /// The `secret` of its metadata; without that, true for a `Credential` and nil for any other type.
        public var isSecret: Bool?
        /// The given value, else the default.
        public var value: Term?

        public init(name: String, at position: SourcePosition) { (self.name, self.position) = (name, position) }
    }

    /// An output of the topology.
    public struct Output: Sendable {
        public var name: String
        public var position: SourcePosition
        public var value = Term.null

        public init(name: String, at position: SourcePosition) { (self.name, self.position) = (name, position) }
    }

    /// A node template.
    public struct Node: Sendable {
        /// Unique. The nodes of a substitute are called `OUTER.INNER`, and the node `OUTER` itself is gone.
        public var name: String
        public var position: SourcePosition
        public var type = Ancestry()
        public var metadata: [String: String] = [:]
        /// `substitute` or `substitutable` remains only where no substitute was found: that node cannot be launched.
        public var directives: [String] = []
        public var properties: [String: Term] = [:]
        /// Every declared attribute; null if it has no initial value.
        public var attributes: [String: Term] = [:]
        public var capabilities: [String: Capability] = [:]
        public var artifacts: [String: Artifact] = [:]
        /// The operations that have an implementation.
        public var operations: [Operation] = []
        public var openRequirements: [OpenRequirement] = []
        /// The node's own `node_filter`, which selects an existing node.
        public var filter: [FilterClause] = []

        public init(name: String, at position: SourcePosition) { (self.name, self.position) = (name, position) }
    }

    /// A capability of a node.
    public struct Capability: Sendable {
        public var type = Ancestry()
        public var position: SourcePosition
        public var properties: [String: Term] = [:]
        /// Every declared attribute, such as an endpoint's `ip_address`; null if it has no initial value.
        public var attributes: [String: Term] = [:]

        public init(at position: SourcePosition) { self.position = position }
    }

    /// A requirement that no node of the template fulfils, and that is no error.
    public struct OpenRequirement: Sendable {
        public var name: String
        public var position: SourcePosition
        /// Whether `substitution_mappings` leave it to an outer template; then this one cannot be launched alone.
        /// Otherwise it has a `node_filter`.
        public var leadsOutward = false
        public var nodeType: Ancestry?
        public var capabilityType: Ancestry?
        public var relationshipType = Ancestry()
        public var filter: [FilterClause] = []

        public init(name: String, at position: SourcePosition) { (self.name, self.position) = (name, position) }
    }

    /// A fulfilled requirement.
    public struct Relationship: Sendable {
        /// Unique: `SOURCE.REQUIREMENT`, with `.2`, `.3` and so on where a requirement repeats.
        public var name: String
        public var position: SourcePosition
        public var type = Ancestry()
        public var source = ""
        public var requirement = ""
        public var target = ""
        /// The target's capability; nil if the template names a target that has no fitting one.
        public var capability: String?
        public var properties: [String: Term] = [:]
        /// Every declared attribute; null if it has no initial value.
        public var attributes: [String: Term] = [:]
        /// The operations that have an implementation.
        public var operations: [Operation] = []

        public init(name: String, at position: SourcePosition) { (self.name, self.position) = (name, position) }
    }

    /// A file that belongs to a node or an operation.
    public struct Artifact: Sendable {
        /// The path from the package's root, which begins with `..` if the file is outside it. A remote one is as
        /// written.
        public var file: String
        public var position: SourcePosition
        /// As written, else by the file's ending (`tosca.artifacts.Implementation.Bash`), else `tosca.artifacts.File`.
        public var type = Ancestry()
        /// Whether `file` is a URL or is in a repository.
        public var isRemote = false
        /// Whether a local file is not there. That is a warning for the reader, and `file` is then as written.
        public var isMissing = false
        /// The URL of its repository.
        public var repository: String?
        public var deployPath: String?
        public var checksum: String?
        public var checksumAlgorithm: String?
        public var properties: [String: Term] = [:]

        public init(file: String, at position: SourcePosition) { (self.file, self.position) = (file, position) }
    }

    /// An operation with an implementation.
    public struct Operation: Sendable {
        /// `Standard`, `Configure`, or the name that a type gave to another interface.
        public var interface: String
        public var name: String
        /// Its position is the place to report the operation at.
        public var implementation: Artifact
        public var dependencies: [Artifact] = []
        /// The interface's inputs and the operation's own.
        public var inputs: [String: Term] = [:]
        /// The attribute that each output is stored in.
        public var outputs: [String: AttributeReference] = [:]
        public var timeoutSeconds: Int?
        /// `operation_host`: `SELF`, `HOST`, `SOURCE`, `TARGET` or `ORCHESTRATOR`.
        public var host: String?

        public init(interface: String, name: String, implementation: Artifact) {
            (self.interface, self.name, self.implementation) = (interface, name, implementation)
        }
    }
}
