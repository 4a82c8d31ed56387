import Foundation
import LaunchModel
import SecretHiding

/// Takes the values of secret inputs, and the names of other organisations' instances, out of answers.
///
/// Inputs are substituted before an assembly is stored, so a secret is found by its value.
public struct Redaction: Sendable {
    /// Stands in place of a secret.
    public static let mark = SecretFilter.mark

    /// Programs act on these fields, so they stay even if a secret is a word such as the assembly's name.
    private static let structuralFields: Set<Substring> = Set(
        """
        action assembly cause component components dependsOn digest directory field fields form formerState from id \
        instance instances kind name network node onChange onDisconnect organisation part policy position pull removedJobs \
        severity source state status stream subject to tone topic when
        """.split(separator: " "))
    /// Users choose the keys within these fields.
    private static let freeFields: Set = ["inputs", "environment", "outputs", "labels", "bound", "hindrances"]
    private static let portPhrase = " on port "

    private let filter: SecretFilter
    private let mayName: @Sendable (_ assembly: String) -> Bool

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

    /// Whether there is no secret to hide.
    public var isEmpty: Bool { filter.values.isEmpty }

    /// Redacts a value, a sentence or a line of a log.
    public func hide(_ text: String) -> String {
        let hidden = filter.hide(text)
        return Self.mentionsPort(Array(text.utf8)) ? hidingPortHolders(in: hidden) : hidden
    }

    /// Redacts a line whose rest is still to come. It drops an end that may be the beginning of a secret.
    public func hideUnfinished(_ text: String) -> String { filter.hideUnfinished(text) }

    /// Redacts every text in an answer, so that fields that are added later are covered too.
    public func hide<Answer: Codable>(in answer: Answer) throws -> Answer {
        let json = Array(try JSONEncoder().encode(answer))
        guard !isEmpty || Self.mentionsPort(json) else { return answer }
        return try JSONDecoder().decode(Answer.self, from: Data(hide(try JSONTree(json: json)).json))
    }

    private func hide(_ tree: JSONTree, field: String = "", isFree: Bool = false) -> JSONTree {
        switch tree {
        case .text(let text) where isFree || !Self.structuralFields.contains(field[...]):
            let hidden = hide(text)
            return hidden == text || (!isFree && Timestamp(rfc3339: text) != nil) ? tree : .text(hidden)
        case .array(let elements): return .array(elements.map { hide($0, field: field, isFree: isFree) })
        case .object(var fields):
            let isFree = isFree || Self.freeFields.contains(field)
            for (key, value) in fields { fields[key] = hide(value, field: key, isFree: isFree) }
            return .object(fields)
        default: return tree
        }
    }

    private static func mentionsPort(_ bytes: [UInt8]) -> Bool {
        bytes[...].pieces(between: Array(portPhrase.utf8)).count > 1
    }

    /// Placement says `has shop.web.0 on port 80`. No other sentence of one assembly names another.
    private func hidingPortHolders(in text: String) -> String {
        text.components(separatedBy: Self.portPhrase).map { piece in
            guard let word = piece.split(separator: " ").last, piece.hasSuffix("has \(word)"),
                let holder = InstanceID(word), !mayName(holder.assembly)
            else { return piece }
            return piece.dropLast(word.count) + "another instance"
        }.joined(separator: Self.portPhrase)
    }
}
