/// Reads the output of `iptables-save`.
extension Ruleset {
    /// Adds its tables. Those that nftables has listed too are replaced, because it shows no details of iptables' matches.
    mutating func add(saved text: String, by tool: Tool, isSix: Bool) {
        for table in Self.tables(in: text, tool: tool, family: isSix ? "ip6" : "ip") {
            let listed = tables.firstIndex { $0.tool == .nft && $0.family == table.family && $0.name == table.name }
            guard tool == .iptables, let listed else {
                tables.append(table)
                continue
            }
            // A person may give a table of nftables one of iptables' names, and so share it with Docker or ufw. Each of
            // the kernel's chains is changed by its own program, because iptables refuses a chain with a rule of nft's.
            var native = tables[listed]
            tables[listed] = Self.completing(table, from: native)
            native.chains.removeAll { $0.hook != nil && table.chain($0.name)?.hook == $0.hook }
            if native.chains.contains(where: { $0.hook != nil }) { tables.append(native) }
        }
    }

    /// iptables prints a rule with a set as if it had no such test, so `tcp dport { 22, 80 } accept` would open all ports.
    private static func completing(_ saved: Table, from native: Table) -> Table {
        var table = saved
        table.isDormant = native.isDormant
        for (place, chain) in saved.chains.enumerated() {
            guard let rules = native.chain(chain.name)?.rules, rules.count == chain.rules.count else { continue }
            for (index, rule) in rules.enumerated() where rule.author == .nft {
                table.chains[place].rules[index] = rule
            }
        }
        return table
    }

    private static func tables(in text: String, tool: Tool, family: String) -> [Table] {
        var (all, table) = ([Table](), Table?.none)
        var places: [String: Int] = [:]
        for line in text.split(separator: "\n") {
            let words = words(of: line)
            if line.hasPrefix("*") {
                table = Table(tool: tool, family: family, name: String(line.dropFirst()))
                places = [:]
            } else if line.hasPrefix(":"), words.count >= 2 {
                var chain = Chain(name: String(words[0].dropFirst()))
                chain.hook = words[1] == "-" ? nil : Hook(rawValue: chain.name.lowercased())
                chain.translates = table?.name == "nat"
                chain.hasDropPolicy = words[1] == "DROP"
                places[chain.name] = table?.chains.count
                table?.chains.append(chain)
            } else if words.count >= 2, words[0] == "-A", let place = places[words[1]] {
                var rule = rule(words.dropFirst(2)) { places[$0] != nil }
                rule.line = String(line)
                table?.chains[place].rules.append(rule)
            } else if line == "COMMIT", let complete = table.take() {
                all.append(complete)
            }
        }
        return all
    }

    /// A quoted word keeps its opening quote, so that a comment is never taken for an option.
    private static func words(of line: Substring) -> [String] {
        var (words, word) = ([String](), "")
        var (isQuoted, isEscaped) = (false, false)
        for character in line {
            if isEscaped || (character != "\\" && character != "\"" && (isQuoted || character != " ")) {
                word.append(character)
                isEscaped = false
            } else if character == "\\" {
                isEscaped = true
            } else if character == "\"" {
                isQuoted.toggle()
                if isQuoted { word.append(character) }
            } else if !word.isEmpty {
                words.append(exchange(&word, with: ""))
            }
        }
        return words + (word.isEmpty ? [] : [word])
    }

    private static func rule(_ words: ArraySlice<String>, isChain: (String) -> Bool) -> Rule {
        var (rest, rule, branch) = (words, Rule(), Branch())
        var isNegated = false
        while let option = rest.popFirst() {
            guard option != "!" else {
                isNegated = true
                continue
            }
            let values = Array(rest.prefix { $0 != "!" && !$0.hasPrefix("-") })
            rest = rest.dropFirst(values.count)
            if option == "-j" || option == "-g" {
                let target = values.first ?? ""
                let jump: Verdict = option == "-j" ? .jump(target) : .goto(target)
                branch.verdict = isChain(target) ? jump : verdict(of: target, options: rest)
                break
            }
            if option == "--comment", values == [Firewall.comment] { rule.isOurs = true }
            // A rule that drops all but an ipset's members closes a port. We cannot read the set, so we admit nobody.
            let sparesSet = option == "--match-set" && isNegated && (rest.contains("DROP") || rest.contains("REJECT"))
            if sparesSet { branch.hasExceptions = true }
            if !sparesSet, let condition = condition(option, values) {
                branch.tests.append(Test(condition: condition, isNegated: isNegated))
            }
            isNegated = false
        }
        rule.branches = [branch]
        return rule
    }

    private static func verdict(of target: String, options: ArraySlice<String>) -> Verdict? {
        switch target {
        case "ACCEPT": .accept
        case "DROP", "REJECT": .drop
        case "RETURN": .back
        case "MASQUERADE", "SNAT": .changeSource
        case "DNAT": .changeDestination(options.drop { $0 != "--to-destination" }.dropFirst().first ?? "")
        default: nil
        }
    }

    private static func ports(_ list: [String]) -> [ClosedRange<Int>] {
        list.compactMap { text -> ClosedRange<Int>? in
            let ends = text.split(separator: ":").compactMap { Int($0) }
            return ends.min().flatMap { low in ends.max().map { low...$0 } }
        }
    }

    /// Returns nil for an option that tests nothing.
    private static func condition(_ option: String, _ values: [String]) -> Condition? {
        let value = values.first ?? ""
        let list = value.lowercased().split(separator: ",").map(String.init)
        let interface = [value.hasSuffix("+") ? value.dropLast() + "*" : value]
        switch option {
        case "-m", "--comment", "--limit-burst": return nil
        case "-i": return .arrivesAt(interface)
        case "-o": return .leavesBy(interface)
        case "-s", "--src-range": return AddressSet(addresses: value).map(Condition.source) ?? .unknown
        case "-d", "--dst-range": return AddressSet(addresses: value).map(Condition.destination) ?? .unknown
        case "-p": return .protocols(list)
        case "--dport", "--dports": return .port(ports(list))
        case "--sport", "--sports": return .sourcePort(ports(list))
        case "--ctstate", "--state": return .state(list)
        case "--dst-type": return .addressType(list)
        case "--pkt-type": return .constant(value == "unicast")
        case "--tcp-flags": return .constant(values.last == (list.contains("syn") ? "SYN" : "NONE"))
        case "--limit", "--hashlimit-upto", "--connlimit-upto": return .rate
        case "--hashlimit-above", "--connlimit-above": return .constant(false)
        default: return option.hasPrefix("--hashlimit-") || option.hasPrefix("--connlimit-") ? nil : .unknown
        }
    }
}
