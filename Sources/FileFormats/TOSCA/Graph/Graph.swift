import TOSCAModel

/// One use of a `topology_template`: the main one, or a substitute in place of one node.
///
/// A graph owns its instances and its substitutes. References that lead back or across are unowned.
final class Graph {
    let document: Document
    let fields: Fields
    /// The node that this graph stands for.
    unowned let outer: NodeInstance?
    var inputs: [String: Slot] = [:]
    var inputNames: [String] = []
    var outputs: [String: Slot] = [:]
    var outputNames: [String] = []
    var nodes: [NodeInstance] = []
    var nodesByName: [String: NodeInstance] = [:]
    var links: [Link] = []
    var relationshipTemplates: [String: Link] = [:]
    /// The relationships that were made from each template.
    var templateUses: [String: [Link]] = [:]
    var groups: [Grouping] = []
    var groupsByName: [String: Grouping] = [:]
    var policies: [Grouping] = []
    var mappings = Mappings()

    init(document: Document, fields: Fields, outer: NodeInstance?) {
        (self.document, self.fields, self.outer) = (document, fields, outer)
    }

    /// Put before the names of its parts, so that they are unique in the whole topology.
    var prefix: String { outer.map { $0.name + "." } ?? "" }
    var withSubstitutes: [Graph] { [self] + nodes.flatMap { $0.substitute?.withSubstitutes ?? [] } }
}

/// The `substitution_mappings` of a graph, by the names that the outer node has.
struct Mappings {
    var properties: [String: Slot] = [:]
    var attributes: [String: Slot] = [:]
    var capabilities: [String: CapabilityInstance] = [:]
    var requirements: [String: (node: NodeInstance, name: String)] = [:]
}

/// The place from which functions look up names.
struct Scope {
    unowned let graph: Graph
    /// The meaning of `SELF`.
    unowned var owner: Instance?
    /// Within a workflow, its inputs hide those of the topology.
    var workflowInputs: [String: Slot] = [:]
}

/// A place for one value: a property, an attribute, an input or an output.
final class Slot: Hashable {
    enum Source {
        case nothing
        case written(Element)
        case given(Term)
        /// The value of another slot, or `otherwise` if that is null.
        indirect case shared(Slot, otherwise: Source)
        /// An error has been reported.
        case broken
    }

    let definition: PropertyDefinition
    let scope: Scope
    var source: Source

    init(_ definition: PropertyDefinition, in scope: Scope) {
        (self.definition, self.scope) = (definition, scope)
        source = definition.value.map(Source.written) ?? .nothing
    }

    var isEmpty: Bool { if case .nothing = source { true } else { false } }

    /// The place to report its value at.
    var element: Element {
        switch source {
        case .written(let element): element
        case .shared(let other, _): other.element
        default: definition.element
        }
    }

    func takeValue(from other: Slot) {
        if !other.isEmpty { source = .shared(other, otherwise: source) }
    }

    static func == (a: Slot, b: Slot) -> Bool { a === b }
    func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

/// Anything in a topology that has a type and values.
class Instance {
    let name: String
    let element: Element
    let type: TypeDefinition?
    unowned let graph: Graph
    var fields = Fields()
    var properties: [String: Slot] = [:]
    var attributes: [String: Slot] = [:]
    var interfaces: [String: InterfaceDefinition]

    init(name: String, element: Element, type: TypeDefinition?, in graph: Graph) {
        (self.name, self.element, self.type, self.graph) = (name, element, type, graph)
        interfaces = type?.members.interfaces ?? [:]
    }

    var scope: Scope { Scope(graph: graph, owner: self) }
    /// Its name at run time; nil if it does not exist then.
    var entity: Entity? { nil }
    /// The place that declares its members.
    var declaration: Element? { type?.element }
    /// Whether an error has hidden some of its members.
    final var isIncomplete: Bool { type?.isIncomplete ?? true }

    func reference(to attribute: String) -> AttributeReference? {
        entity.map { AttributeReference(entity: $0, name: attribute) }
    }
}

final class NodeInstance: Instance {
    var capabilities: [String: CapabilityInstance] = [:]
    var artifacts: [String: ArtifactDefinition] = [:]
    var directives: [String] = []
    /// The relationships that start here, by requirement.
    var links: [String: [Link]] = [:]
    var hostLink: Link?
    var openNeeds: [Need] = []
    /// The filters that were tried on candidate targets. Errors are muted during matching, so their operands are checked
    /// afterwards.
    var appliedFilters: [PropertyFilter] = []
    /// The requirements that `substitution_mappings` leave to an outer template.
    var outwardRequirements: Set<String> = []
    /// Whether an error has left one of its requirements without a target.
    var lacksTargets = false
    var substitute: Graph?

    override var entity: Entity? { substitute == nil ? .node(name) : nil }
    /// The node itself, or the nodes that substitute for it.
    var leaves: [NodeInstance] { substitute?.nodes.flatMap(\.leaves) ?? [self] }
}

final class CapabilityInstance: Instance {
    unowned let node: NodeInstance
    let key: String
    let definition: CapabilityDefinition
    var uses = 0

    init(_ key: String, of node: NodeInstance, definition: CapabilityDefinition, element: Element) {
        (self.node, self.key, self.definition) = (node, key, definition)
        super.init(name: "capability \(key) of \(node.name)", element: element, type: definition.type, in: node.graph)
    }

    override var scope: Scope { node.scope }
    override var declaration: Element? { type?.isNormative == false ? type?.element : definition.element }
    /// The capability itself, or the one that a substitute maps it to.
    var innermost: CapabilityInstance { node.substitute?.mappings.capabilities[key]?.innermost ?? self }

    override func reference(to attribute: String) -> AttributeReference? {
        node.entity.map { AttributeReference(entity: $0, capability: key, name: attribute) }
    }
}

/// A relationship, or a relationship template, which has no ends.
final class Link: Instance {
    unowned var source: NodeInstance?
    unowned var target: NodeInstance?
    unowned var capability: CapabilityInstance?
    var requirement = ""
    var requirementDefinition: Element?

    override var declaration: Element? { type?.isNormative == false ? type?.element : requirementDefinition }
    override var entity: Entity? { source == nil ? nil : .relationship(name) }
    var isHosting: Bool { type?.isA("tosca.relationships.HostedOn") == true }
}

/// A group with its members, or a policy with its targets.
final class Grouping: Instance {
    var nodes: [NodeInstance] = []
}

/// One assignment of a requirement, written or implied.
struct Need {
    var name: String
    var element: Element
    /// The definition, narrowed by the assignment.
    var definition: RequirementDefinition
    var fields = Fields()
    /// The relationship's template and its inline form, in the order in which they apply.
    var layers: [Fields] = []
    var templateName: String?
    var filter: [PropertyFilter] = []
    var isOptional = false

    var hasFilter: Bool { fields["node_filter"] != nil || definition.filter != nil }
    var isHosting: Bool { definition.relationship?.isA("tosca.relationships.HostedOn") == true }
}
