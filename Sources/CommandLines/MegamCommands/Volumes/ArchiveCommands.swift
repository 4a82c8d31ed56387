import APIRequests
import ArgumentParser
import Foundation
import LaunchModel
import Operations

struct VolumesExportCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "export", abstract: "Save a volume as a tar archive, with owners and modes.",
        discussion: CommandStatus.help)

    @Argument(help: "INSTANCE:VOLUME", transform: volumeID)
    var volume: VolumeRecord.ID

    @Argument(help: "The file to create, or - for standard output.")
    var file: String

    @Option(help: "The node, where several have the volume (default: the one with the newest data).")
    var node: String?

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        guard file != "-" || !session.console.isTerminal else {
            throw CommandFailure(.usage, "an archive is not for a terminal; name a file, or pipe it")
        }
        guard file == "-" || access(file, F_OK) != 0 else {
            throw CommandFailure(.usage, "\(file) exists; remove it, or name another file")
        }
        let export = try await session.cluster.beginExport(of: volume, on: node)
        session.warn(export.warnings)
        guard file != "-" else {
            return try await session.cluster.read(export, of: volume, into: { try session.console.write($0) })
        }
        // The file gets its name only when it is complete.
        let part = "\(file).\(export.id.prefix(8)).part"
        let output = try opened(part, O_WRONLY | O_CREAT | O_EXCL)
        defer { unlink(part) }
        var meter = TransferMeter("saved")
        try await session.cluster.read(
            export, of: volume,
            into: { piece in
                try output.write(contentsOf: piece)
                meter.add(piece.count, in: session)
            })
        guard fsync(output.fileDescriptor) == 0, rename(part, file) == 0 else { throw failure(of: file) }
        try session.print(export) { "saved \(volume) of \(export.node) as \(file) (\(Words.bytes(meter.bytes)))\n" }
    }
}

struct VolumesImportCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Restart an instance with the content of a tar archive as its volume.",
        discussion: """
            The archive may be compressed by gzip. The instance runs on until all of it is unpacked. Nothing is deleted: \
            the present content stays as the volume NAME-replaced-N.

            \(CommandStatus.help)
            """)

    @Argument(help: "INSTANCE:VOLUME", transform: volumeID)
    var volume: VolumeRecord.ID

    @Argument(help: "The archive, or - for standard input.")
    var file: String

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let input = file == "-" ? FileHandle.standardInput : try opened(file, O_RDONLY)
        let id = UUID().uuidString.lowercased()
        var meter = TransferMeter("sent")
        try await session.cluster.write(import: id, of: volume, at: 0) {
            let piece = Array(try input.read(upToCount: ImportPiece.longBytes) ?? Data())
            if piece.isEmpty, meter.bytes == 0 { throw CommandFailure(.usage, "\(Words.file(file)) is empty") }
            meter.add(piece.count, in: session)
            return piece
        }
        let order = try await session.cluster.finish(import: id, of: volume)
        try await session.finish(order, "importing \(volume) on \(order.to)", title: "the import of \(volume)", waiting)
    }
}

struct VolumesCancelCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "cancel", abstract: "Give up a restore, an import or a move that has not filled the volumes.",
        discussion: "The instance starts again with the data that it had.\n\n\(CommandStatus.help)")

    @Argument(help: "ASSEMBLY.COMPONENT.INDEX", transform: instanceID)
    var instance: InstanceID

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let order = try await session.cluster.cancelSeed(of: instance)
        try await session.finish(order, "starting \(instance) with its data on \(order.to)", waiting)
    }
}

/// Says every few seconds how far a long transfer has come.
private struct TransferMeter {
    private static let interval: Duration = .seconds(5)

    private let verb: String
    private var toldAt = ContinuousClock.now
    private(set) var bytes: Int64 = 0

    init(_ verb: String) { self.verb = verb }

    mutating func add(_ count: Int, in session: Session) {
        bytes += Int64(count)
        guard .now - toldAt >= Self.interval else { return }
        toldAt = .now
        session.progress("\(verb) \(Words.bytes(bytes)) so far")
    }
}

@Sendable private func volumeID(_ text: String) throws -> VolumeRecord.ID {
    if let volume = VolumeRecord.ID(text) { return volume }
    throw ValidationError("write a volume such as shop.db.0:data; megam volumes lists them")
}

private func opened(_ path: String, _ flags: Int32) throws -> FileHandle {
    let descriptor = open(path, flags | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw failure(of: path) }
    return FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
}

private func failure(of path: String) -> CommandFailure {
    CommandFailure(.failed, "\(path): \(String(cString: strerror(errno)))")
}
