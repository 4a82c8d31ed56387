import ComponentFiles
import Dispatch
import Glibc
import Waiting

/// Keeps the engine from following a link that a component has put among its `files`, or into a volume.
///
/// A mount of a part of these has a path that the component can change until the engine has mounted it. An attendant
/// pins each such part before it creates a container, and removes the pins when that has started.
struct MountPins {
    /// The real paths of the folders whose parts may be mounted.
    private let tops: [String]
    private var pins: [PinnedMount] = []

    init(for plan: ContainerPlan) {
        let whole = plan.settings.hostConfig.mounts.filter { $0.target == ContainerPlan.filesInside }
        tops = whole.compactMap { try? ComponentFile.realPath($0.source) } + (plan.partlyMounted ?? [])
    }

    /// Finds the source of one of the plan's mounts.
    func source(of mount: ContainerSettings.Mount) throws -> ComponentFile {
        let (top, entry) = parts(of: mount)
        return try ComponentFile(top, entry)
    }

    /// Returns the settings with the pins as sources.
    ///
    /// - Parameter folder: nil on a node that isolates no files. The sources are then only checked.
    mutating func pin(_ settings: ContainerSettings, in folder: String?, for engine: ContainerEngine) async throws
        -> ContainerSettings
    {
        var pinned = settings
        for (index, mount) in settings.hostConfig.mounts.enumerated() {
            let (top, entry) = parts(of: mount)
            guard !entry.isEmpty else { continue }
            do {
                _ = try source(of: mount)
                guard let folder else { continue }
                PinnedMount.removeAbandoned(in: folder)
                let viewer = try await Self.processWithOwnMounts(of: engine)
                let pin = try await PinnedMount(top, entry, in: folder, for: viewer?.pid)
                withExtendedLifetime(viewer) {}
                pins.append(pin)
                pinned.hostConfig.mounts[index].source = pin.path
            } catch let failure as FileFailure {
                throw Refusal(description: "mounts.\(mount.target): \(failure)")
            }
        }
        return pinned
    }

    /// A mount that cannot be made safely.
    struct Refusal: Error, CustomStringConvertible {
        let description: String
    }

    mutating func remove() {
        for pin in exchange(&pins, with: []) { pin.remove() }
    }

    private func parts(of mount: ContainerSettings.Mount) -> (top: String, entry: String) {
        guard let top = tops.first(where: { mount.source.utf8.starts(with: ($0 + "/").utf8) }) else {
            return (mount.source, "")
        }
        return (top, String(decoding: mount.source.utf8.dropFirst(top.utf8.count + 1), as: UTF8.self))
    }

    private static func processWithOwnMounts(of engine: ContainerEngine) async throws -> EngineProcess? {
        guard engine.address.hasPrefix("unix://") else { return nil }
        let path = String(engine.address.dropFirst("unix://".count))
        let process = try await DispatchQueue.global().result { try EngineProcess(at: path) }
        return process.pid > 0 && !process.sharesNamespace("mnt") ? process : nil
    }
}
