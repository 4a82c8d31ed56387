import AgentClient
import BackupBucket
import Foundation
import Isolation
import LaunchModel
import LocalNode

/// One instance's restic repository. A snapshot has one volume as `/data`, and the volume's name as its tag.
struct Repository: Sendable {
    private struct Listed: Decodable {
        let id, time: String
        let tags: [String]?
    }

    /// The instance or the member that a repository belongs to.
    struct Owner: Sendable {
        var instance: InstanceID
        /// nil in an open cluster.
        var organisation: String?
        /// The repository's folder in a bucket, and the host of its snapshots.
        var name: String
        /// They are hidden in a failure, whose record is not sealed.
        var secretInputs: [String] = []
        /// Reads a stored secret by its name.
        var secret: @Sendable (String) async throws -> String
        /// The instance of a trial copy that reads the repository, which then takes no change.
        var reader: InstanceID?
    }

    private let host: String
    private let backup: BackupSpecification
    private var program: Restic

    /// Opens the repository for the duration of `body`. No error of it has a secret.
    ///
    /// - Parameter files: the repository, if this agent reaches it itself. Otherwise `backup` names it.
    /// - Throws: `BackupStatus.Failure`.
    static func open<Value>(
        _ backup: BackupSpecification, of owner: Owner, under limits: ToolLimits, on node: NodeVolumes,
        files: (any RepositoryFiles)? = nil, _ body: (Repository) async throws -> Value
    ) async throws -> Value {
        let cache = RepositoryCache(
            in: node.context.data.path, organisation: owner.organisation, for: limits, logger: node.context.logger)
        defer { Task { await cache.remove() } }
        let names = [
            "RESTIC_PASSWORD": backup.isOffsite ? nil : backup.password, "AWS_ACCESS_KEY_ID": backup.accessKey,
            "AWS_SECRET_ACCESS_KEY": backup.secretKey,
        ]
        var tool = Tool(words: [], limits: limits, timeout: .milliseconds(backup.timeoutMilliseconds))
        let instance = owner.instance
        var hidden = owner.secretInputs
        var step = "secrets"
        do {
            for (variable, name) in names.compactMapValues(\.self).sorted(by: { $0.key > $1.key }) {
                let value = try await owner.secret(name)
                // Without keys, restic would ask the cloud's metadata address for the node's own.
                guard !value.isEmpty else { throw AgentError("the secret \(name) is empty") }
                tool.variables[variable] = value
                hidden.append(value)
            }
            step = "repository"
            tool.variables["AWS_DEFAULT_REGION"] = backup.region
            tool.variables["RESTIC_REPOSITORY"] = "\(backup.to)/\(owner.name)"
            var repository = Repository(host: owner.name, backup: backup, program: Restic(tool: tool, cache: cache))
            let faults = repository.program.faults
            func relay(to files: any RepositoryFiles) async throws -> Value {
                try await RepositoryRelay.serve(files, reportingTo: faults) { address in
                    repository.program.tool.variables["RESTIC_REPOSITORY"] = address
                    hidden.append(address)
                    return try await body(repository)
                }
            }
            if let files { return try await relay(to: files) }
            var call = VolumeCall(.listFiles, instance, name: "keys")
            call.organisation = owner.organisation
            call.reader = owner.reader
            var holder = backup.holder
            if backup.isOffsite {
                call.isOffsite = true
                var question = call
                question.action = .password
                let (voter, password) = try await node.askVoters(question)
                (holder, repository.program.tool.variables["RESTIC_PASSWORD"]) = (voter, password)
                hidden.append(password)
            }
            guard let holder else {
                repository.program.tool.onErrors = { errors in
                    guard let line = BucketRefusal.find(inErrorsOfRestic: errors) else { return }
                    faults.report("the bucket refuses: \(line)", isLasting: true)
                }
                return try await body(repository)
            }
            return try await VolumeLink.open(.share, on: holder, as: node.context.client) { link in
                // restic would wait for minutes for a bucket that is down.
                try await link.send(call)
                return try await relay(to: RemoteRepository(pattern: call, send: { try await link.send($0, $1) }))
            }
        } catch {
            var failure = error as? BackupStatus.Failure ?? .init(step: step, detail: "\(error)")
            failure.detail = node.services.hide(failure.detail, owner.reader ?? instance, hidden)
            throw failure
        }
    }

