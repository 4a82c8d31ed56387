/// The part of JSON Schema that the API needs.
public indirect enum JSONSchema: Sendable {
    case any, null, boolean, number
    case integer(ClosedRange<Int>? = nil)
    case string(format: String? = nil, maxLength: Int? = nil)
    case choice([String])
    case array(JSONSchema)
    /// An object with any keys.
    case map(JSONSchema)
    case object([String: JSONSchema], required: [String])
    case anyOf([JSONSchema])
    /// The schema of a type. It is traced later, so a type may refer to itself.
    case reference(TypeReference)

    /// Refers to the schema of a type.
    public static func of(_ type: any Decodable.Type) -> JSONSchema { .reference(TypeReference(type: type)) }

    var children: [JSONSchema] {
        switch self {
        case .array(let element), .map(let element): [element]
        case .object(let fields, _): fields.sorted { $0.key < $1.key }.map { $0.value }
        case .anyOf(let alternatives): alternatives
        default: []
        }
    }

    /// Completes the sentence "must be …".
    var expectation: String {
        switch self {
        case .any, .reference: "a value of the documented form"
        case .null: "null"
        case .boolean: "true or false"
        case .number: "a number"
        case .integer(let range): "a whole number" + (range.map { " from \($0.lowerBound) to \($0.upperBound)" } ?? "")
        case .string(_, let maxLength): "a string" + (maxLength.map { " of at most \($0) characters" } ?? "")
        case .choice(let words): "one of " + words.joined(separator: ", ")
        case .array: "an array"
        case .map, .object: "an object"
        case .anyOf(let alternatives): alternatives.map { $0.expectation }.joined(separator: " or ")
        }
    }
}

/// A decodable type as a value.
public struct TypeReference: Hashable, Sendable {
    let type: Any.Type

    public static func == (a: Self, b: Self) -> Bool { a.type == b.type }

    public func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(type)) }

    /// The name without modules: `REST.Listing<LaunchModel.Node.State>` gives `ListingOfNodeState`.
    var name: String {
        String(reflecting: type).split(separator: "<").map { qualified in
            // The name of a private type has a part in parentheses.
            let words = qualified.split(separator: ".").dropFirst().filter { !$0.hasPrefix("(") }
            return words.map { word in
                let plain = word.filter { $0.isLetter || $0.isNumber }
                return Self.releasedNames[String(plain)] ?? String(plain)
            }.joined()
        }.joined(separator: "Of")
    }

    /// Generated clients name their classes after the schemas, so a renamed type keeps the name under which it was released.
    private static let releasedNames: [String: String] = [
        "TimelineEntry": "Moment", "ClusterProblem": "Trouble", "InstanceMove": "LaunchesDestination",
        "TopLines": "LaunchesTop", "StartOrder": "LaunchesStartOrder", "RollbackOrder": "LaunchesRollbackOrder",
        "ScaleOrder": "LaunchesScaleOrder", "LogOrder": "LaunchesLogOrder", "PolicyOrder": "LaunchesPolicyOrder",
        "PolicyReplayRequest": "LaunchesTrialOrder", "DeletionOrder": "LaunchesDeletionOrder",
        "MessageChoice": "LaunchesMessageChoice", "RetirementOrder": "LaunchesRetirementOrder",
        "NodePage": "LaunchesNodePage", "EngineLeadership": "LaunchesEngineNews", "NextFile": "LaunchesNextFile",
        "IngressNode": "Door",
        "NetworkPath": "Way",
        "PathObstacle": "WayObstacle",
        "PathReport": "WayReport",
        "PathResult": "WayResult",
        "TrialObservation": "TrialSighting",
        "StoreTask": "StoreErrand",
        "PolicyReplayResult": "TrialResult",
        "MaintenanceStatus": "RolloutNews",
        "RollingMaintenance": "Rollout",
        "RollbackPlan": "RollbackPreview",
        "DestroyPlan": "DestroyPreview",
        "AuthorityCertificates": "AuthorityNews",
        "OffsiteReport": "OffsiteNews",
        "LogUpdate": "LogNews",
        "UnservedRoute": "DarkRoute",
    ]
}

/// A type that shows examples of itself in OpenAPI. The table checks that they fit the type.
public protocol Exemplified {
    /// JSON texts.
    static var examples: [String] { get }
}
