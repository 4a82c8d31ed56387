import AssemblySources
import LaunchModel

/// CAMP defines no types of artifacts, so these are our own.
enum ArtifactType: String, CaseIterable {
    /// A file, a folder or an archive that runs as a process.
    case program = "org.megam:Program"
    case image = "org.megam:Image"
    /// A whole assembly: a file of our own form, a TOSCA template or a CSAR.
    case assembly = "org.megam:Assembly"

    static let requirement = "org.megam:RunOn"
    static let listed = allCases.map(\.rawValue).joined(separator: ", ")
}

/// An artifact of a plan, with its requirements.
struct Artifact {
    enum Content {
        case href
        case data([UInt8])
    }

    static let keyPrefix = "org.megam."

    let whole: PlanValue
    let name: String
    let type: ArtifactType
    let content: Content
    /// The value of `href` or of `data`.
    let place: PlanValue
    /// The fields of a component, which its requirements give as `org.megam.FIELD`.
    private(set) var settings: [(key: String, value: PlanValue)] = []

    init(_ value: PlanValue, number: Int, services: Services) throws {
        let fields = try value.fields(["name", "description", "tags", "artifact_type", "content", "requirements"])
        let written = try value.required("artifact_type", example: ArtifactType.program.rawValue)
        guard let type = ArtifactType(rawValue: try written.text()) else {
            throw written.complaint("this platform does not know that type; it runs \(ArtifactType.listed)")
        }
        let holder = try value.required("content", example: "{href: FILE}")
        let forms = try holder.fields(["href", "data"])
        guard forms.count == 1, let (form, place) = forms.first else {
            throw holder.complaint("give either href or data")
        }
        let text = try place.text()
        // No script and no YAML is valid base64, so the two cannot be confused.
        content = form == "href" ? .href : .data(Upload.bytes(ofBase64: text) ?? Array(text.utf8))
        name = try fields["name"]?.text().asName ?? "artifact-\(number)"
        (whole, self.type, self.place) = (value, type, place)
        if let complaint = Names.complaint(about: name) { throw (fields["name"] ?? value).complaint(complaint) }
        for requirement in try fields["requirements"]?.items() ?? [] { try add(requirement, services) }
    }

    private mutating func add(_ requirement: PlanValue, _ services: Services) throws {
        guard type != .assembly else {
            throw requirement.complaint("an assembly has its requirements in its own file; remove this")
        }
        let written = try requirement.required("requirement_type", example: ArtifactType.requirement)
        guard try written.text() == ArtifactType.requirement else {
            throw written.complaint("this platform does not know that type; it has \(ArtifactType.requirement)")
        }
        let needed: ComponentSpecification.Kind = type == .image ? .container : .process
        for (key, value) in try requirement.entries() where key != "requirement_type" {
            if key == "fulfillment" {
                guard try services.kind(fulfilling: value) == needed else {
                    throw value.complaint("an artifact of the type \(type.rawValue) needs \(needed.characteristic)")
                }
            } else if key.hasPrefix(Self.keyPrefix) {
                settings.append((String(key.dropFirst(Self.keyPrefix.count)), value))
            } else {
                throw value.complaint(
                    "there is no such key; write fulfillment, or a component's field as \(Self.keyPrefix)FIELD")
            }
        }
    }
}

/// Matches the services that a plan asks for with those of the platform.
struct Services {
    typealias Kind = ComponentSpecification.Kind

    private var byReference: [String: Kind] = [:]

    init(_ list: PlanValue?) throws {
        for service in try list?.items() ?? [] {
            let (id, kind) = try Self.match(service)
            if let id, byReference.updateValue(kind, forKey: "id:\(try id.text())") != nil {
                throw id.complaint("another service has this id; change one")
            }
        }
    }

    func kind(fulfilling value: PlanValue) throws -> Kind {
        guard value.isScalar else { return try Self.match(value).kind }
        guard let kind = byReference[try value.text()] else {
            throw value.complaint(
                "names no service; write id:ID with an id from `services`, or describe the service here")
        }
        return kind
    }

    private static func match(_ service: PlanValue) throws -> (id: PlanValue?, kind: Kind) {
        let fields = try service.fields(["name", "description", "tags", "id", "href", "characteristics"])
        var kinds = Kind.allCases
        if let href = try fields["href"]?.text() { kinds.removeAll { !href.hasSuffix("services/\($0.rawValue)") } }
        for characteristic in try fields["characteristics"]?.items() ?? [] {
            let type = try characteristic.fields(["characteristic_type"])["characteristic_type"]?.text()
            kinds.removeAll { $0.characteristic != type }
        }
        guard kinds.count == 1, let kind = kinds.first else {
            let known = Kind.allCases.map(\.characteristic).joined(separator: " or ")
            throw service.complaint("no service of this platform fits; ask for the characteristic_type \(known)")
        }
        return (fields["id"], kind)
    }
}
