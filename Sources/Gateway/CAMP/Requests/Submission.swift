import AssemblySources
import LaunchModel
import REST

/// The POST of a plan or a package: the file itself, a form with the file, or JSON that refers to a registered plan.
struct Submission: Sendable {
    enum Source: Sendable {
        case value([UInt8])
        case reference(field: String, uri: String)
    }

    static let mediaTypes = [
        "application/json", "application/x-yaml", "application/yaml", "application/x-tar", "application/x-tgz",
        "application/gzip", "application/x-zip", "application/zip", "multipart/form-data",
    ]

    static let definitions: [Description.Parameter] = [
        ("pdp_uri", "URI", false, "The package of a registered plan."),
        ("plan_uri", "URI", false, "A registered plan."),
        ("pdp_file", "File", false, "A package."), ("plan_file", "File", false, "A plan."),
        ("name", "String", false, "The name, in place of the plan's."),
        ("organisation", "String", false, "The organisation that it belongs to."),
        ("inputs", "Object", false, "The values of the plan's inputs."),
    ]

    /// A body that is the file itself has no place for parameters.
    static let parameters: [any AnyParameter] = [nameInQuery, organisationInQuery]
    private static let nameInQuery = Parameter.text("name", "The name, in place of the plan's.")
    private static let organisationInQuery = Parameter.text("organisation", "The organisation that it belongs to.")
    private static let maximumParameterBytes = 1 << 20

    let source: Source
    private(set) var name: String?
    private(set) var organisation: String?
    private(set) var inputs: [String: String] = [:]

    static func read(_ call: Call) async throws -> Submission {
        let (head, body) = (call.head, call.body)
        var submission = try await ReadingThreads.run { try Submission(fields(of: body, head)) }
        submission.name = submission.name ?? call[nameInQuery]
        submission.organisation = submission.organisation ?? call[organisationInQuery]
        return submission
    }

    private init(_ fields: [String: [UInt8]]) throws {
        let known = Self.definitions.map(\.name)
        for (key, value) in fields {
            guard known.contains(key) else {
                throw Problem.invalid(
                    String(key.prefix(100)), "there is no such parameter; there are \(known.joined(separator: ", "))")
            }
            guard key.hasSuffix("_file") || value.count <= Self.maximumParameterBytes else {
                throw Problem.invalid(key, "is larger than 1 MiB")
            }
        }
        let sources = fields.filter { ($0.key.hasSuffix("_file") || $0.key.hasSuffix("_uri")) && !$0.value.isEmpty }
        guard sources.count == 1, let (key, bytes) = sources.first else {
            throw Problem.invalid("plan_uri", "give exactly one of plan_uri, pdp_uri, plan_file and pdp_file")
        }
        func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
        source = key.hasSuffix("_file") ? .value(bytes) : .reference(field: key, uri: text(bytes))
        (name, organisation) = (fields["name"].map(text), fields["organisation"].map(text))
        guard let given = try? JSONBody.decode([String: JSONTree].self, from: fields["inputs"] ?? []) else {
            throw Problem.invalid("inputs", "must be a JSON object of names and values")
        }
        inputs = given.compactMapValues(Self.bytes).mapValues(text)
    }

    private static func fields(of body: [UInt8], _ head: CallHead) throws -> [String: [UInt8]] {
        switch head.mediaType {
        case "multipart/form-data":
            return try FormData.fields(of: body, contentType: head.headers["content-type"] ?? "")
        case "application/json":
            guard body.count <= maximumParameterBytes else { throw Problem.tooLarge(limitBytes: maximumParameterBytes) }
            let fields = try JSONBody.decode([String: JSONTree].self, from: body)
            guard fields["camp_version"] == nil else { throw Problem(415, "send a plan as application/x-yaml") }
            return fields.compactMapValues(bytes)
        default: return ["plan_file": body]
        }
    }

    /// Returns a value as a form would hold it: a text as it is, anything else as JSON.
    private static func bytes(of value: JSONTree) -> [UInt8]? {
        if case .text(let text) = value { Array(text.utf8) } else { value == .null ? nil : value.json }
    }
}
