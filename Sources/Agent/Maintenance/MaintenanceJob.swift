import BackupBucket
import Bundles
import CloudModel
import Digests
import EtcdClient
import Foundation
import LaunchModel
import LocalNode
import NIOCore
import Waiting
import WebClient

/// Carries out one ``MaintenanceOrder``. The process may end at any point, and the next one goes on from the files.
///
/// ```
/// order      the id of the order that the other files are about, and the boot in which its work has begun
/// packages/  the files of the order
/// started    the new gulpd runs and reads the store
/// result     the script's verdict, and its reason
/// ```
struct MaintenanceJob: Sendable {
    private static let folder = "/var/lib/gulpd-upgrade"
    private static let unit = "gulpd-upgrade.service"
    private static let mostPackageBytes = 512 << 20

    let context: NodeContext
    let files: NodeFiles
    /// The version from which this process has started.
    let build: String

    /// Returns nil after a success. It throws only if it is cancelled.
    func perform(_ order: MaintenanceOrder) async throws -> MaintenanceFailure? {
        do {
            try makeDirectory(Self.folder, mode: 0o755)
            let boot = try text(at: "/proc/sys/kernel/random/boot_id") ?? ""
            let noted = try text(at: "\(Self.folder)/order")?.split(separator: " ").map(String.init) ?? []
            if noted.first != order.id {
                // The script of an order that the engine has given up must end first.
                try await poll(every: .seconds(1)) { await !isScriptRunning }
                for name in ["result", "started"] { try removeIfPresent("\(Self.folder)/\(name)") }
                try replaceFile("\(Self.folder)/order", Array("\(order.id) \(boot)".utf8), isDurable: true)
                context.logger.info("maintenance begins", metadata: ["job": "\(order.job.rawValue)"])
            }
            if order.job == .reboot {
                if noted.first != order.id || noted.last == boot { try await reboot() }
                return nil
            }
            guard let packages = order.packages, packages.isSound else { return .init(.unfit, "the order is damaged") }
            if let failure = try await runScript(order, packages) { return failure }
            if order.job == .prepare { try await backUp(isRepeated: build == packages.version) }
            return nil
        } catch {
            try Task.checkCancellation()
            return error as? MaintenanceFailure
                ?? MaintenanceFailure(order.job == .reboot ? .broken : .unfit, "\(error)")
        }
    }

