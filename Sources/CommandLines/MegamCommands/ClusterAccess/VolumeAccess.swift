import APIRequests
import Foundation
import GatewayClient
import LaunchModel
import Operations

/// The part of a ``Cluster`` that backs up, restores, exports, imports and moves the content of volumes.
public protocol VolumeAccess {
    func backups(of name: String) async throws -> [InstanceBackups]
    func backUp(_ instance: InstanceID) async throws -> StartedBackup
    func repairBackups(of instance: InstanceID) async throws -> StartedBackup
    func restore(_ instance: InstanceID, from limit: Timestamp?, to node: String?) async throws -> Moving
    func moveWithData(_ instance: InstanceID, to node: String?) async throws -> Moving
    func cancelSeed(of instance: InstanceID) async throws -> Moving
    func undoRestore(of instance: InstanceID) async throws -> Moving
    func beginExport(of volume: VolumeRecord.ID, on node: String?) async throws -> VolumeExport
    func read(_ export: VolumeExport, of volume: VolumeRecord.ID, into write: ([UInt8]) throws -> Void) async throws
    /// - Parameter next: returns at most `ImportPiece.longBytes`.
    func write(import id: String, of volume: VolumeRecord.ID, at offset: Int, next: () throws -> [UInt8]) async throws
    func finish(import id: String, of volume: VolumeRecord.ID) async throws -> Moving
}

extension LaunchStore: VolumeAccess {
    public func read(_ export: VolumeExport, of volume: VolumeRecord.ID, into write: ([UInt8]) throws -> Void)
        async throws
    {
        try await read(export, of: volume, receive: { try write($0) })
    }
}

extension RemoteCluster: VolumeAccess {
    func backups(of name: String) async throws -> [InstanceBackups] {
        let page: GatewayClient.Page<InstanceBackups> = try await gateway.get(["assemblies", name, "backups"])
        return page.items
    }

    func backUp(_ instance: InstanceID) async throws -> StartedBackup {
        try await gateway.send(.post, ["instances", "\(instance)", "backup"])
    }

    func repairBackups(of instance: InstanceID) async throws -> StartedBackup {
        try await gateway.send(.post, ["instances", "\(instance)", "repair-backups"])
    }

    func restore(_ instance: InstanceID, from limit: Timestamp?, to node: String?) async throws -> Moving {
        try await gateway.send(
            .post, ["instances", "\(instance)", "restore"], body: RestoreOrder(from: limit, to: node))
    }

    func moveWithData(_ instance: InstanceID, to node: String?) async throws -> Moving {
        var body = InstanceMove(to: node)
        body.withData = true
        return try await gateway.send(.post, ["instances", "\(instance)", "move"], body: body)
    }

    func cancelSeed(of instance: InstanceID) async throws -> Moving {
        try await gateway.send(.post, ["instances", "\(instance)", "keep-data"])
    }

    func undoRestore(of instance: InstanceID) async throws -> Moving {
        try await gateway.send(.post, ["instances", "\(instance)", "undo-restore"])
    }

    func beginExport(of volume: VolumeRecord.ID, on node: String?) async throws -> VolumeExport {
        try await gateway.send(.post, ["volumes", "\(volume)", "exports"], body: ExportOrder(node: node))
    }

    func read(_ export: VolumeExport, of volume: VolumeRecord.ID, into write: ([UInt8]) throws -> Void) async throws {
        let path = ["volumes", "\(volume)", "exports", export.id]
        do {
            try await gateway.download(path, query: ["node": export.node], receive: write)
        } catch let cut as GatewayError where cut.status == nil {
            // The gateway can only cut a download off. A second request gets the reason as its answer.
            try await gateway.download(path, query: ["node": export.node]) { _ in throw cut }
            throw cut
        }
    }

    func write(import id: String, of volume: VolumeRecord.ID, at offset: Int, next: () throws -> [UInt8]) async throws {
        func send(_ bytes: [UInt8], at offset: Int, inPiecesOf size: Int) async throws {
            for start in stride(from: 0, to: bytes.count, by: size) {
                let piece = ImportPiece(
                    offset: offset + start, data: Data(bytes[start..<min(bytes.count, start + size)]))
                try await gateway.perform(.put, ["volumes", "\(volume)", "imports", id], body: piece, mayRepeat: true)
            }
        }
        // Each call costs the gateway several readings of the store, and a connection to the agent.
        var (offset, size) = (offset, ImportPiece.longBytes)
        while case let bytes = try next(), !bytes.isEmpty {
            do { try await send(bytes, at: offset, inPiecesOf: size) } catch let error as GatewayError {
                // A server that refuses a body may also just hang up.
                guard size > ImportPiece.mostBytes, [413, nil].contains(error.status) else { throw error }
                size = ImportPiece.mostBytes
                try await send(bytes, at: offset, inPiecesOf: size)
            }
            offset += bytes.count
        }
    }

    func finish(import id: String, of volume: VolumeRecord.ID) async throws -> Moving {
        try await gateway.send(.post, ["volumes", "\(volume)", "imports", id])
    }
}
