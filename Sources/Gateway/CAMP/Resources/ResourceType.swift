/// The table of CAMP's types. The type definitions are served from it, and every representation is cut to it.
struct ResourceType: Sendable {
    struct Attribute: Sendable {
        let name: String
        let isRequired: Bool
        let isMutable: Bool
        let isConsumerMutable: Bool
        let type: String

        /// Reads `NAME`, its marks, and `:TYPE` unless the name tells the type.
        init(_ text: Substring) {
            name = String(text.prefix { $0.isLetter || $0 == "_" })
            (isRequired, isMutable, isConsumerMutable) = (text.contains("!"), text.contains("~"), text.contains("*"))
            let isURI = ["uri", "_resource", "documentation"].contains(where: name.hasSuffix)
            let usual = name.hasSuffix("_links") ? "Link[]" : isURI ? "URI" : "String"
            type = text.split(separator: ":").dropFirst().first.map(String.init) ?? usual
        }
    }

    let name: String
    /// Without those of ``base``, which every type inherits.
    let ownAttributes: [Attribute]

    var attributes: [Attribute] { Self.base.ownAttributes + ownAttributes }

    private init(_ name: String, _ attributes: String...) {
        self.name = name
        ownAttributes = attributes.flatMap { $0.split(separator: " ") }.map(Attribute.init)
    }

    // `!` is required, `~` may be changed by the platform, `*` by the consumer.
    static let base = Self("camp_resource", "uri! name!~* type! description~* tags~*:String[] representation_skew~")
    static let endpoints = Self("platform_endpoints", "platform_endpoint_links!")
    static let endpoint = Self(
        "platform_endpoint", "platform_uri! specification_version! backward_compatible_specification_versions:String[]",
        "implementation_version backward_compatible_implementation_versions:String[] auth_scheme")
    static let platform = Self(
        "platform", "assemblies_uri! services_uri! plans_uri platform_endpoints_uri! extensions_uri!",
        "type_definitions_uri! supported_formats_uri specification_version! implementation_version")
    static let assemblies = Self("assemblies", "assembly_links~ parameter_definitions_uri!")
    static let assembly = Self("assembly", "components!~:Link[] plan_uri operations_uri sensors_uri")
    static let component = Self(
        "component", "assemblies!~:Link[] artifact:URI service:URI status!~ external_management_resource",
        "related_components:Link[] operations_uri sensors_uri")
    static let plans = Self("plans", "plan_links~ parameter_definitions_uri!")
    static let plan = Self(
        "plan", "camp_version! origin artifacts~:ArtifactSpecification[] services~:ServiceSpecification[]")
    static let services = Self("services", "service_links~")
    static let service = Self("service", "parameter_definitions_uri characteristics:CharacteristicSpecification[]")
    static let operations = Self("operations", "target_resource! operation_links!")
    static let operation = Self("operation", "documentation! target_resource! parameter_definitions_uri")
    static let sensors = Self("sensors", "target_resource! sensor_links!")
    static let sensor = Self(
        "sensor", "documentation! target_resource! sensor_type! value~:Any timestamp~:Timestamp operations_uri")
    static let formats = Self("formats", "format_links!")
    static let format = Self("format", "mime_type! version documentation!")
    static let extensions = Self("extensions", "extension_links!")
    static let `extension` = Self("extension", "version! documentation")
    static let typeDefinitions = Self("type_definitions", "type_definition_links!")
    static let typeDefinition = Self(
        "type_definition", "documentation! attribute_definition_links! inherits_from:Link[]")
    static let attributeDefinition = Self("attribute_definition", "documentation! attribute_type!")
    static let parameterDefinitions = Self("parameter_definitions", "parameter_definition_links!")
    static let parameterDefinition = Self("parameter_definition", "parameter_type! parameter_extension_uri")

    static let all = [
        base, endpoints, endpoint, platform, assemblies, assembly, component, plans, plan, services, service,
        operations, operation, sensors, sensor, formats, format, extensions, `extension`, typeDefinitions,
        typeDefinition, attributeDefinition, parameterDefinitions, parameterDefinition,
    ]
}
