import AssemblyFile
import Bundles
import Foundation
import LaunchModel
import SecretRedaction
import TOSCA
import TOSCALifecycle
import TOSCAMapping
import TOSCAModel

/// Turns a template into an assembly, for `check`, `launch`, `plan` and `update`.
extension TemplateSource {
    var outline: AssemblyOutline {
        let topology = read(inputs: [:], requiresInputs: false).topology
        let inputs = Dictionary(topology.inputs.map { ($0.name, $0.value?.text) }) { first, _ in first }
        var outline = AssemblyOutline(name: name(of: topology), inputs: inputs)
        outline.declaredSecrets = topology.declaredSecrets ?? [:]
        return outline
    }

    func load(name: String?, inputs: [String: String]) throws -> LoadedAssembly {
        if let complaint = name.flatMap(Names.complaint(about:)) {
            throw SourceError(file: entry ?? root, field: "name", "--name: \(complaint)")
        }
        let reading = read(inputs: inputs, requiresInputs: true)
        try refuse(reading.errors)
        let mapping = map(reading.topology, name: name)
        try refuse(mapping.errors)
        var loaded = LoadedAssembly(specification: mapping.specification)
        loaded.templatePath = reading.entry
        loaded.warnings = (reading.warnings + mapping.warnings).map { shown($0).description }
        let hasSecret = !SecretInputs.values(of: [mapping.specification]).isEmpty
        for (index, component) in mapping.specification.components.enumerated() {
            guard var entries = mapping.files[component.name] else { continue }
            if hasSecret { loaded.specification.components[index].scriptInputs = Self.takeInputs(from: &entries) }
            do { loaded.bundles.append(try allowance.pack(entries)) } catch {
                throw SourceError(file: entry ?? root, "the files of \(component.name) cannot be packed: \(error)")
            }
            loaded.specification.components[index].files = loaded.bundles.last?.bundle
        }
        return loaded
    }

    func check(name: String?, inputs: [String: String], into result: inout CheckResult) {
        let reading = read(inputs: inputs, requiresInputs: false)
        result.form = "tosca"
        result.describe(reading.topology, given: inputs)
        result.errors = reading.errors.map { Remark(shown($0)) }
        result.warnings = reading.warnings.map { Remark(shown($0)) }
        guard reading.errors.isEmpty else { return }
        // A template may be valid TOSCA although gulp cannot run it.
        let mapping = map(reading.topology, name: name)
        let refusals = mapping.errors.map { Finding(at: $0.position, "a launch is refused: \($0.text)") }
        result.warnings += (mapping.warnings + refusals).map { Remark(shown($0)) }
    }

    /// Takes the scripts' inputs out of a host's plan, because bundles are not sealed.
    private static func takeInputs(from entries: inout [BundleEntry]) -> [String]? {
        guard let index = entries.firstIndex(where: { $0.path == LifecycleLayout.plan }),
            case .file(let json, _) = entries[index].content
        else { return nil }
        let (plan, pieces) = PlanInputs.take(from: json)
        entries[index].content = .file(plan, isExecutable: false)
        return pieces
    }

    private func map(_ topology: Topology, name: String?) -> TOSCAMapping {
        TOSCAMapping(topology, name: name ?? self.name(of: topology), read: entries(at:))
    }

    private func name(of topology: Topology) -> String {
        let path = entry ?? root
        // On disk, `.` stands for the name of the working directory.
        let file =
            isOnDisk
            ? URL(fileURLWithPath: path).standardizedFileURL : URL(fileURLWithPath: "/\(path)", isDirectory: false)
        return TOSCAMapping.name(of: topology, file: file.deletingPathExtension().lastPathComponent)
    }

    private func refuse(_ errors: [Finding]) throws {
        guard errors.isEmpty else { throw SourceError(errors.map { Remark(shown($0)) }) }
    }

    /// Whether the path is a folder on disk. A stranger's template must not send the user's own files to the cluster.
    private func isOwnFolder(_ path: String) throws -> Bool {
        if let place = importMap?.place(of: path) { return Disk.isFolder(place) }
        guard isOnDisk else { return knownFolders.contains(path) }
        let base = URL(fileURLWithPath: root.isEmpty ? "." : root).resolvingSymlinksInPath()
        let real = base.appendingPathComponent(path).resolvingSymlinksInPath()
        guard real.pathComponents.starts(with: base.pathComponents) else {
            throw EvaluationError("\(path) is a link that leaves the template's folder; put the file itself there")
        }
        return access("\(real.path)/.", F_OK) == 0
    }

    /// Reads an artifact: a file, or all files below a folder.
    private func entries(at path: String) throws -> [BundleEntry] {
        var (entries, waiting, size): ([BundleEntry], [String], Int) = ([], [path], 0)
        while let path = waiting.popLast() {
            let isFolder = try isOwnFolder(path)
            let names = files.list(path)
            waiting += names.map { "\(path)/\($0)" }
            if !names.isEmpty || isFolder {
                entries.append(BundleEntry(path: path, content: .folder))
            } else {
                guard let bytes = try files.read(path) else { throw EvaluationError("\(path) cannot be read") }
                // Archives from Windows have no modes, so the content decides.
                let isProgram = bytes.starts(with: "#!".utf8) || bytes.starts(with: "\u{7F}ELF".utf8)
                entries.append(BundleEntry(path: path, content: .file(bytes, isExecutable: isProgram)))
                size += bytes.count
            }
            try allowance.spend(on: entries.suffix(1))
            guard entries.count <= 10_000, size <= SourceFile.maximumBytes else {
                throw EvaluationError("an artifact has at most 10,000 files and 64 MiB; divide it")
            }
        }
        return entries
    }
}
