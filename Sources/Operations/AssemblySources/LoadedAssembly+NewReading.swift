import ComposeFile
import LaunchModel

/// Holds an update back whose volumes or ports would change only because its files are read in another way.
///
/// `COMPOSE_FILE` and `${PWD}` had no such effect in release 0.5, and `.env` may be in a person's folder and not in the
/// repository. A push must not decide that, so a person says what is meant: by naming the files, or by writing the path.
extension LoadedAssembly {
    /// - Parameter rule: how this reading has come by its files.
    func requireSameReading(as earlier: EarlierRevision, rule: ComposeChoice.Rule, file shown: String) throws {
        guard let file, let compose = file.compose else { return }
        let former: ComposeExcerpt? = earlier.file?.compose
        let formerFiles: [String] = earlier.file?.composeFiles ?? []
        let cause: String
        let advice: String
        if rule != .named, (rule == .listed) != (former?.fileRule == .listed), file.composeFiles != formerFiles {
            cause = rule == .listed ? "COMPOSE_FILE now chooses the files" : "COMPOSE_FILE no longer chooses the files"
            let command: String = ComposeFile.command(naming: file.composeFiles) + " --name \(specification.name)"
            advice =
                "agree by \(command) in the project's folder, or \(rule == .listed ? "remove" : "set") COMPOSE_FILE to stay"
        } else if compose.workingFolder != nil, former?.workingFolder == nil, earlier.specification.inputs["PWD"] != nil
        {
            cause = "${PWD} now stands for the project's folder, and not for a path of the node"
            advice = "write . in its place to agree, or the node's path to stay"
        } else {
            return
        }
        let (old, new) = (earlier.specification.volumesAndPorts, specification.volumesAndPorts)
        guard old != new else { return }
        let changes: [String] =
            old.subtracting(new).sorted().map { "remove \($0)" } + new.subtracting(old).sorted().map { "add \($0)" }
        let listed: String = changes.prefix(6).joined(separator: ", ") + (changes.count > 6 ? " …" : "")
        throw SourceError(file: shown, "\(shown): \(cause), which would \(listed). Nothing has changed; \(advice)")
    }
}

extension KeptFile {
    fileprivate var composeFiles: [String] { [fileName] + (compose?.overlays ?? []) }
}

extension AssemblySpecification {
    /// Describes each place of data and each published port.
    fileprivate var volumesAndPorts: Set<String> {
        var parts: Set<String> = []
        for component in components {
            var own: [String] = (component.volumes ?? []).map { volume in
                "volume \(volume.name)" + (volume.path.map { " at \($0)" } ?? "")
            }
            for mount in component.container?.mounts ?? [] {
                if let volume = mount.volume { own.append("volume \(volume) at \(mount.path)") }
                if let path = mount.nodePath { own.append("mount of the node's \(path) at \(mount.path)") }
            }
            for port in component.ports ?? [] {
                let numbers: String = [port.number, port.inside].compactMap { $0.map(String.init) }.joined(
                    separator: ":")
                own.append("port \(numbers.isEmpty ? port.name : numbers)" + (port.isUDP == true ? "/udp" : ""))
            }
            parts.formUnion(own.map { "\(component.name)'s \($0)" })
        }
        return parts
    }
}
