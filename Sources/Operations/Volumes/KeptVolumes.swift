import EtcdClient
import LaunchModel

/// Lets the volumes of a file find the data that they have already.
extension LaunchStore {
    /// Files each shared or named volume under the component that has its data, and keeps the folder that first filled it.
    ///
    /// - Returns: a warning for each folder that has changed since.
    func keepVolumes(of file: inout AssemblySpecification, after current: AssemblySpecification?) async throws
        -> [String]
    {
        let volumes = file.components.flatMap { $0.volumes ?? [] }
        guard volumes.contains(where: { $0.isShared || $0.isNamed == true || $0.content != nil }) else { return [] }
        // A volume outlasts its assembly, and the service that has used it.
        let records = try await inventory([.prefix(Keys.volumes)]).volumes.values.joined()
            .filter { [name = file.name] in $0.key.instance.assembly == name && $0.key.instance.index == 0 }
            .sorted { ($0.value.token, $0.key) > ($1.value.token, $1.key) }.map(\.key)
        var holders: [String: [String]] = [:]
        var contents: [String: FileBundle?] = [:]
        for component in current?.components ?? [] {
            for volume in component.volumes ?? [] {
                // Prefer a component that still mounts the volume in the new file to one that does not.
                let staysUser = file.component(component.name)?.volumes?.contains { $0.name == volume.name } == true
                holders[volume.name, default: []].insert(
                    volume.holder ?? component.name, at: staysUser ? 0 : holders[volume.name]?.count ?? 0)
                if records.contains(where: { $0.name == volume.name }) { contents[volume.name] = volume.content }
            }
        }
        for id in records { holders[id.name, default: []].append(id.instance.component) }
        if let current { file.keepSharing(of: current) }
        file.keepVolumes(of: holders)
        try current?.refuseEnclosing(volumes: Set(records.map(\.name)), by: file)

        var warnings: Set<String> = []
        for (index, component) in file.components.enumerated() {
            for (position, volume) in (component.volumes ?? []).enumerated() {
                guard let first = contents[volume.name], volume.content != nil, volume.content != first else {
                    continue
                }
                file.components[index].volumes?[position].content = first
                let id = volume.id(for: InstanceID(assembly: file.name, component: component.name, index: 0))
                warnings.insert(
                    "the folder of volume \(volume.name) has changed, but fills only a new volume; megam volumes import "
                        + "\(id) replaces the data, and a read-only folder travels with each update")
            }
        }
        return warnings.sorted()
    }
}

extension AssemblySpecification {
    /// Refuses a file in which a mount of `./data` makes the volume of `./data/db` a folder of a new, empty volume.
    ///
    /// - Parameter volumes: the names of those that exist.
    fileprivate func refuseEnclosing(volumes: Set<String>, by file: AssemblySpecification) throws(OperationError) {
        for old in components {
            for mount in file.component(old.name)?.container?.mounts ?? [] {
                guard let outer = mount.volume, mount.file != nil, !volumes.contains(outer),
                    let own = old.volumes?.first(where: { $0.path == mount.path && $0.isNamed == true }),
                    volumes.contains(own.name)
                else { continue }
                throw OperationError(
                    .refused,
                    "\(old.name) would find \(mount.path) in the new volume \(outer), without the data of \(own.name); "
                        + "mount the same folders in all services, and none that encloses another",
                    cause: .init(.conflict, .volume))
            }
        }
    }
}
