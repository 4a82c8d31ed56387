import AgentCore
import ComponentFiles
import Isolation
import LaunchModel
import LocalNode

/// Finds the limits of a tool that works on a volume, from the permissions that its organisation has now.
extension NodeVolumes {
    /// Returns the limits of a tool that reads a volume.
    func limits(forReading key: VolumeKey, callsOut: Bool = false) async throws -> ToolLimits {
        guard let owner = user(of: key) else {
            throw AgentError("the volume \(key.id) is no directory on this node's disk")
        }
        // If the instance has left the node, do not read as the volume's owner. No component is left that could fix the mode
        // of a file which that user cannot read.
        let assignment = users(of: key.id).first ?? assignment(of: key.id.instance)
        let hasLeft = assignment == nil && runner(in: key) == nil
        return try await limits(
            for: hasLeft ? nil : owner, of: assignment?.organisation, granted: assignment?.permissions ?? [],
            callsOut: callsOut)
    }

    /// Returns the limits of the tool that unpacks an import. The next run takes the files over.
    func limits(forImportOf key: VolumeKey) async throws -> ToolLimits {
        let owner = user(of: key).flatMap { $0.uid == 0 ? nil : $0 } ?? ComponentUser(uid: 65_534, gid: 65_534)
        let assignment = users(of: key.id).first ?? assignment(of: key.id.instance)
        return try await limits(for: owner, of: assignment?.organisation, granted: assignment?.permissions ?? [])
    }

    func limits(for owner: ComponentUser?, of organisation: String?, granted: Permissions, callsOut: Bool = false)
        async throws -> ToolLimits
    {
        try await isolation?.confineTool(for: owner, of: organisation, granted: granted, callsOut: callsOut)
            ?? ToolLimits()
    }

    private func user(of key: VolumeKey) -> ComponentUser? {
        guard let top = try? ComponentFile(store.folder(key), "data").status, top.isFolder else { return nil }
        return ComponentUser(uid: top.st_uid, gid: top.st_gid)
    }
}
