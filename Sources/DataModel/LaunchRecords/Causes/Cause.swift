/// An event or a reason as a value: its kind, and the fields of that kind.
///
/// Programs switch on ``kind``. People read ``fact`` or ``sentence``, and no code reads those. The JSON is flat, as in
/// `{"kind": "crash-loop", "instance": "shop.web.0", "node": "n1", "count": 5}`. docs/contributing/decisions/engine.md has
/// the reasons.
public struct Cause: Record {
    public var kind: Kind
    public var instance: InstanceID?
    public var node: String?
    /// The node that the instance leaves.
    public var from: String?
    /// An instance that stands in the way. It may belong to another assembly, and a gateway removes it for a reader who
    /// may not see that one.
    public var holder: InstanceID?
    public var component: String?
    public var policy: String?
    public var organisation: String?
    /// A field of the component, by its name in the file.
    public var field: String?
    /// The name of an assembly, an engine, a port, an action or a state, as the kind says.
    public var name: String?
    /// Several nodes or components, as the kind says.
    public var names: [String]?
    public var revision: Int?
    /// The revision that is restored or replaced.
    public var earlierRevision: Int?
    public var count: Int?
    public var total: Int?
    /// The unused and the whole amount of a resource: millicores or bytes.
    public var free: Int64?
    public var capacity: Int64?
    /// The amount of a quota that is in use, and the further amount that was refused.
    public var used: Int64?
    public var needed: Int64?
    /// The resources that the instance requires.
    public var needs: Resources?
    public var port: Int?
    public var milliseconds: Int64?
    public var time: Timestamp?
    /// Text from outside the engine, such as a health check's answer or a label. It may contain a secret.
    public var detail: String?
    /// The end of the log of a run that failed. An empty list says that the run left no log.
    public var lastLines: [String]?
    /// The causes that this one builds on.
    public var causes: [Cause]?
    /// The sentence of a release that stored no cause, or whose kind this release does not know.
    public var text: String?

    /// Makes a cause, and cuts foreign text so that it cannot make a transaction too large.
    ///
    /// The platform calls it only in `Constructors/`, where each kind demands the fields that its sentence needs.
    public init(
        _ kind: Kind, instance: InstanceID? = nil, node: String? = nil, from: String? = nil, holder: InstanceID? = nil,
        component: String? = nil, policy: String? = nil, name: String? = nil, names: [String]? = nil,
        revision: Int? = nil, earlierRevision: Int? = nil, count: Int? = nil, total: Int? = nil, free: Int64? = nil,
        capacity: Int64? = nil, port: Int? = nil, milliseconds: Int64? = nil, time: Timestamp? = nil,
        detail: String? = nil, lastLines: [String]? = nil, because causes: [Cause?] = []
    ) {
        self.kind = kind
        self.instance = instance
        self.node = node
        self.from = from
        self.holder = holder
        self.component = component
        self.policy = policy
        self.name = name
        self.names = names
        self.revision = revision
        self.earlierRevision = earlierRevision
        self.count = count
        self.total = total
        self.free = free
        self.capacity = capacity
        self.port = port
        self.milliseconds = milliseconds
        self.time = time
        self.detail = detail?.shortened
        self.lastLines = lastLines?.suffix(5).map(\.shortened)
        let causes = causes.compactMap(\.self)
        self.causes = causes.isEmpty ? nil : causes
    }

    /// Wraps a sentence whose cause is not known.
    public init(text: String, kind: Kind = .other) {
        self.init(kind)
        self.text = text
    }

    /// Returns the cause of a stored sentence.
    ///
    /// An engine of 0.2 rewrites the sentence and keeps the field that it does not know. So the stored cause counts only
    /// if it still yields that sentence.
    public static func of(_ sentence: String?, stored: Cause?) -> Cause? {
        guard let sentence else { return nil }
        if let stored, [stored.sentence.shortened, stored.fact.shortened].contains(sentence.shortened) {
            return stored
        }
        return Cause(text: sentence)
    }

    /// This cause and all below it, each before its own causes.
    public var chain: [Cause] { [self] + (causes ?? []).flatMap(\.chain) }

    /// Returns the first cause of a kind in ``chain``.
    public func first(_ kind: Kind) -> Cause? {
        self.kind == kind ? self : causes?.lazy.compactMap { $0.first(kind) }.first
    }

    /// Whether another node could remove this cause.
    package var isForLackOfNode: Bool { first(.noNodeFits) != nil }

    /// Returns the cause with a change applied to it and to all below it.
    public func map(_ change: (inout Cause) -> Void) -> Cause {
        var changed = self
        change(&changed)
        changed.causes = changed.causes?.map { $0.map(change) }
        return changed
    }

    /// The stack of a task is small, and anybody can write to the store. The engine's causes nest less than half as deep.
    private static let deepestPath = 32

    public init(from decoder: any Decoder) throws {
        guard decoder.codingPath.count <= Self.deepestPath else { throw RecordError("the cause nests too deeply") }
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        func read<Value: Decodable>(_ key: CodingKeys) throws -> Value? {
            try fields.decodeIfPresent(Value.self, forKey: key)
        }
        kind = try fields.decode(Kind.self, forKey: .kind)
        instance = try read(.instance)
        node = try read(.node)
        from = try read(.from)
        holder = try read(.holder)
        component = try read(.component)
        policy = try read(.policy)
        organisation = try read(.organisation)
        field = try read(.field)
        name = try read(.name)
        names = try read(.names)
        revision = try read(.revision)
        earlierRevision = try read(.earlierRevision)
        count = try read(.count)
        total = try read(.total)
        free = try read(.free)
        capacity = try read(.capacity)
        used = try read(.used)
        needed = try read(.needed)
        needs = try read(.needs)
        port = try read(.port)
        milliseconds = try read(.milliseconds)
        time = try read(.time)
        detail = try read(.detail)
        lastLines = try read(.lastLines)
        causes = try read(.causes)
        text = try read(.text)
    }
}

extension String {
    /// The text cut to 1,000 bytes. The cut falls between words if it can, because a redaction finds only whole names.
    package var shortened: String {
        guard utf8.count > 1_000 else { return self }
        let head = utf8.prefix(1_000)
        let gap = head.suffix(200).lastIndex(of: UInt8(ascii: " ")) ?? head.endIndex
        return String(decoding: head[..<gap], as: UTF8.self) + "…"
    }
}
