/// Finds the place at which a chain drops all that its rules have not named.
extension Ruleset.Table {
    private enum Course { case drops, accepts, returns }

    /// Returns the index, among the owner's rules, before which ours belong; nil if the chain is open by default.
    ///
    /// It is after the rules that name something, so the owner's bans hold. It is before those that only log, which would
    /// report our packets as blocked.
    func closingPlace(in chain: Ruleset.Chain) -> Int? {
        let rules = chain.rules.filter { !$0.isOurs }
        // A chain that admits nothing, not even loopback, is meant to cut the machine off.
        guard chain.hook == .forward || !rules.isEmpty else { return nil }
        var courses: [String: Course] = [:]
        let (course, index) = course(of: rules, &courses)
        guard course == .drops || (course == .returns && chain.hasDropPolicy) else { return nil }
        return rules[..<index].lastIndex { !isSilent($0, depth: 0) }.map { $0 + 1 } ?? 0
    }

    /// Follows a packet that no rule names, and returns its fate and the rule that decides it.
    private func course(of rules: [Ruleset.Rule], _ known: inout [String: Course]) -> (Course, Int) {
        for (index, rule) in rules.enumerated() {
            for branch in rule.branches where branch.isGeneral {
                var course: Course?
                switch branch.verdict {
                case .drop: course = .drops
                case .accept: course = .accepts
                case .back: course = .returns
                case .jump(let name), .goto(let name):
                    if known[name] == nil {
                        // Store a provisional result first, so that chains that jump to each other do not recurse for ever.
                        known[name] = .returns
                        let found = self.course(of: chain(name)?.rules ?? [], &known).0
                        known[name] = found
                    }
                    course = known[name] == .returns && branch.verdict == .jump(name) ? nil : known[name]
                case .changeSource, .changeDestination, nil: break
                }
                if let course, course == .drops || branch.isTotal { return (course, index) }
            }
        }
        return (.returns, rules.count)
    }

    private func isSilent(_ rule: Ruleset.Rule, depth: Int) -> Bool {
        rule.branches.allSatisfy { branch in
            guard case .jump(let name) = branch.verdict, depth < 2 else { return branch.verdict == nil }
            return chain(name)?.rules.allSatisfy { $0.isOurs || isSilent($0, depth: depth + 1) } == true
        }
    }
}
