/// Names one trial, and its copies. A copy of `shop` is the assembly `shop--trial-ID`.
///
/// Every key, assignment and report has the assembly's name, and no release drops it. So the name alone makes a program
/// isolate a run. It never makes one delete anything: that takes a ``TrialMark``.
public struct TrialID: Record, Comparable, CustomStringConvertible {
    private static let infix = "--trial-"
    private static let digits = 8
    /// A binding to a copy must still fit into 63 characters.
    private static let keptCharacters = 24

    private let bits: UInt32

    public init(bits: UInt32) { self.bits = bits }

    /// Parses eight hexadecimal digits in lower case; nil for any other text.
    public init?(_ text: some StringProtocol) {
        guard text.utf8.count == Self.digits, text.utf8.allSatisfy({ "0123456789abcdef".utf8.contains($0) }),
            let bits = UInt32(text, radix: 16)
        else { return nil }
        self.bits = bits
    }

    /// Returns nil unless the name is a copy's.
    public init?(ofAssembly name: String) {
        guard name.utf8.dropLast(Self.digits).suffix(Self.infix.utf8.count).elementsEqual(Self.infix.utf8) else {
            return nil
        }
        self.init(name.suffix(Self.digits))
    }

    /// Parses the key of a `Trial`, or of the revision that it rehearses; nil for any other key.
    public init?(key: String) {
        guard let (kind, names) = KeyKind.match(key), kind == .trial || kind == .trialRevision, let last = names.last
        else { return nil }
        self.init(last)
    }

    public static func random() -> TrialID { TrialID(bits: .random(in: 0...UInt32.max)) }

    public var description: String {
        let text = String(bits, radix: 16)
        return String(repeating: "0", count: Self.digits - text.count) + text
    }

    /// The number in the MAC addresses of its containers. No two trials of a node have the same.
    public var tag: UInt16 { UInt16(truncatingIfNeeded: bits) }

    /// Stands for the organisation in the ``NameRecord``s of its copies, so that they see only each other's names.
    public var nameScope: String { "trial/\(self)" }

    /// Returns the name of its copy of an assembly.
    public func name(ofCopyOf original: String) -> String {
        "\(original.prefix(Self.keptCharacters))\(Self.infix)\(self)"
    }

    /// The key of its `Trial`.
    public var key: String { KeyKind.trial.key(description) }

    /// Returns the key of the specification that it rehearses.
    public func revisionKey(of original: String) -> String { KeyKind.trialRevision.key(original, description) }

    public static func < (a: Self, b: Self) -> Bool { a.bits < b.bits }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let id = TrialID(text) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "\"\(text)\" is no id of a trial")
        }
        self = id
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}

extension InstanceID {
    /// nil unless it is an instance of a copy.
    public var trial: TrialID? { TrialID(ofAssembly: assembly) }
}

extension Keys {
    /// Prefix of the records of all trials.
    public static let trials = KeyKind.trial.key()
    /// Prefix of the specifications that are being rehearsed.
    public static let trialRevisions = KeyKind.trialRevision.key()
    /// ``DrillStatus``.
    public static func drill(_ name: String) -> String { KeyKind.drill.key(name) }
}
