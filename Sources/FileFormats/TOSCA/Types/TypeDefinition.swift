import TOSCAModel

/// The kinds of types. Each kind builds only on those before it, so they are read in this order.
enum TypeKind: String, CaseIterable {
    case data, artifact, capability, interface, relationship, node, group, policy

    var section: String { "\(rawValue)_types" }

    /// The start of the names of its normative types.
    var prefix: String {
        switch self {
        case .data: "tosca.datatypes."
        case .capability: "tosca.capabilities."
        case .policy: "tosca.policies."
        default: "tosca.\(rawValue)s."
        }
    }

    var keys: [String] {
        let own: [String] =
            switch self {
            case .data: ["properties", "constraints", "key_schema", "entry_schema", "type"]
            case .artifact: ["properties", "mime_type", "file_ext"]
            case .capability: ["properties", "attributes", "valid_source_types"]
            case .interface: ["inputs", "operations", "notifications"]
            case .relationship: ["properties", "attributes", "interfaces", "valid_target_types", "workflows"]
            case .node:
                ["properties", "attributes", "requirements", "capabilities", "interfaces", "artifacts", "workflows"]
            case .group: ["properties", "attributes", "members", "requirements", "capabilities", "interfaces"]
            case .policy: ["properties", "targets", "triggers"]
            }
        return ["derived_from", "version", "metadata", "description"] + own
    }
}

/// A type of any kind.
final class TypeDefinition {
    /// A type's own and inherited members.
    struct Members {
        var properties: [String: PropertyDefinition] = [:]
        var attributes: [String: PropertyDefinition] = [:]
        var capabilities: [String: CapabilityDefinition] = [:]
        var requirements: [String: RequirementDefinition] = [:]
        var interfaces: [String: InterfaceDefinition] = [:]
        var artifacts: [String: ArtifactDefinition] = [:]
        var triggers: [String: Element] = [:]
        /// The valid sources of a capability, targets of a relationship or policy, or members of a group; empty for any.
        var partners: [TypeDefinition] = []
        var fileEndings: [String] = []
        /// The operations of an interface type.
        var interface = InterfaceDefinition()
        /// The primitive that a data type derives from, with its constraints.
        var schema = Schema()

        var count: Int {
            properties.count + attributes.count + capabilities.count + requirements.count + interfaces.count
                + artifacts.count + triggers.count
        }
    }

    let kind: TypeKind
    let name: String
    let element: Element
    var fields = Fields()
    var parent: TypeDefinition?
    var members = Members()
    /// Whether an ancestor is unknown. Nobody can then tell which members it lacks.
    var isIncomplete = false

    init(kind: TypeKind, name: String, element: Element) {
        (self.kind, self.name, self.element) = (kind, name, element)
    }

    var isNormative: Bool { element.place.file == NormativeTypes.file }
    var lineage: some Sequence<TypeDefinition> { sequence(first: self) { $0.parent } }
    var ancestry: Ancestry { Ancestry(lineage.map { NormativeTypes.formerNames[$0.name] ?? $0.name }) }

    /// An incomplete type may derive from anything.
    func isA(_ other: TypeDefinition) -> Bool { isIncomplete || lineage.contains { $0 === other } }
    func isA(_ name: String) -> Bool { lineage.contains { $0.name == name } }
    func isAmong(_ allowed: [TypeDefinition]) -> Bool { allowed.isEmpty || allowed.contains(where: isA) }
}

/// A constraint whose operand is not evaluated yet.
struct Clause {
    var kind: Constraint.Operator
    var operand: Element
}

/// The type of a value. With neither a primitive nor a data type, it takes anything.
struct Schema {
    enum Part: String, CaseIterable {
        case key = "key_schema"
        case entry = "entry_schema"
    }

    /// The name of the type, where it is written.
    var element: Element?
    var primitive: Primitive?
    var dataType: TypeDefinition?
    var clauses: [Clause] = []
    var parts: [Part: Schema] = [:]

    /// With the primitive, the constraints and the parts that its data type brings.
    var flattened: Schema {
        guard let base = dataType?.members.schema else { return self }
        return Schema(
            element: element, primitive: base.primitive, dataType: base.primitive == nil ? dataType : nil,
            clauses: base.clauses + clauses, parts: base.parts.merging(parts) { $1 })
    }

    var isScalar: Bool { flattened.primitive?.isScalar == true }
}

/// The definition of a property, an attribute or a parameter.
struct PropertyDefinition {
    var element: Element
    var schema = Schema()
    var isRequired = true
    /// The default, or a parameter's value.
    var value: Element?
}

struct CapabilityDefinition {
    var element: Element
    var type: TypeDefinition?
    var properties: [String: PropertyDefinition] = [:]
    var attributes: [String: PropertyDefinition] = [:]
    var sources: [TypeDefinition] = []
    var maximumUses = Int.max
}

struct RequirementDefinition {
    var element: Element
    /// Its place among the requirements of the type.
    var order: Int
    var capability: TypeDefinition?
    /// Real files name a capability of the target where its type belongs.
    var capabilityName: Element?
    var node: TypeDefinition?
    var relationship: TypeDefinition?
    /// The `interfaces` that refine those of the relationship's type.
    var interfaces: [Element] = []
    var filter: Element?
    var occurrences = 1...1
    /// Whether an error has made its target unknown.
    var isBroken = false
}

struct InterfaceDefinition {
    var type: TypeDefinition?
    var inputs: [String: PropertyDefinition] = [:]
    var operations: [String: OperationDefinition] = [:]
    var notifications: [String: OperationDefinition] = [:]
}

struct OperationDefinition {
    var primary: ArtifactDefinition?
    var dependencies: [ArtifactDefinition] = []
    var timeoutSeconds: Int?
    var host: String?
    var inputs: [String: PropertyDefinition] = [:]
    /// The mappings to attributes.
    var outputs: [String: Element] = [:]
}

struct ArtifactDefinition {
    /// A path, a URL, or the name of one of the node's artifacts.
    var file: Element
    var type: TypeDefinition?
    var repository: String?
    var fields: Fields
}
