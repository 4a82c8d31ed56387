import ComposeFile
import LaunchModel

/// Holds an update back whose volumes or ports would change only because its files are read in another way.
///
/// `COMPOSE_FILE` and `${PWD}` had no such effect in release 0.5, and both may differ between a person's folder and the
/// repository. A push must not decide that, so a person says what is meant: by naming the files, or by writing the path.
extension LoadedAssembly {
    /// Throws if `COMPOSE_FILE` has come, changed or gone, and brings other volumes or ports.
    ///
    /// - Parameter rule: nil if a person has named the files.
    func requireSameFiles(as earlier: EarlierRevision, rule: ComposeChoice.Rule?, file shown: String) throws {
        guard let rule, let files = file?.composeFiles, files != earlier.file?.composeFiles,
            rule == .listed || earlier.file?.hasListedFiles == true
        else { return }
        let (old, new) = (earlier.specification.volumesAndPorts, specification.volumesAndPorts)
        let changes: [String] =
            old.subtracting(new).sorted().map { "remove \($0)" } + new.subtracting(old).sorted().map { "add \($0)" }
        let command: String = ComposeFile.command(naming: files) + " --name \(specification.name)"
        try refuse(
            changes, of: shown,
            because: rule == .listed ? "COMPOSE_FILE chooses other files" : "COMPOSE_FILE is not set",
            advice: "agree by \(command) in the project's folder, or list the former files in COMPOSE_FILE to stay")
    }

    /// Throws if `${PWD}` has another meaning, so that a mount leads to other data.
    func requireSamePaths(as earlier: EarlierRevision, file shown: String) throws {
        guard let file, let compose = file.compose, let former = earlier.file,
            compose.workingFolder != nil || former.compose?.workingFolder != nil
        else { return }
        let hasMoved: Bool = compose.workingFolder != former.compose?.workingFolder
        // A file that has lost its `${PWD}` by an edit says what a person means.
        if compose.workingFolder == nil, file.text != former.text { return }
        let old: [String: MountSource] = earlier.specification.mountSources
        var changes: [String] = []
        for (place, source) in specification.mountSources.sorted(by: { $0.key < $1.key }) {
            guard let before = old[place], before != source else { continue }
            // A setting or a kept value may hold the path that `${PWD}` had on the author's machine.
            let leavesProject: Bool = source.isOfNode && !before.isOfNode && file.text == former.text
            if hasMoved || leavesProject { changes.append("mount \(source) in place of \(before) at \(place)") }
        }
        try refuse(
            changes, of: shown, because: "${PWD} is not read as in the last revision",
            advice: "write the path that you mean into the compose file, from that file's folder or from the node's /")
    }

    private func refuse(_ changes: [String], of file: String, because cause: String, advice: String) throws {
        guard !changes.isEmpty else { return }
        let listed: String = changes.prefix(6).joined(separator: ", ") + (changes.count > 6 ? " …" : "")
        throw SourceError(file: file, "\(file): \(cause), which would \(listed). Nothing has changed; \(advice)")
    }
}

extension KeptFile {
    fileprivate var composeFiles: [String] { [fileName] + (compose?.overlays ?? []) }

    /// Whether `COMPOSE_FILE` listed its files, also if a person has named them too.
    fileprivate var hasListedFiles: Bool {
        guard let compose else { return false }
        var around = ComposeFile.Surroundings()
        around.read = { compose.files[$0].map { Array($0) } }
        around.variable = { compose.variables[$0] }
        return ComposeFile.listedFiles(in: around) == composeFiles
    }
}

/// The data that a container sees at one path.
private enum MountSource: Hashable, CustomStringConvertible {
    case volume(String, subpath: String?)
    case node(String)
    case copy(String)

    var isOfNode: Bool { if case .node = self { true } else { false } }
    var isCopy: Bool { if case .copy = self { true } else { false } }

    var description: String {
        switch self {
        case .volume(let name, let subpath): "the volume \(name)" + (subpath.map { "/\($0)" } ?? "")
        case .node(let path): "the node's \(path)"
        case .copy(let path): "a copy of \(path)"
        }
    }
}

extension AssemblySpecification {
    /// By a text that names the component and the path.
    fileprivate var mountSources: [String: MountSource] {
        var sources: [String: MountSource] = [:]
        for component in components {
            for volume in component.volumes ?? [] {
                guard let path = volume.path else { continue }
                sources["\(component.name)'s \(path)"] = .volume(volume.name, subpath: nil)
            }
            for mount in component.container?.mounts ?? [] {
                let volume: MountSource? = mount.volume.map { .volume($0, subpath: mount.file) }
                sources["\(component.name)'s \(mount.path)"] =
                    volume ?? mount.nodePath.map(MountSource.node) ?? mount.file.map(MountSource.copy)
            }
        }
        return sources
    }

    /// Describes each place of data and each published port.
    fileprivate var volumesAndPorts: Set<String> {
        var parts = Set(mountSources.filter { !$0.value.isCopy }.map { "\($0.value) at \($0.key)" })
        for component in components {
            for port in component.ports ?? [] {
                let numbers: String = [port.number, port.inside].compactMap { $0.map(String.init) }.joined(
                    separator: ":")
                parts.insert(
                    "\(component.name)'s port \(numbers.isEmpty ? port.name : numbers)"
                        + (port.isUDP == true ? "/udp" : ""))
            }
        }
        return parts
    }
}
