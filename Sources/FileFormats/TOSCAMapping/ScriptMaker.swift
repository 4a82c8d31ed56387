import Digests
import SecretRedaction
import TOSCALifecycle
import TOSCAModel

/// Turns operations into scripts, and packs the files that they need.
struct ScriptMaker {
    let duties: [Duty]
    let formulas: Formulas
    let luggage: HostFiles
    /// By the duty's name.
    private(set) var scripts: [String: Script] = [:]
    private let findings: Findings
    private let nodes: [String: Topology.Node]
    /// The values of the template's secret inputs.
    private let secrets: [String]

    private static let usualTimeoutSeconds = 600
    /// A stop or a destroy waits for these operations, so their usual timeout is shorter.
    private static let undoing = (names: ["stop", "delete", "remove_target", "remove_source"], timeoutSeconds: 60)

    init(_ topology: Topology, _ hosts: Hosts, _ luggage: HostFiles, _ findings: Findings) {
        let called = Targets(topology).duties
        duties = Duty.all(in: topology, besides: called, hosts, findings)
        formulas = Formulas(topology, hosts, duties + called, luggage, findings)
        (self.luggage, self.findings, nodes) = (luggage, findings, hosts.nodes)
        let inputs = Dictionary(topology.inputs.map { ($0.name, $0.value?.text ?? "") }) { first, _ in first }
        secrets = SecretInputs.values(among: inputs, declared: topology.declaredSecrets).sorted()
        for duty in duties {
            if let host = hosts[duty.node] { scripts[duty.name] = script(for: duty, on: host) }
        }
        for host in hosts.all where !host.isContainer {
            for node in host.nodes { deployArtifacts(of: node, on: host) }
        }
    }

    /// A node's artifacts belong to its `create`, which runs again when one of them changes.
    private mutating func deployArtifacts(of node: Topology.Node, on host: Host) {
        let name = Duty.name("create", of: node.name)
        let implementations = Set(node.operations.map(\.implementation.file))
        for (_, artifact) in node.artifacts.sorted(by: { $0.key < $1.key })
        where !implementations.contains(artifact.file) || artifact.deployPath != nil || artifact.checksum != nil {
            var script = scripts[name] ?? Script(timeoutSeconds: 0)
            add(artifact, at: artifact.deployPath, to: &script, on: host)
            scripts[name] = script
        }
    }

    func script(for duty: Duty, on host: Host) -> Script {
        let (operation, position) = (duty.operation, duty.operation.implementation.position)
        let usual = Self.undoing.names.contains(operation.name) ? Self.undoing.timeoutSeconds : Self.usualTimeoutSeconds
        var script = Script(timeoutSeconds: Int32(clamping: operation.timeoutSeconds ?? usual))
        if !(1...86_400).contains(script.timeoutSeconds) {
            findings.refuse(position, "timeout must be from 1 to 86400 seconds")
        }
        script.outputs = formulas.exports[duty.name] ?? [:]
        guard let (shell, content) = luggage.packScript(of: operation, for: host) else { return script }
        (script.file, script.shell) = (operation.implementation.file, shell)
        if operation.name == "delete", findings.spend(bytes: content.count, at: position) {
            script.content = String(decoding: content, as: UTF8.self)
        }
        for artifact in [operation.implementation] + operation.dependencies {
            add(artifact, at: artifact.deployPath, to: &script, on: host)
        }
        if operation.isPlaybook { script.playbook = playbook(for: duty, on: host) }
        var inputs = operation.inputs
        let port = host.firstPort(of: duty.node)
        if inputs["PORT"] == nil, let capability = host.ports[duty.node]?.filter({ $0.value == port }).keys.min() {
            inputs["PORT"] = .unknown(.attribute(.init(entity: .node(duty.node), capability: capability, name: "port")))
        }
        for (name, term) in inputs.sorted(by: { $0.key < $1.key }) {
            if !operation.isPlaybook || name.hasPrefix("MEGAM_") { judge(input: name, term, at: position) }
            let formula = formulas.formula(term, at: position) { artifact, location in
                add(artifact, at: location, to: &script, on: host)
                return location ?? artifact.file
            }
            script.inputs[name] = formula
        }
        if operation.isPlaybook { script.inputs[Script.Playbook.secretsInput] = secrets(in: script) }
        return script
    }

    /// A playbook finds its dependencies and its node's artifacts beside itself.
    private func playbook(for duty: Duty, on host: Host) -> Script.Playbook {
        let operation = duty.operation
        var playbook = Script.Playbook()
        playbook.beside = operation.dependencies.map(\.file)
        playbook.required = operation.outputs.keys.sorted()
        if duty.entity == .node(duty.node), let node = nodes[duty.node] {
            let implementations = Set(node.operations.map(\.implementation.file))
            playbook.beside += Set(node.artifacts.values.map(\.file)).subtracting(implementations).sorted()
        }
        for dependency in operation.dependencies where operation.name == "delete" {
            for (path, text) in luggage.texts(of: dependency)
            where text.utf8.count <= 256 << 10 && findings.spend(bytes: text.utf8.count, at: dependency.position) {
                playbook.contents[path] = text
            }
        }
        return playbook
    }

    /// Lists the secrets among a script's inputs; nil if there are none.
    private func secrets(in script: Script) -> Formula? {
        guard !secrets.isEmpty else { return nil }
        let all = Term.list(script.inputs.values.map(\.term) + script.sources.compactMap(\.initial)).json
        let found = secrets.filter { all.utf8.contains(Term.string($0).json.utf8.dropFirst().dropLast()) }
        return found.isEmpty ? nil : Formula(.list(found.map(Term.string)))
    }

    private func judge(input name: String, _ term: Term, at position: SourcePosition) {
        if name.isEmpty || name.contains("=") || name.utf8.contains(0) || name.hasPrefix("MEGAM_") || name == "GULP_RUN"
        {
            findings.refuse(
                position, "the input \(name) cannot be a variable; choose a name without `=` or MEGAM_ in front")
        } else if name.contains(where: { !$0.isASCII || !($0.isLetter || $0.isNumber || $0 == "_") }) {
            findings.warn(
                position, "a shell cannot read the input \(name) as a variable; use letters, digits and underscores")
        }
        if term.text.utf8.contains(0) || term.text.utf8.count > 120 << 10 {
            findings.refuse(position, "the input \(name) holds NUL or more than 120 KiB; pass it as an artifact")
        }
    }

    private func add(_ artifact: Topology.Artifact, at destination: String?, to script: inout Script, on host: Host) {
        guard let (entries, digest) = luggage.pack(artifact, for: host) else { return }
        script.digest = Digest.sha256(Array((script.digest + digest).utf8)).hexadecimal
        guard let destination else { return }
        for entry in entries {
            guard case .file = entry.content else { continue }
            var target = destination + entry.path.dropFirst(artifact.file.count)
            if target.hasSuffix("/") { target += entry.path.split(separator: "/").last ?? "" }
            guard findings.spend(bytes: target.utf8.count + entry.path.utf8.count, at: artifact.position) else {
                return
            }
            if let other = script.copies.updateValue(entry.path, forKey: target), other != entry.path {
                findings.refuse(
                    artifact.position,
                    "\(other) and \(entry.path) are both copied to \(target); change one path, or end a folder's with /"
                )
            }
        }
    }
}
