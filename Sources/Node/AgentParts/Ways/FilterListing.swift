import LaunchModel

/// The owner's packet filter as `nft list ruleset` prints it, which includes the rules of ufw, firewalld and iptables.
///
/// It knows the usual matches. A rule with another one may match or not, and a packet counts as dropped only if it is
/// dropped either way.
struct FilterListing: Sendable {
    enum Verdict: Equatable {
        case passes
        /// This rule drops it, unless a rule before it lets it through.
        case uncertain(WayObstacle)
        case dropped(WayObstacle)

        var isDropped: Bool { if case .dropped = self { true } else { false } }

        var obstacle: WayObstacle? {
            switch self {
            case .passes: nil
            case .uncertain(let obstacle), .dropped(let obstacle): obstacle
            }
        }

        static func worst(of verdicts: [Verdict]) -> Verdict {
            verdicts.first(where: \.isDropped) ?? verdicts.first { $0 != .passes } ?? .passes
        }
    }

    private struct Chain: Sendable {
        /// With the family, as in `inet filter`.
        var table: String
        var name: String
        /// Set for a chain at which the kernel starts.
        var hook: Substring?
        var dropsByDefault = false
        var rules: [FilterRule] = []

        var title: String { "\(table) \(name)" }
    }

    /// The ends that a packet may find in a chain.
    private struct Ends {
        var mayPass = false
        var mayReturn = false
        /// The rule that drops it if no uncertain rule matches.
        var drop: WayObstacle?
    }

    /// The kernel allows no deeper jumps.
    private static let deepestJump = 16

    private var chains: [Chain] = []
    private var indices: [String: Int] = [:]

    /// Keeps the chains for IPv4, outside gulp's own tables.
    init(_ listing: String) {
        var table: String?
        var chain: Chain?
        for line in listing.split(separator: "\n") {
            let depth = line.prefix { $0 == "\t" }.count
            let text = line.dropFirst(depth)
            let words = text.split(separator: " ", maxSplits: 4)
            if depth == 0, words.first == "table", words.count > 2 {
                let counts = ["ip", "inet"].contains(words[1]) && !words[2].hasPrefix("gulp_")
                table = counts ? "\(words[1]) \(words[2])" : nil
            } else if depth == 1, words.first == "flags", text.contains("dormant") {
                table = nil
            } else if depth == 1, words.first == "chain", words.count > 1, let table {
                chain = Chain(table: table, name: String(words[1]))
            } else if depth == 1, let whole = chain.take() {
                indices[whole.title] = chains.count
                chains.append(whole)
            } else if depth == 2, words.first == "type", words.count > 3 {
                if words[1] == "filter" { chain?.hook = words[3] }
                chain?.dropsByDefault = text.hasSuffix("drop;")
            } else if depth == 2 {
                chain?.rules.append(FilterRule(text))
            }
        }
    }

    /// A packet must pass every chain of its hooks, in whichever table.
    func verdict(on packet: Packet) -> Verdict {
        var known: [Int: Ends] = [:]
        var verdicts: [Verdict] = []
        for hook in packet.hooks {
            for (index, chain) in chains.enumerated() where chain.hook == hook {
                let ends = walk(index, packet, depth: 0, &known)
                let policy =
                    ends.mayReturn && chain.dropsByDefault ? WayObstacle.rule("policy drop", in: chain.title) : nil
                guard let obstacle = ends.drop ?? policy else { continue }
                let mayPass = ends.mayPass || (ends.mayReturn && !chain.dropsByDefault)
                verdicts.append(mayPass ? .uncertain(obstacle) : .dropped(obstacle))
            }
        }
        return .worst(of: verdicts)
    }

    private func walk(_ index: Int, _ packet: Packet, depth: Int, _ known: inout [Int: Ends]) -> Ends {
        if let ends = known[index] { return ends }
        let chain = chains[index]
        var ends = Ends()
        var reachesEnd = true
        for rule in chain.rules {
            guard let (action, isCertain) = rule.action(on: packet) else { continue }
            var own = Ends()
            var goesOn = false
            switch action {
            case .accept: own.mayPass = true
            case .drop: own.drop = .rule(rule.text, in: chain.title)
            case .return: own.mayReturn = true
            case .jump(let name), .goto(let name):
                if let next = indices["\(chain.table) \(name)"], depth < Self.deepestJump {
                    own = walk(next, packet, depth: depth + 1, &known)
                } else {
                    own = Ends(mayPass: true, mayReturn: true)
                }
                if case .jump = action { goesOn = exchange(&own.mayReturn, with: false) }
            }
            ends.mayPass = ends.mayPass || own.mayPass
            ends.mayReturn = ends.mayReturn || own.mayReturn
            if isCertain { ends.drop = ends.drop ?? own.drop }
            if isCertain, !goesOn {
                reachesEnd = false
                break
            }
        }
        ends.mayReturn = ends.mayReturn || reachesEnd
        known[index] = ends
        return ends
    }
}
