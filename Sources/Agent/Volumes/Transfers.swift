import AgentClient
import AgentCore
import GRPC
import Isolation
import LocalNode

/// The exports and imports that are under way. Pieces may be repeated, in case an answer was lost.
actor Transfers {
    private enum Work {
        case export(ToolStream, lastPiece: [UInt8])
        case `import`(Unpacking, folder: String)
    }

    private struct Name: Hashable {
        let key: VolumeKey
        let id: String
    }

    private struct Transfer {
        var work: Work
        var offset = 0
        /// nil while a call works on it.
        var expiry: Task<Void, Never>?
    }

    private static let idleLimit = Duration.seconds(300)
    private static let mostOfAssembly = 8

    private var open: [Name: Transfer] = [:]
    /// Each assembly's last failed export. A download can only be cut off, so its client asks again for the reason.
    private var failures: [String: (name: Name, error: any Error)] = [:]

    /// - Parameter isInUse: files may change while they are read.
    func beginExport(_ id: String, of key: VolumeKey, at path: String, under limits: ToolLimits, isInUse: Bool) throws {
        let name = try admit(id, key)
        let words = ["tar", "-cf", "-", "--format=posix", "--numeric-owner", "--xattrs", "--sparse", "."]
        let tool = Tool(words: words, directory: path, limits: limits)
        let stream = try ToolStream(tool, streams: [1], tolerating: isInUse ? .exited(1) : nil)
        pause(name, Transfer(work: .export(stream, lastPiece: [])))
    }

    func read(_ id: String, of key: VolumeKey, at offset: Int) async throws -> [UInt8] {
        try await advance(Name(key: key, id: id)) { transfer in
            guard case .export(let stream, let last) = transfer.work else { throw Self.unknown }
            if !last.isEmpty, offset == transfer.offset - last.count { return last }
            guard offset == transfer.offset else { throw AgentError("an export is read once; begin another") }
            let piece = try await stream.read(atMost: VolumeCall.pieceBytes)
            transfer.work = .export(stream, lastPiece: piece)
            transfer.offset += piece.count
            return piece
        }
    }

    func write(
        _ bytes: [UInt8], to id: String, of key: VolumeKey, at offset: Int, in store: VolumeStore,
        under findLimits: @Sendable () async throws -> ToolLimits
    ) async throws {
        if offset == 0, open[Name(key: key, id: id)] == nil {
            let limits = try await findLimits()
            let name = try admit(id, key)
            let folder = try store.makeStage(key, "\(VolumeStore.partial)\(id)")
            let unpacking = try Unpacking(into: folder, under: limits)
            pause(name, Transfer(work: .import(unpacking, folder: folder)))
        }
        try await advance(Name(key: key, id: id)) { transfer in
            guard case .import(var unpacking, let folder) = transfer.work else { throw Self.unknown }
            if offset < transfer.offset, offset + bytes.count <= transfer.offset { return }
            guard offset == transfer.offset else {
                throw AgentError("the next piece has the offset \(transfer.offset)")
            }
            try await unpacking.write(bytes)
            transfer.work = .import(unpacking, folder: folder)
            transfer.offset += bytes.count
        }
    }

    /// Completes an import, and leaves it where the next preparation finds it.
    func finish(_ id: String, of key: VolumeKey, in store: VolumeStore) async throws {
        let name = Name(key: key, id: id)
        try await advance(name) { transfer in
            guard case .import(let unpacking, let folder) = transfer.work else { throw Self.unknown }
            try await unpacking.finish()
            try await Tool(words: ["sync", "-f", folder]).run()
            try await blocking { try store.keepImport(folder, of: key, as: id) }
        }
        await end(name)
    }

    /// Ends a transfer, and deletes what it has unpacked.
    func end(_ id: String, of key: VolumeKey) async { await end(Name(key: key, id: id)) }

    func close() async { for name in open.keys { await end(name) } }

    private static var unknown: RPCError {
        RPCError(.notFound, "this transfer has ended, or has paused for over 5 minutes; begin again")
    }

    private func admit(_ id: String, _ key: VolumeKey) throws -> Name {
        let (name, assembly) = (Name(key: key, id: id), key.id.instance.assembly)
        guard VolumeCall.isID(id), open[name] == nil else { throw RPCError(.invalidArgument, "choose another id") }
        guard open.keys.count(where: { $0.key.id.instance.assembly == assembly }) < Self.mostOfAssembly else {
            throw AgentError("\(assembly) has \(Self.mostOfAssembly) transfers here; try again in 5 minutes")
        }
        return name
    }

    /// Does one step of a transfer. A failure ends the transfer.
    private func advance<Value>(_ name: Name, _ step: (inout Transfer) async throws -> Value) async throws -> Value {
        let assembly = name.key.id.instance.assembly
        guard var transfer = open[name] else {
            if let failure = failures[assembly], failure.name == name { throw failure.error }
            throw Self.unknown
        }
        guard let expiry = transfer.expiry else { throw AgentError("send one piece at a time") }
        expiry.cancel()
        open[name]?.expiry = nil
        do {
            let value = try await step(&transfer)
            if open[name] != nil { pause(name, transfer) }
            return value
        } catch {
            if case .export = transfer.work { failures[assembly] = (name, error) }
            await end(name)
            throw error
        }
    }

    private func pause(_ name: Name, _ transfer: Transfer) {
        open[name] = transfer
        open[name]?.expiry = Task {
            guard (try? await Task.sleep(for: Self.idleLimit)) != nil, !Task.isCancelled else { return }
            await end(name)
        }
    }

    private func end(_ name: Name) async {
        guard let transfer = open.removeValue(forKey: name) else { return }
        transfer.expiry?.cancel()
        switch transfer.work {
        case .export(let stream, _): await stream.cancel()
        case .import(let unpacking, let folder):
            await unpacking.cancel()
            try? await blocking { try removeIfPresent(folder) }
        }
    }
}
