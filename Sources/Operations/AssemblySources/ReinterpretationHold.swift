import ComposeFile
import LaunchModel

/// Why an update needs a person: it would change the assembly only because its files are read in another way.
///
/// `COMPOSE_FILE` and `${PWD}` may differ between a person's folder and the repository. A push must not decide that, so a
/// person says what is meant: by naming the files, or by writing the path. Until then the update goes on with a
/// ``FormerReading``. It is refused if it has none.
enum ReinterpretationHold {
    /// `COMPOSE_FILE` has come, changed or gone, and brings other volumes or ports.
    case otherFiles(isListed: Bool, changes: [String])
    /// `${PWD}` has another meaning, so that a mount leads to other data.
    case otherPaths(changes: [String])
    /// The assembly runs by these listed files, and the present list cannot be followed.
    case brokenList(running: [String])
    /// A new list gives the project another name, so it may be meant for a second assembly.
    case otherName

    func refusal(of loaded: LoadedAssembly) -> String {
        let name: String = loaded.specification.name
        switch self {
        case .otherFiles(let isListed, let changes):
            let cause: String = isListed ? "COMPOSE_FILE chooses other files" : "COMPOSE_FILE is not set"
            return "\(cause), which would \(Self.text(of: changes)). Nothing has changed; "
                + "\(loaded.wayToAgree), or list the former files in COMPOSE_FILE to stay"
        case .otherPaths(let changes):
            return "${PWD} is not read as in the last revision, which would \(Self.text(of: changes)). Nothing has "
                + "changed; write the path that you mean into the compose file, from that file's folder or from the node's /"
        case .brokenList(let running):
            return "\(name) runs by \(running.joined(separator: " and ")), and COMPOSE_FILE now lists a file that is "
                + "missing or outside the folder. Nothing has changed; correct the list, or name the files by -f"
        case .otherName:
            return "the files of COMPOSE_FILE give the project another name than \(name). Nothing has changed; "
                + "give --name \(name) to update that, or their name to launch another"
        }
    }

    fileprivate static func text(of changes: [String]) -> String {
        changes.prefix(6).joined(separator: ", ") + (changes.count > 6 ? " …" : "")
    }
}

extension LoadedAssembly {
    /// - Parameter rule: nil if a person has named the files.
    func holdOnFiles(after earlier: EarlierRevision, rule: ComposeChoice.Rule?) -> ReinterpretationHold? {
        guard let rule, let file else { return nil }
        let ranByList: Bool = earlier.file?.hasListedFiles == true
        if rule == .renamed, ranByList || file.listedFiles != earlier.file?.listedFiles { return .otherName }
        guard file.composeFiles != earlier.file?.composeFiles, rule == .listed || ranByList else { return nil }
        if rule != .listed, !file.listedFiles.isEmpty { return .brokenList(running: earlier.file?.composeFiles ?? []) }
        let changes: [String] = specification.changesOfVolumesAndPorts(from: earlier.specification)
        return changes.isEmpty ? nil : .otherFiles(isListed: rule == .listed, changes: changes)
    }

    func holdOnPaths(after earlier: EarlierRevision) -> ReinterpretationHold? {
        guard let file, let compose = file.compose, let former = earlier.file,
            compose.workingFolder != nil || former.compose?.workingFolder != nil
        else { return nil }
        let hasMoved: Bool = compose.workingFolder != former.compose?.workingFolder
        // If a person has edited `${PWD}` out of the file, the new paths are intended and need no hold.
        if compose.workingFolder == nil, file.text != former.text { return nil }
        let changes: [MountChange] = specification.changesOfMounts(from: earlier.specification).filter {
            // A setting or a kept value may hold the path that `${PWD}` had on the author's machine.
            hasMoved || ($0.new.isOfNode && !$0.old.isOfNode && file.text == former.text)
        }
        return changes.isEmpty ? nil : .otherPaths(changes: changes.map(\.description))
    }

    /// Whether it reads other files than the running revision has, such as an override, which change volumes or ports.
    func bringsOtherFiles(than earlier: EarlierRevision) -> Bool {
        guard let running = earlier.file?.composeFiles, file?.composeFiles != running else { return false }
        return !specification.changesOfVolumesAndPorts(from: earlier.specification).isEmpty
    }

    /// Whether this former reading, in which `${PWD}` is a plain variable, would mount another path of the node than the
    /// running revision does.
    func movesNodePath(of earlier: EarlierRevision, unlike present: LoadedAssembly) -> Bool {
        let others: [String: MountSource] = present.specification.mountSources
        return specification.changesOfMounts(from: earlier.specification).contains {
            $0.new.isOfNode && others[$0.place]?.isOfNode == false
        }
    }

    /// Returns the warning that this former reading is used in place of `present`; nil if both have the same mounts and
    /// ports.
    func warning(ofWaiting present: LoadedAssembly, skipsList: Bool) -> String? {
        let mounts: [String] = present.specification.changesOfMounts(from: specification).map(\.description)
        guard skipsList else {
            if mounts.isEmpty { return nil }
            return
                "${PWD} stays a path of the node, because your folder would \(ReinterpretationHold.text(of: mounts)); "
                + "agree by a path from the file's folder in its place, such as ./data, or write the node's path to stay"
        }
        var changes: [String] = present.specification.changesOfVolumesAndPorts(from: specification)
        if changes.isEmpty { changes = mounts }
        if changes.isEmpty { return nil }
        let files: String = (file?.composeFiles ?? []).joined(separator: " and ")
        return "COMPOSE_FILE has no effect yet, and megam reads \(files), "
            + "because the listed files would \(ReinterpretationHold.text(of: changes)); \(present.wayToAgree)"
    }

    fileprivate var wayToAgree: String {
        let command: String = ComposeFile.command(naming: file?.composeFiles ?? [])
        return "agree by \(command) --name \(specification.name) in the project's folder"
    }
}

extension KeptFile {
    /// Its files, by their paths from the folder that was deployed.
    var composeFiles: [String] { compose?.listFolder == nil ? [fileName] + (compose?.overlays ?? []) : listedFiles }

    /// Whether `COMPOSE_FILE` listed its files, also if a person has named them too.
    var hasListedFiles: Bool { listedFiles == composeFiles }

    fileprivate var listedFiles: [String] {
        guard let compose else { return [] }
        var around = ComposeFile.Surroundings()
        around.read = { compose.files[$0].map { Array($0) } }
        around.variable = { compose.variables[$0] }
        around.listFolder = compose.listFolder
        return ComposeFile.listedFiles(in: around)
    }
}

private struct MountChange: CustomStringConvertible {
    let place: String
    let old, new: MountSource

    var description: String { "mount \(new) in place of \(old) at \(place)" }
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
    fileprivate func changesOfVolumesAndPorts(from earlier: AssemblySpecification) -> [String] {
        let (old, new) = (earlier.volumesAndPorts, volumesAndPorts)
        return old.subtracting(new).sorted().map { "remove \($0)" } + new.subtracting(old).sorted().map { "add \($0)" }
    }

    /// Returns the paths that both have, and at which they mount different data.
    fileprivate func changesOfMounts(from earlier: AssemblySpecification) -> [MountChange] {
        let before: [String: MountSource] = earlier.mountSources
        return mountSources.sorted { $0.key < $1.key }.compactMap { place, new in
            guard let old = before[place], old != new else { return nil }
            return MountChange(place: place, old: old, new: new)
        }
    }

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
