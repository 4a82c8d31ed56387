import Bundles
import LaunchModel
import TOSCAModel

/// # TOSCAMapping: from a topology to an assembly
///
/// Each host with all that it hosts becomes one component, whose files hold its scripts, its artifacts and a
/// `HostPlan`. A container application becomes a container. So the engine needs to know nothing of TOSCA.
///
/// A setting that cannot be honoured is an error, and one without effect is a warning. All of them are found in one
/// pass. The module does no I/O beyond the reader of files that is handed in.
public struct TOSCAMapping {
    /// Returns a file of the template's package, or all files below a folder, by their paths from the package's root.
    public typealias FileReader = (_ path: String) throws -> [BundleEntry]

    /// Sound if there are no errors. Its components lack their `files`, which the caller packs.
    public let specification: AssemblySpecification
    /// By component.
    public let files: [String: [BundleEntry]]
    public let errors: [Finding]
    public let warnings: [Finding]

    /// Maps a topology that was read without errors.
    public init(_ topology: Topology, name: String, read: @escaping FileReader) {
        let findings = Findings()
        let hosts = Hosts(topology, findings)
        let scripts = ScriptMaker(topology, hosts, HostFiles(read: read, findings), findings)
        let outputs = scripts.formulas.outputs()
        let workflows = Workflows(topology, hosts, scripts, findings)
        let plans = Plans(topology, hosts, scripts, workflows, findings)
        var specification = AssemblySpecification(name: name, components: [])
        var files: [String: [BundleEntry]] = [:]
        for host in hosts.all {
            specification.components.append(plans.component(of: host))
            files[host.name] = plans.files(of: host)
        }
        for input in topology.inputs { specification.inputs[input.name] = input.value?.text }
        specification.declaredSecrets = topology.declaredSecrets
        specification.outputs = outputs
        specification.workflows = workflows.encoded
        Policies(hosts: hosts, findings: findings).apply(topology.policies, to: &specification)
        findings.judgeUnused(in: topology)
        if findings.errors.isEmpty, let complaint = specification.complaint() {
            let position = hosts.all.first { $0.name == complaint.component }?.root.position
            findings.refuse(position ?? topology.position, complaint.description)
        }
        (self.specification, self.files) = (specification, files)
        (errors, warnings) = (Findings.sorted(findings.errors), Findings.sorted(findings.warnings))
    }

    /// Returns the assembly's name: the template's `template_name`, or else this name of its file, made valid.
    public static func name(of topology: Topology, file: String) -> String {
        Labels.label(topology.metadata["template_name"] ?? file)
    }
}

extension Topology {
    /// The inputs that the template declares secret or not secret; nil if there are none.
    public var declaredSecrets: [String: Bool]? {
        var declared: [String: Bool] = [:]
        for input in inputs { declared[input.name] = input.isSecret }
        return declared.isEmpty ? nil : declared
    }
}
