import AssemblyFile
import Bundles
import Foundation
import LaunchModel
import TOSCA
import TOSCAMapping
import TOSCAModel

/// Turns a template into an assembly, for `launch`, `plan` and `update`.
extension TemplateSource {
    var outline: AssemblyOutline {
        let topology = read(inputs: [:], requiresInputs: false).topology
        let inputs = Dictionary(topology.inputs.map { ($0.name, $0.value?.text) }) { first, _ in first }
        return AssemblyOutline(name: name(of: topology), inputs: inputs)
    }

    func load(name: String?, inputs: [String: String]) throws -> LoadedAssembly {
        if let complaint = name.flatMap(Names.complaint(about:)) {
            throw CommandFailure(.usage, "--name: \(complaint)")
        }
        let reading = read(inputs: inputs, requiresInputs: true)
        try refuse(reading.errors)
        let mapping = map(reading.topology, name: name)
        try refuse(mapping.errors)
        var loaded = LoadedAssembly(specification: mapping.specification)
        loaded.warnings = (reading.warnings + mapping.warnings).map { shown($0).description }
        var bundles: [PackedBundle] = []
        for (index, component) in mapping.specification.components.enumerated() {
            guard let entries = mapping.files[component.name] else { continue }
            do { bundles.append(try PackedBundle(entries: entries)) } catch {
                throw CommandFailure(.usage, "the files of \(component.name) cannot be packed: \(error)")
            }
            loaded.specification.components[index].files = bundles.last?.bundle
        }
        loaded.bring(bundles)
        return loaded
    }

    func map(_ topology: Topology, name: String?) -> TOSCAMapping {
        TOSCAMapping(topology, name: name ?? self.name(of: topology), read: entries(at:))
    }

    private func name(of topology: Topology) -> String {
        TOSCAMapping.name(
            of: topology,
            file: URL(fileURLWithPath: entry ?? root).standardizedFileURL.deletingPathExtension().lastPathComponent)
    }

    private func refuse(_ errors: [Finding]) throws {
        guard let first = errors.first else { return }
        if errors.count == 1 { throw CommandFailure(.usage, shown(first).description) }
        var failure = CommandFailure(.usage, "the template has \(Words.count(errors.count, "error"))")
        failure.details = errors.map { shown($0).description }
        throw failure
    }

    /// Reads an artifact: a file, or all files below a folder.
    private func entries(at path: String) throws -> [BundleEntry] {
        let base = URL(fileURLWithPath: root.isEmpty ? "." : root).resolvingSymlinksInPath()
        var (entries, waiting, size): ([BundleEntry], [String], Int) = ([], [path], 0)
        while let path = waiting.popLast() {
            // A stranger's template must not send the user's own files to the cluster.
            let real = base.appendingPathComponent(path).resolvingSymlinksInPath()
            guard real.pathComponents.starts(with: base.pathComponents) else {
                throw EvaluationError("\(path) is a link that leaves the template's folder; put the file itself there")
            }
            let names = files.list(path)
            waiting += names.map { "\(path)/\($0)" }
            if !names.isEmpty || access("\(real.path)/.", F_OK) == 0 {
                entries.append(BundleEntry(path: path, content: .folder))
            } else {
                guard let bytes = try files.read(path) else { throw EvaluationError("\(path) cannot be read") }
                // Archives from Windows have no modes, so the content decides.
                let isProgram = bytes.starts(with: "#!".utf8) || bytes.starts(with: "\u{7F}ELF".utf8)
                entries.append(BundleEntry(path: path, content: .file(bytes, isExecutable: isProgram)))
                size += bytes.count
            }
            guard entries.count <= 10_000, size <= Self.maximumBytes else {
                throw EvaluationError("an artifact has at most 10,000 files and 64 MiB; divide it")
            }
        }
        return entries
    }
}