    private func text(at path: String) throws -> String? {
        try readSmallFile(path).map {
            String(decoding: $0, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
        }
    }

    private func reboot() async throws {
        try await Tool(words: ["systemctl", "--no-block", "reboot"]).run()
        try await Task.sleep(for: .seconds(600))
        throw AgentError("the machine has not begun to shut down")
    }

    private var isScriptRunning: Bool {
        get async { (try? await Tool(words: ["systemctl", "--quiet", "is-active", Self.unit]).run()) != nil }
    }

    private func runScript(_ order: MaintenanceOrder, _ packages: PackageSet) async throws -> MaintenanceFailure? {
        // If this gulpd is already the new version, create the file `started`, for which the upgrade script waits. It shows
        // that the new gulpd runs and has read its order from the store.
        if build == packages.version { try replaceFile("\(Self.folder)/started", []) }
        if await !isScriptRunning, try text(at: "\(Self.folder)/result") == nil {
            try Task.checkCancellation()
            if order.job != .undo { try await fetch(packages, for: order.job) }
            let words = [order.job.rawValue, packages.version, "\(order.mayRaiseFormats)"]
            try await Tool(
                words: ["systemd-run", "--quiet", "--collect", "--unit", Self.unit, "/usr/libexec/gulpd-upgrade"]
                    + words
            ).run()
        }
        // systemctl fails for a moment while systemd reloads, so one look does not prove the script's end.
        var absences = 0
        var answer: String?
        try await poll(every: .seconds(1)) {
            answer = try text(at: "\(Self.folder)/result")
            if answer == nil { absences = await isScriptRunning ? 0 : absences + 1 }
            return answer != nil || absences == 5
        }
        guard let result = answer else {
            return MaintenanceFailure(.broken, "the installation has ended without a result")
        }
        let verdict = String(result.prefix { $0 != " " })
        if verdict == "ok" { return nil }
        let reason = result.dropFirst(verdict.count + 1).printable(limit: 600)
        return MaintenanceFailure(.init(rawValue: verdict) ?? .broken, reason)
    }

    /// Fills `packages/` with the checked files that the job needs.
    private func fetch(_ packages: PackageSet, for job: MaintenanceOrder.Job) async throws {
        let folder = "\(Self.folder)/packages"
        try makeDirectory(folder, mode: 0o755)
        let answer = try await Tool(words: ["dpkg", "--print-architecture"]).run()
        let architecture = String(decoding: answer, as: UTF8.self).trimmingCharacters(in: .newlines)
        let installed = await InstalledSystem.versions()
        let services: [String] = PackageSet.services.filter { installed[$0] != nil }
        // The order's check has not seen a node that has joined since then.
        let needed: [String] = [PackageSet.agent] + services
        if let complaint = packages.complaint(about: "it", architecture: architecture, needing: needed) {
            throw MaintenanceFailure(.unfit, complaint)
        }
        let wanted = packages.wantedFiles(for: job, architecture: architecture, services: services)
        for name in try FileManager.default.contentsOfDirectory(atPath: folder)
        where !packages.files.contains(where: { $0.name == name }) {
            try removeIfPresent("\(folder)/\(name)")
        }
        for file in wanted {
            let path = "\(folder)/\(file.name)"
            if await Self.digest(of: path) == file.sha256 { continue }
            try removeIfPresent(path)
            if let bundle = file.bundle {
                try await unpack(file.name, of: bundle, as: path)
            } else {
                try await download((packages.url ?? "") + file.name.replacing("+", with: "%2B"), as: path)
            }
            guard await Self.digest(of: path) == file.sha256 else {
                try removeIfPresent(path)
                throw AgentError("\(file.name) has the wrong digest; put the right file there, or correct SHA256SUMS")
            }
        }
    }

    private static func digest(of path: String) async -> String? {
        try? await blocking { try PackedBundle(file: OpenFile(path)).bundle.digest }
    }

    private func unpack(_ name: String, of bundle: FileBundle, as path: String) async throws {
        let (packed, place) = (try await files.obtain(bundle), "\(Self.folder)/unpacking")
        try await blocking {
            try removeIfPresent(place)
            defer { try? removeIfPresent(place) }
            for folder in [place, "\(place)/files"] { try makeDirectory(folder, mode: 0o700) }
            try BundleInstallation(directory: "\(place)/files", notes: "\(place)/notes").install(packed)
            var status = stat()
            let file = "\(place)/files/\(name)"
            guard lstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG, rename(file, path) == 0 else {
                throw AgentError("the uploaded files lack \(name)")
            }
        }
    }

    /// The digest protects the file, so any redirect may be followed.
    private func download(_ address: String, as path: String) async throws {
        let web = WebClient(
            proxies: ProxyRules(environment: ProcessInfo.processInfo.environment), connectTimeout: .seconds(10))
        var next = address
        for _ in 0...5 {
            guard let url = WebURL(next) else { break }
            try replaceFile(path, [], mode: 0o644)
            let file = try OpenFile(path, flags: O_WRONLY | O_APPEND)
            var (status, size, location) = (0, 0, String?.none)
            do {
                try await web.stream(
                    .GET, url, headers: [:], body: [], patience: .seconds(60), onConnection: {},
                    receive: { piece in
                        switch piece {
                        case .head(let code, let headers): (status, location) = (code, headers.first(name: "location"))
                        case .body(let bytes):
                            size += bytes.readableBytes
                            guard size <= Self.mostPackageBytes else { throw AgentError("it is over 512 MiB") }
                            try await blocking { try file.append(Array(buffer: bytes)) }
                        }
                    })
            } catch { throw AgentError("cannot fetch \(address): \(error)") }
            if status == 200 { return }
            guard status / 100 == 3, let target = location.flatMap({ URL(string: $0, relativeTo: URL(string: next)) })
            else {
                throw AgentError("cannot fetch \(address): HTTP \(status)")
            }
            next = target.absoluteString
        }
        throw AgentError("cannot fetch \(address): its redirects lead nowhere")
    }

    /// Saves the store on this machine, and the whole cluster off site if it has a bucket.
    ///
    /// - Parameter isRepeated: this machine has the new build already, so the store from before must stay.
    private func backUp(isRepeated: Bool) async throws(MaintenanceFailure) {
        let client = context.client
        do {
            let file = "/var/backups/gulpd-before-upgrade.db"
            if !isRepeated || access(file, F_OK) != 0 { try await client.saveSnapshot(as: file) }
            guard let asked = try await client.changeOffsiteStatus({ $0.asked += 1 })?.asked else { return }
            while case let read = try await client.get(.key(OffsiteStatus.key)), let stored = read.first {
                let status = try OffsiteStatus(json: stored.value)
                if status.answered >= asked {
                    guard let failure = status.failure else { return }
                    throw OffsiteError(failure)
                }
                try await client.waitForChange(in: [.key(OffsiteStatus.key)], after: read.header.revision)
            }
        } catch { throw MaintenanceFailure(.noBackup, "\(error)") }
    }
}