    @discardableResult
    private func restic(_ step: String, _ words: [String], in directory: String = "/")
        async throws(BackupStatus.Failure) -> [UInt8]
    {
        do { return try await program.run(words, in: directory) } catch {
            let isIncomplete = words.first == "backup" && error.ending == .exited(3)
            throw .init(step: isIncomplete ? "incomplete" : step, detail: error.detail)
        }
    }

    /// Returns the snapshots of each volume, the newest first.
    func snapshots() async throws(BackupStatus.Failure) -> [String: [BackupStatus.Snapshot]] {
        let output = try await restic("repository", ["snapshots", "--json", "--no-lock", "--host", host])
        guard let snapshots = Self.parse(output) else {
            throw .init(step: "repository", detail: "restic's list of snapshots cannot be read")
        }
        return snapshots
    }

    /// Returns the snapshot that a restore takes; nil if the chosen backup lacks the volume.
    func snapshot(for source: VolumeSeed.Source) async throws -> BackupStatus.Snapshot? {
        guard source.newest != nil else { return source.snapshot }
        return try Self.snapshot(for: source, among: await snapshots())
    }

    static func snapshot(for source: VolumeSeed.Source, among snapshots: [String: [BackupStatus.Snapshot]]) throws
        -> BackupStatus.Snapshot?
    {
        guard let newest = source.newest else { return source.snapshot }
        let listed = snapshots.filter { newest.volumes.contains($0.key) }
        guard let chosen = BackupStatus.choose(among: listed, upTo: newest.upTo) else {
            throw AgentError("the repository has no backup" + (newest.upTo.map { " up to \($0)" } ?? ""))
        }
        // Fail if the exact backup that the person has chosen is gone. Otherwise an older one would be restored without
        // their knowledge.
        if let named = newest.upTo, named == source.snapshot?.time, chosen.time < named {
            throw AgentError("the repository no longer has the backup of \(named); choose another by --from")
        }
        return chosen.sources.first { $0.volume == source.volume }?.snapshot
    }

    /// Reads the output of `restic snapshots --json`, and leaves out the snapshots that no agent has made.
    static func parse(_ output: [UInt8]) -> [String: [BackupStatus.Snapshot]]? {
        guard let listed = try? JSONDecoder().decode([Listed].self, from: Data(output)) else { return nil }
        var found: [String: [BackupStatus.Snapshot]] = [:]
        for one in listed where isID(one.id) {
            guard let volume = one.tags?.first, let date = try? Date(one.time, strategy: .iso8601) else { continue }
            let time = Timestamp(milliseconds: Int64(date.timeIntervalSince1970) * 1_000)
            found[volume, default: []].append(.init(id: String(one.id.prefix(16)), time: time))
        }
        return found.mapValues { Array($0.sorted { $0.time > $1.time }.prefix(BackupStatus.mostSnapshots)) }
    }

    static func isID(_ text: String) -> Bool { !text.isEmpty && text.allSatisfy(\.isHexDigit) }

    /// Like ``snapshots()``, and creates the repository if there is none. restic refuses to replace one.
    func snapshotsOrCreate() async throws(BackupStatus.Failure) -> [String: [BackupStatus.Snapshot]] {
        do { return try await snapshots() } catch {
            guard !Task.isCancelled else { throw error }
            guard let failure = await create() else { return [:] }
            // A refused creation says more than that the repository is missing.
            throw failure.isRefusal ? BackupStatus.Failure(step: "repository", detail: failure.detail) : error
        }
    }

    /// A cancellation lets it go on for some seconds. restic writes its key first, and if it is ended there, the next
    /// attempt adds a second key for the same password, and the repository may never open.
    private func create() async -> Restic.Failure? {
        let creation = Task { () async -> Restic.Failure? in
            do throws(Restic.Failure) { _ = try await program.run(["init"]) } catch { return error }
            return nil
        }
        return await withTaskCancellationHandler {
            await creation.value
        } onCancel: {
            Task {
                try? await Task.sleep(for: .seconds(20))
                creation.cancel()
            }
        }
    }

    /// Removes the locks of runs of restic that have died.
    func unlock() async throws(BackupStatus.Failure) { try await restic("repository", ["unlock"]) }

