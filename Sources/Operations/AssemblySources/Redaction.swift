import Foundation
import LaunchModel
import SecretRedaction

/// Takes the values of secret inputs, and the names of other organisations' instances, out of answers.
///
/// Inputs are substituted before an assembly is stored, so a secret is found by its value.
public struct Redaction: Sendable {
    /// The text that replaces a secret.
    public static let mark = SecretFilter.mark

    /// Programs act on these fields, so they stay even if a secret is a word such as the assembly's name.
    private static let structuralFields: Set<Substring> = Set(
        """
        action assembly cause component components dependsOn digest directory field fields form formerState from id \
        holder instance instances kind name names network networkOwner node onChange onDisconnect organisation part policy position pull removedJobs \
        severity source state status stream subject to tone topic when \
        copyOf keptCopy original outcome phase purpose rollback trial
        """.split(separator: " "))
    /// Users choose the keys within these fields.
    private static let freeFields: Set = [
        "inputs", "environment", "outputs", "labels", "bound", "hindrances", "args", "secretTexts",
    ]
    /// The key of ``Cause/holder``.
    private static let holderField = "holder"
    /// Hidden whole, because a template can make other values from a secret.
    private static let scriptInputsField = "scriptInputs"

    private let filter: SecretFilter
    let mayName: @Sendable (_ assembly: String) -> Bool
    /// Texts of the field `addresses` that stay whole: see `AssemblySpecification.hasAutomaticAddress(_:)`.
    package var isPublicAddress: @Sendable (String) -> Bool = { _ in false }

    package init(secrets: Set<String>, mayName: @escaping @Sendable (_ assembly: String) -> Bool) {
        filter = SecretFilter(secrets)
        self.mayName = mayName
    }

    /// Makes the redaction for a file that belongs to no assembly yet.
    public init(inputs: [String: String], declared: [String: Bool]? = nil) {
        self.init(secrets: SecretInputs.values(among: inputs, declared: declared)) { _ in true }
    }

    /// Makes the redaction for the secrets of an assembly's revisions.
    public init(_ revisions: [AssemblySpecification]) {
        self.init(secrets: SecretInputs.values(of: revisions)) { _ in true }
    }

    /// Returns the digests of the files that may hold a secret input, whole and as the history shortens them.
    ///
    /// A template's inputs are packed with its scripts in earlier releases, and while none of them counts as secret. A reader
    /// who has the template could then test a guess by the digest.
    package static func revealingDigests(of revisions: [AssemblySpecification]) -> Set<String> {
        let digests = revisions.flatMap { revision -> [String] in
            let packed = revision.components.filter { $0.runsLifecycle == true }.compactMap(\.files?.digest)
            return packed.isEmpty || SecretInputs.values(of: [revision]).isEmpty ? [] : packed
        }
        return Set(digests + digests.map { String($0.prefix(12)) })
    }

    /// Whether there is no secret to hide.
    public var isEmpty: Bool { filter.values.isEmpty }

    /// Redacts a value or a line of a log.
    public func hide(_ text: String) -> String { filter.hide(text) }

    /// Redacts a line whose rest is still to come. It drops an end that may be the beginning of a secret.
    public func hideUnfinished(_ text: String) -> String { filter.hideUnfinished(text) }

    /// Redacts every text in an answer, so that fields that are added later are covered too.
    public func hide<Answer: Codable>(in answer: Answer) throws -> Answer {
        let json = Array(try JSONEncoder().encode(answer))
        let marks = ["\"\(Self.holderField)\"", Self.scriptInputsField, ReleasedSentences.portPhrase]
        guard !isEmpty || marks.contains(where: { json[...].pieces(between: Array($0.utf8)).count > 1 }) else {
            return answer
        }
        let tree = try JSONTree(json: json)
        return try JSONDecoder().decode(Answer.self, from: Data(hide(tree, strangers: strangers(in: tree)).json))
    }

    /// Returns the holders in an answer's causes that the reader may not see.
    private func strangers(in tree: JSONTree) -> Set<String> {
        switch tree {
        case .array(let elements): return elements.reduce(into: []) { $0.formUnion(strangers(in: $1)) }
        case .object(let fields):
            return fields.reduce(into: []) { found, field in
                if field.key == Self.holderField, case .text(let name) = field.value, let holder = InstanceID(name) {
                    if !mayName(holder.assembly) { found.insert(name) }
                } else if !Self.freeFields.contains(field.key) {
                    found.formUnion(strangers(in: field.value))
                }
            }
        default: return []
        }
    }

    private func hide(_ tree: JSONTree, field: String = "", isFree: Bool = false, strangers: Set<String>) -> JSONTree {
        switch tree {
        case .text(let text) where field == "digest" && filter.values.contains(text): return .text(Self.mark)
        case .text(let text) where !isFree && field == "addresses" && isPublicAddress(text): return tree
        case .text(let text) where isFree || !Self.structuralFields.contains(field[...]):
            let hidden = hide(text, strangers: strangers)
            return hidden == text || (!isFree && Timestamp(rfc3339: text) != nil) ? tree : .text(hidden)
        case .array where !isFree && field == Self.scriptInputsField: return .array([.text(Self.mark)])
        case .array(let elements):
            return .array(elements.map { hide($0, field: field, isFree: isFree, strangers: strangers) })
        case .object(var fields):
            let isFree = isFree || Self.freeFields.contains(field)
            if !isFree, case .text(let name)? = fields[Self.holderField], strangers.contains(name) {
                fields[Self.holderField] = nil
            }
            // The engine's digests of endpoints would confirm a guess of a secret among the outputs.
            if !isFree, field == "notes" { fields["published"] = nil }
            for (key, value) in fields { fields[key] = hide(value, field: key, isFree: isFree, strangers: strangers) }
            return .object(fields)
        default: return tree
        }
    }
}
