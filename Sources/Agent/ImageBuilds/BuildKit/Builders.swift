import Containers
import Digests
import Foundation
import LaunchModel
import LocalNode
import Retry
import Synchronization
import Waiting

/// Starts an organisation's builder when it is needed, and keeps its cache in a volume of the engine.
///
/// A builder ends by itself when it has been idle, so none stays behind an agent that is gone. The file `builders/NAME`
/// stands for a volume. It names the image that has written the cache, and its time is that of the last build.
final class Builders: Sendable {
    /// Counts as one of a builder's sessions while it lives.
    final class Use: Sendable {
        /// Takes a connection whose session has ended.
        let keep: @Sendable (BuilderConnection) -> Void
        private let end: @Sendable () -> Void

        fileprivate init(keep: @escaping @Sendable (BuilderConnection) -> Void, end: @escaping @Sendable () -> Void) {
            self.keep = keep
            self.end = end
        }

        deinit { end() }
    }

    enum Network {
        /// The node's own, if the builder has a user namespace. Otherwise the bridge, with all addresses open.
        case node
        /// The engine's bridge, where the packet filter applies. The isolation rules identify the organisation by the MAC
        /// prefix.
        case bridge(MACPrefix?)
    }

    private static let idleSeconds = 600
    /// An organisation keeps this many builders of previews on a node. Each has a cache on its disk.
    private static let mostOfPreviews = 3
    private static let nameLabel = "io.megam.builder"
    private static let settingsLabel = "io.megam.builder-settings"

    private let context: NodeContext
    private let engine: ContainerEngine
    private let turns = KeyedLock<String>()
    private let sessions = Mutex<[String: Int]>([:])
    private let endedSessions = StateChanges()
    /// Each builder's last connection, with the labels of the container that it leads to.
    private let idle = Mutex<[String: (labels: [String: String], connection: BuilderConnection)]>([:])

    private var notes: String { "\(context.data.path)/builders" }

    init(_ context: NodeContext, engine: ContainerEngine) {
        self.context = context
        self.engine = engine
    }

    /// Opens a session in the order's builder: its organisation's, or that of its assembly's previews.
    func session(for order: BuildOrder, image: String, network: Network, log: BuildLog) async throws -> BuilderSession {
        let name: String = self.name(for: order)
        if order.isPreview == true { try await dropOldestCaches(beginningWith: nameOfShare(order), beside: name) }
        return try await session(in: name, image: image, network: network, log: log)
    }

    /// Runs a script of nft in the network of the order's builder, which must have a session.
    func loadIsolation(_ script: String, for order: BuildOrder, log: BuildLog) async throws {
        for container in try await engine.containers(labelled: [Self.nameLabel: name(for: order)]) {
            if let warning = await engine.loadIsolation(script, into: container.id) { log.add(warning + "\n") }
        }
    }

    private func nameOfShare(_ order: BuildOrder) -> String { "megam-builder-\(shortHash(of: order.shareholder))" }

    private func name(for order: BuildOrder) -> String {
        nameOfShare(order) + (order.isPreview == true ? "-\(shortHash(of: order.cacheHolder))" : "")
    }

    private func shortHash(of holder: String) -> String {
        Digest.sha256(Array("\(context.data.identity):\(context.data.path):\(holder)".utf8)).prefix(8).hexadecimal
    }

    /// A builder with other settings is replaced, once its sessions have ended.
    private func session(in name: String, image: String, network: Network, log: BuildLog) async throws -> BuilderSession
    {
        let limits = context.configuration.builder
        let wish = [
            image, "\(network) \(limits.memoryBytes ?? 0) \(limits.cacheBytes ?? 0)", BuildKit.daemonScript,
            BuildKit.runtimeScript,
        ]
        let labels = [Self.nameLabel: name, Self.settingsLabel: Digest.sha256(Array(wish.joined().utf8)).hexadecimal]
        return try await turns.withLock([name]) {
            // A builder may be ending just now, so a failure here only leads to a new one.
            if let kept = idle.withLock({ $0.removeValue(forKey: name) }), kept.labels == labels,
                let session = try? await beginSession(in: name, labels: labels, on: kept.connection, log: log)
            {
                return session
            }
            if try await !engine.containers(labelled: labels).isEmpty,
                let session = try? await beginSession(in: name, labels: labels, log: log)
            {
                return session
            }
            if !isUnused(name) { log.add("waiting for the builds in the former builder\n") }
            try await endedSessions.wait { isUnused(name) }
            log.add("starting BuildKit\n")
            var settings = try await settings(of: name, image: image)
            settings.labels = labels
            switch network {
            case .node where settings.ids != nil: settings.sharesNetwork = true
            case .node: settings.macAddress = MACPrefix.metadata.randomAddress()
            case .bridge(let prefix): settings.macAddress = prefix?.randomAddress()
            }
            do {
                try await start(settings, named: name)
                return try await beginSession(in: name, labels: labels, log: log)
            } catch {
                try? await engine.remove(name)
                let cause = error is PipedCommand.Ended ? log.lines.last ?? "" : "\(error)"
                throw AgentError("the builder does not start: \(cause)")
            }
        }
    }

    /// Deletes the caches of organisations that have stopped building on this node.
    func dropCaches(unusedFor limit: Duration) async throws {
        for name in allNames { try await dropCache(of: name, unusedFor: limit) }
    }

