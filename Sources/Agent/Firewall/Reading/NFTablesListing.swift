import Foundation

/// The output of `nft --json --terse list ruleset`.
struct NFTablesListing {
    private typealias Object = [String: Any]

    /// A set or a map that has a name.
    struct NamedSet: Hashable {
        var family, table, name: String
        var isMap = false
    }

    private static let mostBranches = 4_096

    private var objects: [Object] = []
    private var elements: [NamedSet: [Any]] = [:]

    /// Returns nil for any other text.
    init?(_ json: [UInt8]) {
        guard let objects = Self.objects(in: json) else { return nil }
        self.objects = objects
    }

    /// Begins a listing that is put together table by table.
    init() {}

    /// nft 1.0.6 frees a table's only flag before it prints it. It then prints another text, or ends the JSON there.
    var hasDamagedFlags: Bool {
        let known: Set<String> = ["dormant", "owner", "persist"]
        return objects.contains { (object: Object) -> Bool in
            guard let table = object["table"] as? Object, let flags = table["flags"] else { return false }
            let names: [String] = Self.texts(in: flags)
            return names.isEmpty || !known.isSuperset(of: names)
        }
    }

    /// Adds a table, and returns false if its contents cannot be read.
    ///
    /// - Parameter json: the output of `nft --json --terse list table`; nil leaves the table empty.
    mutating func add(_ heading: TableHeading, contents json: [UInt8]?) -> Bool {
        var contents: [Object] = []
        if let json {
            guard let listed = Self.objects(in: json) else { return false }
            contents = listed.filter { $0["table"] == nil }
        }
        let flags: [Any] = heading.flags
        let table: Object = ["family": heading.family, "name": heading.name, "handle": heading.handle, "flags": flags]
        objects.append(["table": table])
        objects += contents
        return true
    }

    private static func objects(in json: [UInt8]) -> [Object]? {
        ((try? JSONSerialization.jsonObject(with: Data(json))) as? Object)?["nftables"] as? [Object]
    }

    /// The sets by which the owner admits callers. A list of banned addresses may be huge, so it is not read.
    var neededSets: Set<NamedSet> {
        var needed: Set<NamedSet> = []
        for rule in objects.compactMap({ $0["rule"] as? Object }) {
            guard let (family, table) = Self.place(of: rule),
                Ruleset.Table(tool: .nft, family: family, name: table).isOwners
            else { continue }
            let statements = rule["expr"] as? [Object] ?? []
            let drops = statements.contains { Self.verdict($0) == .drop }
            for statement in statements {
                let match = statement["match"] as? Object
                let isBan = drops && match?["op"] as? String != "!="
                let map = (statement["vmap"] as? Object)?["data"] as? String
                guard let name = map ?? (isBan ? nil : match?["right"] as? String), name.hasPrefix("@") else {
                    continue
                }
                needed.insert(NamedSet(family: family, table: table, name: String(name.dropFirst()), isMap: map != nil))
            }
        }
        return needed
    }

    /// Takes the output of `nft --json list set`, or of `list map`.
    mutating func fill(_ set: NamedSet, from json: [UInt8]) {
        let listed = Self.objects(in: json)?.compactMap { $0[set.isMap ? "map" : "set"] as? Object }.first
        elements[set] = listed.map { $0["elem"] as? [Any] ?? [] }
    }

    var ruleset: Ruleset {
        var tables: [Ruleset.Table] = []
        for object in objects {
            if let listed = object["table"] as? Object, let family = listed["family"] as? String,
                let name = listed["name"] as? String
            {
                var table = Ruleset.Table(tool: .nft, family: family, name: name, handle: listed["handle"] as? Int ?? 0)
                table.isLocked = Self.texts(in: listed["flags"]).contains("owner")
                table.isDormant = Self.texts(in: listed["flags"]).contains("dormant")
                tables.append(table)
            }
            guard let part = (object["chain"] ?? object["rule"]) as? Object, let (family, name) = Self.place(of: part),
                let table = tables.lastIndex(where: { $0.family == family && $0.name == name })
            else { continue }
            if object["chain"] != nil {
                tables[table].chains.append(Self.chain(part))
            } else if let chain = tables[table].chains.lastIndex(where: { $0.name == part["chain"] as? String }) {
                var rule = Ruleset.Rule(handle: part["handle"] as? Int)
                rule.isOurs = part["comment"] as? String == Firewall.comment
                let statements = part["expr"] as? [Object] ?? []
                rule.author = Self.author(of: statements)
                if !tables[table].isGulps { rule.branches = branches(statements, family, name) }
                tables[table].chains[chain].rules.append(rule)
            }
        }
        return Ruleset(tables: tables)
    }

