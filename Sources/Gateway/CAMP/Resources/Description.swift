import LaunchModel

/// The resources that describe the platform. They never change.
enum Description {
    typealias Parameter = (name: String, type: String, isRequired: Bool, about: String)

    static let standard = Resource.Value.text("http://docs.oasis-open.org/camp/camp-spec/v1.1/camp-spec-v1.1.html")
    private static let root = CAMP.root

    static func parametersPath(_ name: String) -> String { "\(root)/parameter_definitions/\(name)" }

    static var endpoints: [Resource] {
        let endpoint = Resource(
            .endpoint, at: "\(CAMP.entry)/v1_1",
            [
                "platform_uri": .uri("\(root)/platform"), "specification_version": .text(CAMP.version),
                "auth_scheme": .text("RFC6750"),
            ])
        return Resource.collection(.endpoints, at: CAMP.entry, of: [endpoint])
    }

    static var resources: [Resource] {
        let json = Resource(
            .format, at: "\(root)/formats/json", name: "JSON",
            [
                "mime_type": .text("application/json"), "version": .text("RFC4627"),
                "documentation": .text("http://www.ietf.org/rfc/rfc4627.txt"),
            ])
        let plans = Resource(
            .extension, at: "\(root)/extensions/plans", name: "CAMP Plans Extension", about: "Plans can be registered.",
            ["version": .text(CAMP.version), "documentation": standard])
        let own = Resource(
            .extension, at: "\(root)/extensions/org.megam",
            about: "The artifact types \(ArtifactType.listed), and the requirement type \(ArtifactType.requirement).",
            ["version": .text("1")])
        var all = [platform] + types
        all += Resource.collection(.formats, at: "\(root)/formats", of: [json])
        all += Resource.collection(.extensions, at: "\(root)/extensions", of: [plans, own])
        all += Resource.collection(
            .services, at: "\(root)/services", of: ComponentSpecification.Kind.allCases.map(service))
        all += definitions("launch", of: Submission.definitions)
        all += definitions("register", of: Submission.definitions.filter { $0.name != "inputs" })
        for operation in Operation.allCases {
            if let parameter = operation.parameter { all += definitions(operation.rawValue, of: [parameter]) }
        }
        return all
    }

    private static var platform: Resource {
        var platform = Resource(
            .platform, at: "\(root)/platform", name: "Megam", ["specification_version": .text(CAMP.version)])
        for name in ["assemblies", "services", "plans", "extensions", "type_definitions"] {
            platform["\(name)_uri"] = .uri("\(root)/\(name)")
        }
        platform["supported_formats_uri"] = .uri("\(root)/formats")
        platform["platform_endpoints_uri"] = .uri(CAMP.entry)
        return platform
    }

    private static func service(_ kind: ComponentSpecification.Kind) -> Resource {
        Resource(
            .service, at: kind.servicePath, about: "Runs an artifact as a \(kind.rawValue).",
            ["characteristics": .json(.array([.object(["characteristic_type": .text(kind.characteristic)])]))])
    }

    private static var types: [Resource] {
        let folder = "\(root)/type_definitions"
        let base = Link(path: "\(folder)/\(ResourceType.base.name)", name: ResourceType.base.name)
        var attributes: [Resource] = []
        let types = ResourceType.all.map { type in
            let links = type.ownAttributes.map { attribute in
                let path = "\(root)/attribute_definitions/\(attribute.name)"
                attributes.append(
                    Resource(
                        .attributeDefinition, at: path,
                        ["documentation": standard, "attribute_type": .text(attribute.type)]))
                let flags = [
                    "required": attribute.isRequired, "mutable": attribute.isMutable,
                    "consumer_mutable": attribute.isConsumerMutable,
                ]
                return Link(path: path, name: attribute.name, flags: flags)
            }
            return Resource(
                .typeDefinition, at: "\(folder)/\(type.name)",
                [
                    "documentation": standard, "attribute_definition_links": .links(links),
                    "inherits_from": .links(type.name == base.name ? [] : [base]),
                ])
        }
        return Resource.collection(.typeDefinitions, at: folder, of: types) + attributes
    }

    private static func definitions(_ name: String, of parameters: [Parameter]) -> [Resource] {
        let path = parametersPath(name)
        let links = parameters.map {
            Link(path: "\(path)/\($0.name)", name: $0.name, flags: ["required": $0.isRequired])
        }
        let members = zip(links, parameters).map {
            Resource(.parameterDefinition, at: $0.path, about: $1.about, ["parameter_type": .text($1.type)])
        }
        return [Resource(.parameterDefinitions, at: path, ["parameter_definition_links": .links(links)])] + members
    }
}

/// The platform has one service for each kind of component.
extension ComponentSpecification.Kind {
    var servicePath: String { "\(CAMP.root)/services/\(rawValue)" }
    var characteristic: String { "org.megam:\(rawValue.prefix(1).uppercased())\(rawValue.dropFirst())" }
}
