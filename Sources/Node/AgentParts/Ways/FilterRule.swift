import LaunchModel

/// One rule of a ``FilterListing``.
struct FilterRule: Sendable {
    enum Action {
        case accept, drop, `return`
        case jump(Substring)
        case goto(Substring)
    }

    private enum Match: Comparable { case no, maybe, yes }
    /// Says whether a field of the packet has a value, as nft writes that.
    private typealias Test = (Substring) -> Match

    /// After one of these, a field is not compared with a plain value.
    private static let operators: Set<Substring> = [".", "&", "|", "^", "<", ">", "<=", ">=", "<<", ">>", "set", "map"]

    /// The test in gulp's own rule, as nft prints it for a rule of nftables and for one of iptables.
    private static let testsOfMark: [[Substring]] = [
        "ct mark & \(Firewall.mark) != 0x00000000".split(separator: " "),
        "ct mark and \(Firewall.mark) == \(Firewall.mark)".split(separator: " "),
        "ct mark & \(Firewall.mark) == \(Firewall.mark)".split(separator: " "),
    ]

    /// A text in quotes is one word, and so is a list in braces.
    private let words: [Substring]

    init(_ line: Substring) {
        var words: [Substring] = []
        var (start, depth, isQuoted) = (line.startIndex, 0, false)
        for index in line.indices {
            switch line[index] {
            case "\"": isQuoted.toggle()
            case "{" where !isQuoted: depth += 1
            case "}" where !isQuoted: depth -= 1
            case " " where !isQuoted && depth <= 0:
                words.append(line[start..<index])
                start = line.index(after: index)
            default: break
            }
        }
        self.words = (words + [line[start...]]).filter { !$0.isEmpty && $0 != "counter" }
    }

    var text: String { words.joined(separator: " ") }

    /// Returns nil if the rule leaves the packet alone. An action that cannot be read counts as one that may accept it.
    func action(on packet: Packet) -> (Action, isCertain: Bool)? {
        // That rule is in every chain that drops by default. As one that may match, it would hide each closed port.
        if packet.isVisitors, Self.testsOfMark.contains(where: { words.starts(with: $0) }) { return nil }
        var rest = words[...]
        var match = Match.yes
        // The next field is part of a longer expression, or one of the connection and not of the packet.
        var isOpaque = false
        while !rest.isEmpty {
            if let action = Self.action(at: rest) { return (action, match == .yes) }
            if rest.first == "queue" || rest.first == "vmap" { return (.accept, false) }
            if Self.skipRemark(&rest) { continue }
            let wasOpaque = exchange(&isOpaque, with: false)
            if !wasOpaque, Self.isOfOtherProtocol(rest, than: packet) { return nil }
            guard let test = field(&rest, of: packet) else {
                isOpaque = rest.popFirst().map { [".", "original", "reply"].contains($0) } ?? false
                match = .maybe
                continue
            }
            if wasOpaque || rest.first.map(Self.operators.contains) ?? true {
                match = .maybe
            } else if rest.first == "vmap" {
                return Self.action(in: rest.dropFirst().first ?? "", test).map { ($0, $1 && match == .yes) }
            } else {
                match = min(match, Self.compare(test, with: &rest))
                if match == .no { return nil }
            }
        }
        return nil
    }

    private static func action(at words: ArraySlice<Substring>) -> Action? {
        switch words.first {
        case "accept": .accept
        case "drop", "reject": .drop
        case "return": .return
        case "jump": .jump(words.dropFirst().first ?? "")
        case "goto": .goto(words.dropFirst().first ?? "")
        default: nil
        }
    }

    /// Looks a field up in a map such as `{ "eth0" : jump public, "lo" : accept }`.
    private static func action(in map: Substring, _ test: Test) -> (Action, Bool)? {
        guard map.hasPrefix("{") else { return (.accept, false) }
        for entry in values(in: map) {
            let words = entry.split(separator: " ")
            let match = words.first.map(test) ?? .no
            guard match != .no else { continue }
            guard match == .yes, let action = action(at: words.drop { $0 != ":" }.dropFirst()) else {
                return (.accept, false)
            }
            return (action, true)
        }
        return nil
    }

