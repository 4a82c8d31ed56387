import TOSCAModel

/// Collects the errors and warnings of a mapping. A finding in a type counts once, however many nodes have the type.
final class Findings {
    private(set) var errors: Set<Finding> = []
    private(set) var warnings: Set<Finding> = []
    private var bytesLeft = 32 << 20

    /// Accounts for a part of the plans that the template's size does not bound. If it returns false, leave the part out.
    func spend(bytes: Int, at position: SourcePosition) -> Bool {
        guard bytesLeft >= 0 else { return false }
        bytesLeft -= bytes
        if bytesLeft < 0 {
            refuse(position, "inputs, copies and delete scripts take over 32 MiB for all nodes; split the template")
        }
        return bytesLeft >= 0
    }

    func refuse(_ position: SourcePosition, _ text: String) { errors.insert(Finding(at: position, text)) }

    func warn(_ position: SourcePosition, _ text: String) { warnings.insert(Finding(at: position, text)) }

    /// Returns the errors of a part whose failure does not refuse the launch.
    func errors(at position: SourcePosition, of part: () -> Void) -> [Finding] {
        let others = errors
        errors = []
        defer { errors = others }
        part()
        if bytesLeft < 0, errors.isEmpty { refuse(position, "the scripts of the template take over 32 MiB; split it") }
        return Self.sorted(errors)
    }

    static func sorted(_ findings: Set<Finding>) -> [Finding] {
        findings.sorted {
            ($0.position.file, $0.position.line, $0.description) < ($1.position.file, $1.position.line, $1.description)
        }
    }

    /// Judges the parts of a topology that nothing maps.
    func judgeUnused(in topology: Topology) {
        for workflow in topology.workflows where ["deploy", "undeploy", "install", "uninstall"].contains(workflow.name)
        {
            refuse(
                workflow.position,
                "the workflow \(workflow.name) cannot replace the standard order; remove it, and order the nodes by requirements"
            )
        }
        for operation in topology.groups.flatMap(\.operations) {
            refuse(
                operation.implementation.position, "a group has no host to run \(operation.name) on; move it to a node")
        }
    }
}

/// Reads values that must be known before the launch, and remembers which ones nobody has asked for.
final class Fields {
    let position: SourcePosition
    private var rest: [String: Term]
    private var asked: [String] = []
    private let findings: Findings

    init(_ values: [String: Term], at position: SourcePosition, _ findings: Findings) {
        (rest, self.position, self.findings) = (values.filter { $0.value != .null }, position, findings)
    }

    /// Returns nil if the value is absent or wrong, or needs an input that a check was not given.
    func value<Value>(_ name: String, _ expected: String, _ convert: (Term) -> Value?) -> Value? {
        asked.append(name)
        guard let term = rest.removeValue(forKey: name) else { return nil }
        if let unknown = term.unknowns.first {
            if case .input = unknown { return nil }
            findings.refuse(position, "\(name) is needed before the launch, so it cannot use \(unknown)")
            return nil
        }
        let value = convert(term)
        if value == nil { findings.refuse(position, "\(name) must be \(expected), not \(term.text)") }
        return value
    }

    func text(_ name: String) -> String? { value(name, "a text", \.scalarText) }

    func texts(_ name: String) -> [String]? {
        value(name, "a list") { if case .list(let items) = $0 { items.map(\.text) } else { nil } }
    }

    func map(_ name: String) -> [String: String]? {
        value(name, "a map") { if case .map(let entries) = $0 { entries.mapValues(\.text) } else { nil } }
    }

    func integer(_ name: String, in range: ClosedRange<Int> = 1...1_000) -> Int? {
        value(name, "a whole number from \(range.lowerBound) to \(range.upperBound)") {
            Int($0.text).flatMap { range ~= $0 ? $0 : nil }
        }
    }

    func milliseconds(_ name: String) -> Int64? {
        value(name, "a time such as 30 s") {
            (ScalarUnit.time.amount(of: $0.text) ?? Double($0.text))?.whole(times: 1_000)
        }
    }

    func refuseRest() {
        for name in rest.keys {
            findings.refuse(position, "\(name) has no meaning here; use \(asked.joined(separator: ", "))")
        }
    }

    func warnOfRest(_ reason: String) {
        if !rest.isEmpty { findings.warn(position, "\(rest.keys.sorted().joined(separator: ", ")): \(reason)") }
    }
}

extension Double {
    /// nil if the product is negative or too large.
    func whole(times factor: Double = 1) -> Int64? { self < 0 ? nil : Int64(exactly: (self * factor).rounded()) }
}
