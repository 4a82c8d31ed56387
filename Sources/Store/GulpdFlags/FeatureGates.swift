import TextParsing

/// The `--feature-gates` of etcd 3.6 and 3.7. Most gates are another name for a boolean flag.
enum FeatureGates {
    /// These gates have no flag. They are accepted with a warning, and change nothing.
    static let withoutFlag: [String] = ["AllAlpha", "AllBeta", "FastLeaseKeepAlive", "PriorityRequest"]

    /// The flag of each other gate.
    static let flagNames = [
        "InitialCorruptCheck": "initial-corrupt-check",
        "CompactHashCheck": "compact-hash-check-enabled",
        "LeaseCheckpoint": "enable-lease-checkpoint",
        "LeaseCheckpointPersist": "enable-lease-checkpoint-persist",
        "SetMemberLocalAddr": "set-member-localaddr",
        "StopGRPCServiceOnDefrag": "stop-grpc-service-on-defrag",
        "TxnModeWriteWithSharedBuffer": "txn-mode-write-with-shared-buffer",
    ]

    static let flag = Flag(
        name: "feature-gates", kind: .text, defaultText: "",
        help: "NAME=true or NAME=false, separated by commas. InitialCorruptCheck and CompactHashCheck have an effect.",
        accumulates: true)
}

extension Settings {
    /// Sets the flag of each gate that is given.
    mutating func adoptFeatureGates() throws(ConfigurationError) {
        guard let given = self["feature-gates"] else { return }
        for (gate, isOn) in try gates().sorted(by: { $0.key < $1.key }) {
            let spelled = "\(gate) of \(spelling("feature-gates"))"
            guard let name = FeatureGates.flagNames[gate] else {
                warnings.append(
                    "\(spelled) changes nothing: only InitialCorruptCheck and CompactHashCheck have an effect")
                continue
            }
            guard self[name] == nil || self.isOn(name) == isOn else {
                throw ConfigurationError("\(spelling(name)) contradicts \(spelled); keep one of them")
            }
            adopt(Value(text: "\(isOn)", source: given.source, spelling: spelled), as: name)
        }
    }

    private func gates() throws(ConfigurationError) -> [String: Bool] {
        var gates: [String: Bool] = [:]
        for item in list("feature-gates") {
            let pair = Self.items(of: item, separator: "=")
            guard pair.count == 2, let isOn = try? GoSyntax.bool(pair[1]) else {
                throw refusal(of: "feature-gates", "write \(item) as NAME=true or NAME=false")
            }
            guard FeatureGates.flagNames[pair[0]] != nil || FeatureGates.withoutFlag.contains(pair[0]) else {
                let known = (FeatureGates.flagNames.keys + FeatureGates.withoutFlag).sorted().joined(separator: ", ")
                throw refusal(of: "feature-gates", "unrecognized feature gate: \(pair[0]); the gates are \(known)")
            }
            gates[pair[0]] = isOn
        }
        return gates
    }
}