    /// Skips words that neither match nor decide. Returns whether there were any.
    private static func skipRemark(_ rest: inout ArraySlice<Substring>) -> Bool {
        if rest.starts(with: ["xt", "match", "\"comment\""]) {
            rest = rest.dropFirst(3)
        } else if rest.first == "log" {
            rest = rest.dropFirst()
            while ["prefix", "level", "group", "flags"].contains(rest.first) { rest = rest.dropFirst(2) }
        } else {
            return false
        }
        return true
    }

    /// A field of a protocol's header implies that protocol.
    private static func isOfOtherProtocol(_ words: ArraySlice<Substring>, than packet: Packet) -> Bool {
        let others: [Substring] = [packet.isUDP ? "tcp" : "udp", "icmp", "icmpv6", "igmp", "sctp"]
        let fields: [Substring] = ["sport", "dport", "flags", "option", "type", "code"]
        return words.first == "ip6"
            || (words.first.map(others.contains) == true && words.dropFirst().first.map(fields.contains) == true)
    }

    private static func compare(_ test: Test, with rest: inout ArraySlice<Substring>) -> Match {
        let isNegated = rest.first == "!="
        if isNegated || rest.first == "==" { rest = rest.dropFirst() }
        guard let operand = rest.popFirst(), !operand.hasPrefix("@"), operand != "!" else { return .maybe }
        let match = values(in: operand).map(test).max() ?? .maybe
        return !isNegated || match == .maybe ? match : match == .yes ? .no : .yes
    }

    private static func values(in operand: Substring) -> [Substring] {
        let list = operand.hasPrefix("{") ? operand.dropFirst().dropLast() : operand
        return list.split(separator: ",").map { $0.split(separator: " ").joined(separator: " ")[...] }
    }

    // MARK: Fields

    /// Takes the name of a known field from the words.
    private func field(_ rest: inout ArraySlice<Substring>, of packet: Packet) -> Test? {
        for length in 1...3 {
            guard let test = test(of: rest.prefix(length).joined(separator: " "), packet) else { continue }
            rest = rest.dropFirst(length)
            return test
        }
        return nil
    }

    private func test(of field: String, _ packet: Packet) -> Test? {
        func word(_ names: Substring...) -> Test { { names.contains($0) ? .yes : .no } }
        return switch field {
        case "iif", "iifname": Self.interface(packet.input)
        case "oif", "oifname": Self.interface(packet.output)
        case "ip saddr": address(packet.source)
        case "ip daddr": address(packet.destination)
        case "tcp sport", "udp sport", "th sport": Self.port(packet.sourcePort)
        case "tcp dport", "udp dport", "th dport": Self.port(packet.destinationPort)
        case "meta l4proto", "ip protocol": packet.isUDP ? word("udp", "17") : word("tcp", "6")
        case "meta nfproto": word("ipv4")
        case "meta pkttype": word("host", "unicast")
        case "ct state": word(packet.isAnswer ? "established" : "new")
        case "ct direction": word(packet.isAnswer ? "reply" : "original")
        case "ct status": Self.status(isTranslated: packet.isTranslated)
        case "fib daddr type": word(packet.output == nil || packet.output == "lo" ? "local" : "unicast")
        default: nil
        }
    }

    private static func interface(_ name: String?) -> Test {
        { value in
            let pattern = value.filter { $0 != "\"" }
            let fits = pattern.hasSuffix("*") ? name?.hasPrefix(pattern.dropLast()) == true : name == String(pattern)
            return fits ? .yes : .no
        }
    }

    private static func status(isTranslated: Bool) -> Test {
        { value in value != "dnat" ? .maybe : isTranslated ? .yes : .no }
    }

    private static func port(_ port: Int) -> Test {
        { value in
            let ends = value.split(separator: "-").map { Int($0) }
            guard let first = ends.first ?? nil, let last = ends.last ?? nil else { return .maybe }
            return first <= port && port <= last ? .yes : .no
        }
    }

    /// A stranger may be in any network. A single address is an admin's or a node's, unless the rule is about a port.
    private func address(_ address: IPAddress?) -> Test {
        let namesPort = words.contains("dport")
        return { value in
            guard let range = IPRange(value) else { return .maybe }
            if let address { return range.contains(address) ? .yes : .no }
            if range.prefix == 0 { return .yes }
            return range.first.isLoopback || (range.prefix == 32 && !namesPort) ? .no : .maybe
        }
    }
}
