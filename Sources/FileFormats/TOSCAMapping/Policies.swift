import AssemblyFile
import Foundation
import LaunchModel
import TOSCAModel

/// Turns TOSCA's policies into policies and fields of the assembly. A policy on a node is a policy on its host.
struct Policies {
    let hosts: Hosts
    let findings: Findings

    func apply(_ policies: [Topology.Policy], to specification: inout AssemblySpecification) {
        let shared = hosts.all.filter { host in hosts.all.contains { $0.beside === host } }
        let labels = Labels.distinct(policies.map(\.name))
        for host in shared {
            let members = hosts.all.filter { $0 === host || $0.beside === host }.map(\.name)
            // The names from `Labels` have no underscore, so this name cannot collide with a policy of the template.
            let policy = Policy(name: "on_\(host.name.suffix(60))", components: members, place: PlaceRule(.together))
            add(policy, at: host.root.position, to: &specification)
        }
        for policy in policies {
            let named = policy.targets + policy.triggers.compactMap(\.target?.node)
            let names = Set(named.isEmpty ? hosts.all.map(\.name) : named.compactMap { hosts[$0]?.name })
            let targets = hosts.all.filter { names.contains($0.name) }
            let indexes = specification.components.indices.filter { names.contains(specification.components[$0].name) }
            let fields = Fields(policy.properties, at: policy.position, findings)
            var made = Policy(name: labels[policy.name] ?? policy.name, components: targets.map(\.name))
            if policy.type.isA("tosca.policies.Scaling") {
                guard targets.count == 1, targets[0].beside == nil, !shared.contains(where: { $0 === targets[0] })
                else {
                    findings.refuse(
                        policy.position,
                        "a scaling policy needs targets on exactly one host, where a container has no neighbours")
                    continue
                }
                if let count = fields.integer("default_instances") {
                    specification.components[indexes[0]].count = count
                }
                made.scale = Scaling(fields, policy.triggers, within: targets[0].bounds, findings).rule
            } else if policy.type.isA("tosca.policies.Placement") {
                made.place = place(policy, fields, indexes, in: &specification)
            } else if policy.type.isA("tosca.policies.Update") {
                setUpdate(fields, indexes, in: &specification)
            } else if policy.triggers.isEmpty, !policy.type.isA("tosca.policies.Performance") {
                // A template's own kind of policy without triggers is only data, in other orchestrators too.
                findings.warn(policy.position, "nothing enforces \(policy.type.name), so \(policy.name) has no effect")
                continue
            } else {
                findings.refuse(
                    policy.position,
                    "nothing enforces \(policy.type.name); policies derive from Scaling, Placement or Update")
                continue
            }
            fields.refuseRest()
            for trigger in policy.triggers where made.scale == nil {
                findings.refuse(trigger.position, "only a scaling policy can have triggers")
            }
            if made.scale != nil || made.place != nil { add(made, at: policy.position, to: &specification) }
        }
    }

    /// Checks each policy as it is added, so that a complaint gets its line.
    private func add(_ policy: Policy, at position: SourcePosition, to specification: inout AssemblySpecification) {
        var extended = specification
        extended.policies = (specification.policies ?? []) + [policy]
        if let complaint = extended.complaint(), complaint.field.hasPrefix("policies") {
            return findings.refuse(position, "\(complaint.field.split(separator: ".").last ?? ""): \(complaint.text)")
        }
        specification = extended
        // Scaling has warned of the bounds already, in TOSCA's words.
        for warning in extended.policyWarnings(only: [policy.name]) where !warning.field.hasSuffix(".maximum") {
            findings.warn(position, "\(warning.field.split(separator: ".").last ?? ""): \(warning.text)")
        }
    }

    private func place(
        _ policy: Topology.Policy, _ fields: Fields, _ indexes: [Int], in specification: inout AssemblySpecification
    ) -> PlaceRule? {
        let (zone, labels) = (fields.text("zone"), fields.map("labels"))
        for index in indexes {
            var requirements = specification.components[index].requirements
            let clashes = (labels ?? [:]).contains { requirements.labels.updateValue($1, forKey: $0) ?? $1 != $1 }
            if clashes || (zone != nil && requirements.zone != nil && zone != requirements.zone) {
                findings.refuse(
                    policy.position,
                    "another policy gives \(specification.components[index].name) another zone or label; keep one")
            }
            requirements.zone = zone ?? requirements.zone
            specification.components[index].requirements = requirements
        }
        var rules = PlaceRule.Kind.allCases.compactMap { kind in
            fields.text(kind.rawValue).map { PlaceRule(kind, by: $0) }
        }
        // The specification leaves the meaning to derived types, whose names follow a custom.
        let (words, stems) = (policy.type.names.flatMap(\.words), ["colocat", "collocat", "affinity"])
        let type = words.joined()
        if rules.isEmpty, stems.contains(where: { type.contains($0) }) {
            let isNegated = ["anti", "non", "no", "not"].contains { denial in
                words.contains(denial) || stems.contains { type.contains(denial + $0) }
            }
            rules = [PlaceRule(isNegated ? .apart : .together)]
        }
        if rules.count > 1 || (rules.isEmpty && policy.properties.isEmpty) {
            findings.refuse(
                policy.position, "a placement policy needs zone, labels, or one of spread, together and apart")
        }
        if rules.first?.kind == .apart, Set(policy.targets).count > indexes.count {
            findings.refuse(policy.position, "two of its targets have the same host, so they cannot be apart")
        }
        // The nodes of one host are together anyway.
        return rules.first { $0.kind != .together || indexes.count > 1 }
    }

    private func setUpdate(_ fields: Fields, _ indexes: [Int], in specification: inout AssemblySpecification) {
        let (most, within) = (fields.integer("max_unavailable", in: 0...1_000), fields.milliseconds("healthy_within"))
        for index in indexes {
            var rule = specification.components[index].update ?? UpdateRule()
            rule.maxUnavailable = most ?? rule.maxUnavailable
            rule.healthyWithinMilliseconds = within ?? rule.healthyWithinMilliseconds
            specification.components[index].update = rule
        }
    }
}
