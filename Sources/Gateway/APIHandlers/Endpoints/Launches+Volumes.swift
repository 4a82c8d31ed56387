import APIRequests
import Foundation
import LaunchModel
import Operations
import REST

/// The routes for the content of volumes: backups, exports and imports.
extension Launches {
    private static let instance = Parameter.path("id", "The instance.", example: "shop.web.0")
    private static let volume = Parameter.path("volume", "INSTANCE:VOLUME.", example: "shop.web.0:data")
    private static let transfer = Parameter.path("transfer", "The id of the export or import.", example: "0123abcd")
    private static let node = Parameter.text("node", "The node that the export has named.", example: "m1")
    /// Generators of clients drop an answer whose type they do not know, such as that of tar.
    private static let exportType = "application/octet-stream"

    var volumeRoutes: [Route] {
        let access = Route.Access.role(.operator)
        let (instance, transfer): ([any AnyParameter], [any AnyParameter]) = (
            [Self.instance], [Self.volume, Self.transfer]
        )
        return [
            .json(
                .get, "/v2/assemblies/{name}/backups", "Lists the backups of an assembly's instances.",
                parameters: [Parameters.name], handler: listBackups),
            .json(
                .post, "/v2/instances/{id}/backup", "Begins a backup of an instance's volumes.", access: access,
                parameters: instance, handler: backUp),
            .json(
                .post, "/v2/instances/{id}/repair-backups", "Begins a backup that repairs the instance's repository.",
                access: access, parameters: instance, handler: repairBackups
            ).described(
                "It sends again what the repository has lost. Earlier backups that still lack data are deleted."),
            .json(
                .post, "/v2/instances/{id}/restore", "Starts an instance again from a backup.", access: access,
                parameters: instance, body: RestoreOrder.self, handler: restore
            ).conditional().described("The present content stays as a volume of another name, or on its lost node."),
            .json(
                .post, "/v2/instances/{id}/keep-data", "Gives up a restore, an import or a move with data.",
                access: access, parameters: instance, handler: keepData),
            .json(
                .post, "/v2/instances/{id}/undo-restore", "Takes the last restore or import back.",
                access: access, parameters: instance, handler: undoRestore
            ).described("The present content stays as a volume of another name, and a second call brings it back."),
            .json(
                .post, "/v2/volumes/{volume}/exports", "Begins an export of a volume.", access: access,
                parameters: [Self.volume], body: ExportOrder.self, handler: beginExport),
            .raw(
                .get, "/v2/volumes/{volume}/exports/{transfer}", "Downloads an export once, as a tar archive.",
                access: access, parameters: transfer + [Self.node], produces: [Self.exportType], handler: download),
            .json(
                .put, "/v2/volumes/{volume}/imports/{transfer}", "Adds a piece of a tar archive to an import.",
                access: access, parameters: transfer, body: ImportPiece.self, handler: addPiece
            ).unaudited().limitingBody(to: ImportPiece.longBytes / 2 * 3).described(
                "Choose a random id, and send pieces of up to 8 MiB in order. The volume does not change yet."),
            .json(
                .post, "/v2/volumes/{volume}/imports/{transfer}",
                "Restarts the instance with the import as its volume.",
                access: access, parameters: transfer, handler: finishImport),
        ]
    }

    private func namedInstance(_ call: Call) throws -> InstanceID {
        if let instance = InstanceID(call[Self.instance]) { return instance }
        throw Problem.invalid("id", "must be an instance such as shop.db.0 (ASSEMBLY.COMPONENT.INDEX)")
    }

    private func namedVolume(_ call: Call) throws -> VolumeRecord.ID {
        if let volume = VolumeRecord.ID(call[Self.volume]) { return volume }
        throw Problem.invalid("volume", "must be a volume such as shop.db.0:data (INSTANCE:VOLUME)")
    }

    private func listBackups(_ call: Call) async throws -> Listing<InstanceBackups> {
        let name = call[Parameters.name]
        return Listing(items: try await read(name, as: call.caller) { try await $0.backups(of: name) })
    }

    private func backUp(_ call: Call) async throws -> StartedBackup {
        let instance = try namedInstance(call)
        return try await perform(grantChange(of: instance.assembly, call)) { try await $0.backUp(instance) }
    }

    private func repairBackups(_ call: Call) async throws -> StartedBackup {
        let instance = try namedInstance(call)
        return try await perform(grantChange(of: instance.assembly, call)) { try await $0.repairBackups(of: instance) }
    }

    private func restore(_ call: Call, _ order: RestoreOrder) async throws -> Moving {
        let instance = try namedInstance(call)
        let restored = try await perform(grantChange(of: instance.assembly, call)) {
            try await $0.restore(instance, from: order.from, to: order.to)
        }
        call.audit(detail: restored.warnings.first)
        return restored
    }

    private func keepData(_ call: Call) async throws -> Moving {
        let instance = try namedInstance(call)
        return try await perform(grantChange(of: instance.assembly, call)) { try await $0.cancelSeed(of: instance) }
    }

    private func undoRestore(_ call: Call) async throws -> Moving {
        let instance = try namedInstance(call)
        return try await perform(grantChange(of: instance.assembly, call)) { try await $0.undoRestore(of: instance) }
    }

    private func beginExport(_ call: Call, _ order: ExportOrder) async throws -> VolumeExport {
        let volume = try namedVolume(call)
        let grant = try await grantChange(of: volume.instance.assembly, call, evenIfDestroyed: true)
        call.audit(detail: "\(volume)")
        // A short secret may occur in the random id, so the answer is not redacted.
        return try await explaining { try await grant.store.beginExport(of: volume, on: order.node) }
    }

    private func download(_ call: Call) async throws -> Reply {
        let volume = try namedVolume(call)
        let grant = try await grant(.operator, on: volume.instance.assembly, to: call.caller, evenIfDestroyed: true)
        guard let node = call[Self.node], Names.complaint(aboutNode: node) == nil else {
            throw Problem.invalid("node", "must be the node that the export has named")
        }
        let export = VolumeExport(id: call[Self.transfer], node: node)
        try await explaining { try await grant.store.requireUnread(export, of: volume) }
        return .download(contentType: Self.exportType, fileName: "\(volume).tar") { write in
            try await grant.store.read(export, of: volume, receive: write)
        }
    }

    private func addPiece(_ call: Call, _ piece: ImportPiece) async throws -> NoContent {
        let volume = try namedVolume(call)
        let grant = try await grant(.operator, on: volume.instance.assembly, to: call.caller)
        guard piece.offset >= 0 else { throw Problem.invalid("offset", "must not be negative") }
        var unsent: [UInt8]? = Array(piece.data)
        try await explaining {
            try await grant.store.write(import: call[Self.transfer], of: volume, at: piece.offset) {
                unsent.take() ?? []
            }
        }
        return NoContent()
    }

    private func finishImport(_ call: Call) async throws -> Moving {
        let volume = try namedVolume(call)
        let grant = try await grantChange(of: volume.instance.assembly, call)
        call.audit(detail: "\(volume)")
        return try await perform(grant) { try await $0.finish(import: call[Self.transfer], of: volume) }
    }
}