    private static func place(of object: Object) -> (family: String, table: String)? {
        guard let family = object["family"] as? String, let table = object["table"] as? String else { return nil }
        return (family, table)
    }

    private static func chain(_ listed: Object) -> Ruleset.Chain {
        Ruleset.Chain(
            name: listed["name"] as? String ?? "", hook: (listed["hook"] as? String).flatMap(Ruleset.Hook.init),
            translates: listed["type"] as? String == "nat", hasDropPolicy: listed["policy"] as? String == "drop")
    }

    // MARK: Rules

    /// Only iptables writes extensions, and only nft writes sets and maps.
    private static func author(of statements: [Object]) -> Ruleset.Tool? {
        if statements.contains(where: { $0["xt"] != nil }) { return .iptables }
        for statement in statements {
            let operand = (statement["match"] as? Object)?["right"]
            let isNamedSet = (operand as? String)?.hasPrefix("@") == true
            if isNamedSet || (operand as? Object)?["set"] != nil || statement["vmap"] != nil { return .nft }
        }
        return nil
    }

    private func branches(_ statements: [Object], _ family: String, _ table: String) -> [Ruleset.Branch] {
        func members(of value: Any?, isMap: Bool) -> [Any]? {
            guard let name = value as? String, name.hasPrefix("@") else {
                return ((value as? Object)?["set"] ?? value).map { $0 as? [Any] ?? [$0] }
            }
            return elements[NamedSet(family: family, table: table, name: String(name.dropFirst()), isMap: isMap)]
        }
        let unknown = [Ruleset.Branch(tests: [.init(condition: .unknown)])]
        var all = [Ruleset.Branch()]
        for statement in statements {
            var next = [Ruleset.Branch(verdict: Self.verdict(statement))]
            if let match = statement["match"] as? Object {
                next = members(of: match["right"], isMap: false).flatMap { Self.branches(of: match, $0) } ?? unknown
            } else if let map = statement["vmap"] as? Object {
                let pairs = members(of: map["data"], isMap: true)?.compactMap { $0 as? [Any] }
                next =
                    pairs?.filter { $0.count == 2 }.map {
                        .init(tests: Self.tests(map["key"], [$0[0]]), verdict: ($0[1] as? Object).flatMap(Self.verdict))
                    } ?? unknown
            } else if let limit = (statement["limit"] ?? statement["ct count"]) as? Object {
                next = [.init(tests: [.init(condition: limit["inv"] as? Bool == true ? .constant(false) : .rate)])]
            } else if Self.hasUnknownTest(statement) {
                next = unknown
            }
            if all.count * next.count > Self.mostBranches { next = unknown }
            all = all.flatMap { first in
                next.map { .init(tests: first.tests + $0.tests, verdict: first.verdict ?? $0.verdict) }
            }
        }
        return all
    }

    private static func hasUnknownTest(_ statement: Object) -> Bool {
        if let xt = statement["xt"] as? Object {
            return xt["type"] as? String == "match" && xt["name"] as? String != "comment"
        }
        // A set that is updated with a limit for each caller also tests that limit.
        return ["limit", "quota", "meter"].contains { statement[$0] != nil }
            || (statement["set"] as? Object)?["stmt"] != nil
    }

    private static func verdict(_ statement: Object) -> Ruleset.Verdict? {
        guard let (name, value) = statement.first else { return nil }
        let details = value as? Object ?? [:]
        switch name {
        case "accept": return .accept
        case "drop", "reject": return .drop
        case "return": return .back
        case "jump": return (details["target"] as? String).map(Ruleset.Verdict.jump)
        case "goto": return (details["target"] as? String).map(Ruleset.Verdict.goto)
        case "masquerade", "snat": return .changeSource
        case "dnat": return .changeDestination("\(details["addr"] as? String ?? ""):\(details["port"] as? Int ?? 0)")
        case "xt": return details["name"] as? String == "REJECT" ? .drop : nil
        default: return nil
        }
    }

