import LaunchModel

/// A chain of nftables.
package struct FilterChain: Hashable, Sendable {
    package var name: String
    /// Its type, hook and priority; nil for a chain that others jump to.
    package var hook: String?
    package var rules: [String]

    package init(_ name: String, hook: String? = nil, _ rules: [String]) {
        self.name = name
        self.hook = hook
        self.rules = rules
    }

    /// Its part of a script.
    package var lines: [String] { ["chain \(name) {"] + (hook.map { ["type \($0);"] } ?? []) + rules + ["}"] }
}

/// Returns the rule that `make` builds around a set, or none if the set is empty, which nftables refuses.
package func rule(over elements: some Sequence<String>, _ make: (String) -> String) -> [String] {
    rules(over: elements) { [make($0)] }
}

/// Like ``rule(over:_:)``, for any number of rules around one set.
package func rules(over elements: some Sequence<String>, _ make: (String) -> [String]) -> [String] {
    let list = Set(elements).sorted()
    return list.isEmpty ? [] : make("{ \(list.joined(separator: ", ")) }")
}

extension NetworkPort {
    /// Its element in a set for `meta l4proto . th dport`.
    package var element: String { "\(protocolName) . \(number)" }
}