    /// Deletes the oldest caches of an organisation's previews, so that one more builder fits within the limit.
    private func dropOldestCaches(beginningWith prefix: String, beside own: String) async throws {
        let others: [(name: String, idle: Duration)] = allNames.filter { $0.hasPrefix(prefix) && $0 != own }.map {
            ($0, idleTime(of: $0) ?? .zero)
        }
        for other in others.sorted(by: { $0.idle < $1.idle }).dropFirst(Self.mostOfPreviews - 1) {
            try await dropCache(of: other.name, unusedFor: .zero)
        }
    }

    private func dropCache(of name: String, unusedFor limit: Duration) async throws {
        try await turns.withLock([name]) {
            guard isUnused(name), let unused = idleTime(of: name), unused > limit else { return }
            idle.withLock { $0[name] = nil }
            try await engine.remove(name)
            try await engine.removeVolume(name)
            unlink("\(notes)/\(name)")
        }
    }

    private var allNames: [String] { (try? FileManager.default.contentsOfDirectory(atPath: notes)) ?? [] }

    /// Returns the time since the builder's last build began; nil if it has no cache.
    private func idleTime(of name: String) -> Duration? {
        var status = stat()
        return stat("\(notes)/\(name)", &status) == 0 ? .seconds(time(nil) - status.st_mtim.tv_sec) : nil
    }

    private func isUnused(_ name: String) -> Bool { sessions.withLock { $0[name] == nil } }

    private func beginSession(
        in name: String, labels: [String: String], on kept: BuilderConnection? = nil, log: BuildLog
    ) async throws -> BuilderSession {
        utimes("\(notes)/\(name)", nil)
        sessions.withLock { $0[name, default: 0] += 1 }
        let use = Use { [self] connection in
            idle.withLock { $0[name] = (labels, connection) }
        } end: { [self] in
            sessions.withLock { $0[name] = $0[name].flatMap { $0 > 1 ? $0 - 1 : nil } }
            endedSessions.signal()
        }
        if let kept { return try await BuilderSession(on: kept, use: use, log: log) }
        return try await BuilderSession(on: BuilderConnection(to: name, of: engine), use: use, log: log)
    }

    private func start(_ settings: NestingSettings, named name: String) async throws {
        // The engine may be removing an ended builder itself, and then refuses both calls for a moment.
        try await BackOff(first: .milliseconds(200), longest: .seconds(2)).retry {
            try await engine.remove(name)
            // A new image starts afresh, which is also the cure for a damaged cache.
            let writer = Array("\(settings.image) \(settings.ids != nil)".utf8)
            if try readSmallFile("\(notes)/\(name)") != writer {
                try await engine.removeVolume(name)
                try makeDirectory(notes, mode: 0o700)
                try replaceFile("\(notes)/\(name)", writer, isDurable: true)
            }
            _ = try await engine.create(settings, named: name)
        } while: { _, failures in
            failures < 4
        }
        try await engine.start(name)
    }

    private func settings(of name: String, image: String) async throws -> NestingSettings {
        let limits = context.configuration.builder
        var cacheBytes = limits.cacheBytes
        if cacheBytes == nil { cacheBytes = Self.usualCacheBytes(in: try await engine.storageDirectory()) }
        let arguments = ["\(cacheBytes ?? 0)", "\(Self.idleSeconds)", BuildKit.runtimeScript]
        var settings = NestingSettings(
            image: image, command: ["/bin/bash", "-c", BuildKit.daemonScript, "builder"] + arguments, volume: name)
        settings.memoryBytes = limits.memoryBytes ?? Self.spareMemoryBytes
        if limits.memoryBytes == nil { settings.swapBytes = Self.bytes(ofMemory: "SwapFree:") }
        if try await hasUserNamespace() { settings.ids = Self.ids }
        return settings
    }

    /// Whether this node's builders get a user namespace, so that their root is not the machine's.
    func hasUserNamespace() async throws -> Bool {
        guard Self.hasAllIDs, try await engine.isPodman() else { return false }
        return try await !engine.isRootless()
    }

    /// The upper half of all ids, which no user of a node has. Archives and images give files owners above a billion.
    /// With two ranges, podman 4.3 cannot mount the image.
    private static let ids = NestingSettings.IDRange(inside: 0, outside: 1 << 31, count: 1 << 31 - 1)

    /// false on a machine that is itself a container with a user namespace.
    private static var hasAllIDs: Bool { numbers(in: "/proc/self/uid_map", after: "0") == [0, Int64(UInt32.max)] }

    /// The limit keeps a build from pushing the components out of memory, even before the kernel kills anything.
    private static var spareMemoryBytes: Int64 { max(bytes(ofMemory: "MemAvailable:") - 128 << 20, 256 << 20) }

    private static func bytes(ofMemory row: String) -> Int64 {
        (numbers(in: "/proc/meminfo", after: row).first ?? 0) * 1_024
    }

    private static func usualCacheBytes(in directory: String?) -> Int64 {
        let most: Int64 = 20 << 30
        var disk = statvfs()
        guard let directory, statvfs(directory, &disk) == 0, disk.f_blocks > 0 else { return most }
        return Int64(min(Double(disk.f_blocks) * Double(disk.f_frsize) / 5, Double(most)))
    }

    /// Returns the numbers in the line of a file that begins with a word.
    private static func numbers(in path: String, after word: String) -> [Int64] {
        let lines = String(decoding: (try? readSmallFile(path)) ?? [], as: UTF8.self).split(separator: "\n")
        let words = lines.map { $0.split(separator: " ") }.first { $0.first.map(String.init) == word } ?? []
        return words.dropFirst().compactMap { Int64($0) }
    }
}