    /// Saves a directory or a file of a folder.
    ///
    /// - Parameters:
    ///   - ignoresCtime: a file is read again only if its inode, its size or its mtime has changed.
    ///   - readsAll: no file counts as unchanged, so the parts that the repository has lost are sent again.
    func save(
        _ name: String, in folder: String, as volume: String, at time: Timestamp, ignoresCtime: Bool = false,
        readsAll: Bool = false
    ) async throws(BackupStatus.Failure) {
        let moment = time.description.prefix(19).replacing("T", with: " ")
        let words = ["backup", "--host", host, "--tag", volume, "--time", String(moment), name]
        try await restic(
            "upload", words + (readsAll ? ["--force"] : ignoresCtime ? ["--ignore-ctime"] : []), in: folder)
    }

    /// Deletes the snapshots of these volumes that `keep` does not cover. A dead machine's lock leaves that to a later backup.
    func prune(_ volumes: [String]) async throws(BackupStatus.Failure) {
        var words = ["forget", "--prune", "--host", host, "--group-by", "host,tags"]
        for volume in volumes { words += ["--tag", volume] }
        for (period, count) in backup.keep where count > 0 { words += ["--keep-\(period)", "\(count)"] }
        do { _ = try await program.run(words) } catch {
            if !error.isLocked { throw .init(step: "retention", detail: error.detail) }
        }
    }

    /// Deletes snapshots by their ids. Only pruning frees their space, and it reads the whole index.
    func forget(_ ids: [String], prunes: Bool) async throws(BackupStatus.Failure) {
        try await restic("retention", ["forget"] + (prunes ? ["--prune"] : []) + ids.filter(Self.isID))
    }

    /// - Parameter readsData: false to check only that no file is missing.
    func verify(readsData: Bool = true) async throws(BackupStatus.Failure) {
        let share = backup.verify == 0 || !readsData ? [] : ["--read-data-subset=\(backup.verify)%"]
        // The cache has copies of files that were just written, and the check must read the repository's own. The pruning
        // then uses what the check has read.
        await program.cache.remove()
        try await restic("verification", ["check", "--no-lock", "--with-cache"] + share)
    }

    /// Returns the names of the files that hold the snapshots' content. Each is named after its own content.
    func fileNames() async throws(BackupStatus.Failure) -> Set<ArraySlice<UInt8>> {
        let packs = try await restic("repository", ["list", "packs", "--no-lock"])
        let indexes = try await restic("repository", ["list", "index", "--no-lock"])
        return Set((packs + indexes).split(separator: UInt8(ascii: "\n")))
    }

    /// Has the index name only the files that exist, so that the next backup sends the rest again.
    func rebuildIndex() async throws(BackupStatus.Failure) { try await restic("verification", ["rebuild-index"]) }

    /// Whether a rebuilt index has all parts of a snapshot. A repository that cannot be read says nothing, and throws.
    func isWhole(_ id: String) async throws(BackupStatus.Failure) -> Bool {
        do { _ = try await program.run(["stats", "--no-lock", "--mode", "raw-data", id]) } catch {
            guard error.lacksData else { throw .init(step: "verification", detail: error.detail) }
            return false
        }
        return true
    }

    /// Reads all of a snapshot, and keeps nothing. restic checks each part against its hash.
    func readThrough(_ id: String) async throws {
        guard Self.isID(id) else { throw AgentError("the id of the snapshot is invalid") }
        let sink = Glibc.open("/dev/null", O_WRONLY | O_CLOEXEC)
        guard sink >= 0 else { throw AgentError(cannot: "open", "/dev/null") }
        defer { close(sink) }
        var reader = self
        reader.program.sink = sink
        try await reader.restic("restore", ["dump", id, "/data", "--no-lock"])
    }

    /// Writes `data` into a folder, and compares it with the snapshot. A lost node may have left a lock, so it takes none.
    func restore(_ id: String, into folder: String) async throws {
        guard Self.isID(id) else { throw AgentError("the id of the snapshot is invalid") }
        // restic makes its target absolute, and its user may not pass the folders above. Without the last slash, restic
        // 0.18 takes the link for a file that is in the way.
        try await restic(
            "restore", ["restore", id, "--no-lock", "--verify", "--target", "/proc/self/cwd/"], in: folder)
    }
}