    /// Returns nil for a comparison that is not understood.
    private static func branches(of match: Object, _ values: [Any]) -> [Ruleset.Branch]? {
        let left = match["left"]
        let isTuple = (left as? Object)?["concat"] != nil
        func span(_ low: Int, _ high: Int) -> [Ruleset.Branch] {
            [.init(tests: tests(left, [["range": [low, high]]]))]
        }
        switch (match["op"] as? String, (values.first as? Int).map { min(max($0, 0), 65_535) }) {
        case ("==", _), ("in", _):
            return isTuple ? values.map { .init(tests: tests(left, [$0])) } : [.init(tests: tests(left, values))]
        case ("!=", _) where !isTuple: return [.init(tests: tests(left, values, isNegated: true))]
        case ("<", let number?): return span(0, number - 1)
        case ("<=", let number?): return span(0, number)
        case (">", let number?): return span(number + 1, 65_535)
        case (">=", let number?): return span(number, 65_535)
        default: return nil
        }
    }

    /// Returns the tests that a field has one of these values.
    private static func tests(_ field: Any?, _ listed: [Any], isNegated: Bool = false) -> [Ruleset.Test] {
        let field = field as? Object ?? [:]
        // An element with a comment or a timeout is wrapped.
        let values = listed.map { (($0 as? Object)?["elem"] as? Object)?["val"] ?? $0 }
        if let parts = field["concat"] as? [Any] {
            guard let tuple = (values.first as? Object)?["concat"] as? [Any] else {
                return [.init(condition: .unknown)]
            }
            return zip(parts, tuple).flatMap { tests($0, [$1]) }
        }
        let test = Ruleset.Test(condition: condition(field, values), isNegated: isNegated)
        // A header's field is there only in packets of its protocol.
        switch (field["payload"] as? Object)?["protocol"] as? String {
        case nil, "th", "ether": return [test]
        case "ip": return [.init(condition: .family(isSix: false)), test]
        case "ip6": return [.init(condition: .family(isSix: true)), test]
        case let name?: return [.init(condition: .protocols([name])), test]
        }
    }

    private static func condition(_ field: Object, _ values: [Any]) -> Ruleset.Condition {
        let names = texts(in: values)
        if let masked = field["&"] as? [Any] {
            guard ((masked.first as? Object)?["payload"] as? Object)?["field"] as? String == "flags" else {
                return .unknown
            }
            return .constant(names == (texts(in: masked.last).contains("syn") ? ["syn"] : []))
        }
        guard let (kind, value) = field.first, let details = value as? Object else { return .unknown }
        let key = (details["key"] ?? details["field"] ?? details["result"]) as? String ?? ""
        switch (kind, key) {
        case ("meta", "iif"), ("meta", "iifname"): return .arrivesAt(names)
        case ("meta", "oif"), ("meta", "oifname"): return .leavesBy(names)
        case ("meta", "l4proto"), ("payload", "protocol"), ("payload", "nexthdr"): return .protocols(names)
        case ("meta", "nfproto") where names.count == 1: return .family(isSix: names == ["ipv6"])
        case ("meta", "pkttype"): return .constant(names.contains("host") || names.contains("unicast"))
        case ("ct", "state"), ("ct", "status"): return .state(names)
        case ("fib", "type") where texts(in: details["flags"]).contains("daddr"): return .addressType(names)
        case ("payload", "flags"): return .constant(names.contains("syn"))
        case ("payload", "saddr"): return addresses(values).map(Ruleset.Condition.source) ?? .unknown
        case ("payload", "daddr"): return addresses(values).map(Ruleset.Condition.destination) ?? .unknown
        case ("payload", "dport"): return .port(ports(values))
        case ("payload", "sport"): return .sourcePort(ports(values))
        default: return .unknown
        }
    }

    private static func ports(_ values: [Any]) -> [ClosedRange<Int>] {
        values.compactMap { value -> ClosedRange<Int>? in
            let ends = ((value as? Object)?["range"] as? [Any] ?? [value]).compactMap { $0 as? Int }
            guard let low = ends.first, let high = ends.last, low <= high else { return nil }
            return low...high
        }
    }

    private static func addresses(_ values: [Any]) -> AddressSet? {
        var ranges: [Range<UInt128>] = []
        for value in values {
            let length = (((value as? Object)?["prefix"] as? Object)?["len"] as? Int).map { "/\($0)" } ?? ""
            guard let some = AddressSet(addresses: texts(in: value).joined(separator: "-") + length) else { return nil }
            ranges += some.ranges
        }
        return AddressSet(ranges)
    }

    /// Returns all texts in a value. The versions of nft nest lists of flags differently.
    private static func texts(in value: Any?) -> [String] {
        if let text = value as? String { return [text] }
        return (value as? [Any] ?? (value as? Object).map { Array($0.values) } ?? []).flatMap { texts(in: $0) }
    }
}
