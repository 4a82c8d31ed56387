import Foundation
import LaunchModel

/// Takes the values of secret inputs, and the names of other organisations' instances, out of answers.
///
/// Inputs are substituted before an assembly is stored, so a secret is found by its value.
public struct Redaction: Sendable {
    /// Stands in place of a secret.
    public static let mark = "(secret)"
    /// A shorter secret is hidden only where it is a whole value. Inside sentences it would match by chance.
    package static let shortestEmbedded = 4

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

    private let secrets: Set<String>
    /// The longest first, so that a secret that contains another is hidden whole.
    private let patterns: [[UInt8]]
    private let mayName: @Sendable (_ assembly: String) -> Bool

    package init(secrets: Set<String>, mayName: @escaping @Sendable (_ assembly: String) -> Bool) {
        self.secrets = secrets
        self.mayName = mayName
        var forms = secrets
        for secret in secrets {
            // Logs show a key file line by line, and the outputs of templates are stored as JSON.
            forms.formUnion(secret.split(whereSeparator: \.isNewline).map(String.init))
            forms.insert(String(decoding: JSONTree.text(secret).json.dropFirst().dropLast(), as: UTF8.self))
        }
        patterns = forms.map { Array($0.utf8) }.filter { $0.count >= Self.shortestEmbedded }.sorted {
            $0.count > $1.count
        }
    }

    /// Makes the redaction for a file that belongs to no assembly yet.
    public init(inputs: [String: String]) { self.init(secrets: Set(Self.secrets(among: inputs).values)) { _ in true } }

    /// Makes the redaction for the secrets of an assembly's revisions.
    public init(_ revisions: [AssemblySpecification]) {
        self.init(secrets: Set(revisions.flatMap { Self.secrets(among: $0.inputs).values })) { _ in true }
    }

    /// Whether there is no secret to hide.
    public var isEmpty: Bool { secrets.isEmpty }

    /// Returns the secret inputs, and other inputs that contain a secret.
    package static func withheld(among inputs: [String: String]) -> [String: String] {
        let redaction = Redaction(inputs: inputs)
        return inputs.filter { redaction.hide($0.value) != $0.value }
    }

    package static func secrets(among inputs: [String: String]) -> [String: String] {
        inputs.filter { !$0.value.isEmpty && SecretInputs.isSecret($0.key) }
    }

    /// Redacts a value, a sentence or a line of a log.
    public func hide(_ text: String) -> String {
        if secrets.contains(text) { return Self.mark }
        let bytes = Array(text.utf8)
        var pieces = [bytes[...]]
        for pattern in patterns { pieces = pieces.flatMap { $0.pieces(between: pattern) } }
        let hidden =
            pieces.count == 1 ? text : String(decoding: Array(pieces.joined(separator: Self.mark.utf8)), as: UTF8.self)
        return Self.mentionsPort(bytes) ? hidingPortHolders(in: hidden) : hidden
    }

    /// Redacts every text in an answer, so that fields that are added later are covered too.
    public func hide<Answer: Codable>(in answer: Answer) throws -> Answer {
        let json = Array(try JSONEncoder().encode(answer))
        guard !secrets.isEmpty || Self.mentionsPort(json) else { return answer }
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

extension ArraySlice<UInt8> {
    /// Splits at a pattern. It compares bytes, because a combining mark changes a `Character`.
    package func pieces(between pattern: [UInt8]) -> [Self] {
        var (pieces, start, next): ([Self], Int, Int) = ([], startIndex, startIndex)
        while let first = pattern.first, let found = self[next...].firstIndex(of: first) {
            next = found + 1
            guard self[found...].starts(with: pattern) else { continue }
            pieces.append(self[start..<found])
            start = found + pattern.count
            next = start
        }
        return pieces + [self[start...]]
    }
}
