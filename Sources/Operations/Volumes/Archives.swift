import AgentClient
import LaunchModel

/// An export that has begun. Its archive can be read once, within 5 minutes.
public struct VolumeExport: Codable, Sendable {
    public var id: String
    public var node: String
    public var warnings: [String]

    public init(id: String, node: String, warnings: [String] = []) {
        self.id = id
        self.node = node
        self.warnings = warnings
    }
}

extension LaunchStore {
    /// Begins to pack a volume, in use or kept, as a tar archive.
    ///
    /// - Parameter node: nil for the node with the newest data.
    public func beginExport(of volume: VolumeRecord.ID, on node: String?) async throws -> VolumeExport {
        let inventory = try await inventory(Self.volumeRanges)
        let places = inventory.places(of: volume).filter { $0.state != .deleting }
        guard let place = places.first(where: { $0.node == node ?? $0.node }) else {
            throw OperationError(
                .notFound, "there is no volume \(volume)\(node.map { " on \($0)" } ?? ""); megam volumes lists them",
                cause: .init(.notFound, .volume, "\(volume)"))
        }
        try inventory.requireUp(place.node, with: "\(volume)")
        var export = VolumeExport(id: VolumeCall.newID(), node: place.node)
        try await withAgent(of: place.node) { _ = try await $0.send(VolumeCall(.export, volume, name: export.id)) }
        if inventory.reports[Slot(instance: volume.instance, node: place.node)]?.pid != nil, place.state == .inUse {
            export.warnings = ["\(volume.instance) runs; for a consistent copy of a database, stop it first"]
        }
        return export
    }

    /// Throws unless an export can be read from its start. The agent gives the same piece again.
    public func requireUnread(_ export: VolumeExport, of volume: VolumeRecord.ID) async throws {
        try await withAgent(of: export.node) { _ = try await $0.send(VolumeCall(.read, volume, name: export.id)) }
    }

    /// Passes on an export's archive. It throws unless the archive is complete.
    public func read(_ export: VolumeExport, of volume: VolumeRecord.ID, receive: ([UInt8]) async throws -> Void)
        async throws
    {
        try await withAgent(of: export.node) { try await $0.read(export: export.id, of: volume, receive: receive) }
    }

    /// Sends pieces of an archive to the volume's node, which unpacks them beside the volume.
    ///
    /// - Parameter next: returns the next piece, and none at the end.
    public func write(import id: String, of volume: VolumeRecord.ID, at offset: Int, next: () throws -> [UInt8])
        async throws
    {
        try await withAgent(of: importingNode(volume, id)) { link in
            var call = VolumeCall(.write, volume, name: id)
            call.offset = offset
            while case let piece = try next(), !piece.isEmpty {
                for start in stride(from: 0, to: piece.count, by: VolumeCall.pieceBytes) {
                    let part = Array(piece[start..<min(piece.count, start + VolumeCall.pieceBytes)])
                    try await link.send(call, part)
                    call.offset += part.count
                }
            }
        }
    }

    /// Restarts the instance with the unpacked archive as its volume. A bad archive changes nothing.
    public func finish(import id: String, of volume: VolumeRecord.ID) async throws -> Moving {
        let node = try await importingNode(volume, id)
        try await withAgent(of: node) { _ = try await $0.send(VolumeCall(.finish, volume, name: id)) }
        return try await reseed(user(of: volume), to: nil, mayStay: true, mayReturn: true) { _, target, _ in
            guard target == node else {
                throw OperationError(.refused, "\(volume.instance) has left \(node) meanwhile; import again")
            }
            let note = "the present content of \(volume.name) stays on \(node) until megam volumes rm"
            let source = VolumeSeed.Source(volume: volume.name, upload: id)
            return ({ VolumeSeed($0.volumeIDs.contains(volume) ? [source] : []) }, [note])
        }
    }

    /// Returns an instance that mounts a volume. A shared one may be kept under a component that is gone, or has ended.
    private func user(of volume: VolumeRecord.ID) async throws -> InstanceID {
        let specification = try await assembly(volume.instance.assembly).steered
        let users = specification.components.filter { component in
            component.count > 0
                && component.volumes?.contains { $0.isShared && $0.id(for: volume.instance) == volume } == true
        }
        guard let user = users.first(where: { $0.isJob != true }) ?? users.first else { return volume.instance }
        return InstanceID(assembly: specification.name, component: user.name, index: 0)
    }

    private func importingNode(_ volume: VolumeRecord.ID, _ id: String) async throws -> String {
        guard VolumeCall.isID(id) else {
            throw OperationError(.invalid, "the id of an import has 8 to 63 lower-case letters, digits and hyphens")
        }
        try OperationError.refuseCopy(volume.instance.assembly)
        let user = try await user(of: volume)
        let (component, _, inventory) = try await component(of: user)
        let names = component.volumes?.map(\.name) ?? []
        guard names.contains(volume.name) else {
            throw OperationError.missing(
                "\(component.name) has no volume", volume.name, as: .volume, among: names,
                otherwise: "it has \(names.joined(separator: ", "))")
        }
        guard component.volumeIDs(of: user).contains(volume) else {
            throw OperationError(
                .invalid,
                "\(user) shares that volume, which is \(component.volumeID(volume.name, of: user)); name that one")
        }
        guard let node = inventory.node(of: user) ?? inventory.places(of: volume).first?.node else {
            throw OperationError(
                .refused, "\(volume.instance) is on no node; see megam why \(volume.instance.assembly)")
        }
        try inventory.requireUp(node, with: "\(volume)")
        guard inventory.drains[node] == nil else {
            throw OperationError(
                .refused, "\(node) is drained; megam drain \(node) --cancel ends that",
                cause: .init(.conflict, .node, node))
        }
        return node
    }
}
