import EtcdClient
import LaunchModel
import Operations
import Refusals

extension Deployment {
    /// Reads the records among some keys. It leaves out those that cannot be read, or that contradict their key.
    package static func all(among keys: [KeyValue]) -> [Deployment] { keys.compactMap { stored($0)?.value } }

    /// Reads one record; nil if it cannot be read, or contradicts its key.
    package static func stored(_ key: KeyValue) -> Stored<Deployment>? {
        let record = try? Stored<Deployment>(
            json: key.value, createRevision: key.createRevision, modRevision: key.modRevision)
        guard let record, record.value.id == DeploymentID(key: key.keyText) else { return nil }
        return record
    }
}

extension DeploymentID {
    /// The error for a deployment that is not stored.
    package var notFound: OperationError {
        OperationError(
            .notFound, "\(assembly) has no deployment \(number); megam deployments \(assembly) lists them",
            cause: RefusalCause(.notFound, .deployment, "\(number)"))
    }
}

/// Lists and follows deployments.
extension LaunchStore {
    private static let mostLines = 2_000
    private static let mostPieces: Int64 = 32

    /// Lists deployments, the newest first.
    ///
    /// - Parameters:
    ///   - name: nil for all assemblies.
    ///   - organisation: nil for all.
    public func storedDeployments(of name: String?, in organisation: String?) async throws -> [Deployment] {
        guard [name, organisation].allSatisfy({ $0.flatMap(Names.complaint(about:)) == nil }) else { return [] }
        var prefix = Keys.deployments
        if let organisation {
            prefix = name.map { Keys.deployments(of: $0, in: organisation) } ?? Keys.deployments(in: organisation)
        }
        let keys = try await client.get(.prefix(prefix)).kvs.sorted { $0.createRevision > $1.createRevision }
        return Deployment.all(among: keys).filter { name == nil || $0.assembly == name }
    }

    /// Returns the organisation whose deployments a name means: the assembly's, or else the last that has deployed the name.
    ///
    /// - Returns: nil if no visible organisation has the assembly or a deployment of it.
    package func organisation(deploying name: String, isVisible: (String) -> Bool) async throws -> String? {
        guard Names.complaint(about: name) == nil else { return nil }
        if let assembly = Assembly(name, in: try await inventory(Assembly.ranges(name))) {
            let owner = assembly.organisation ?? Ownership.standard
            if isVisible(owner) { return owner }
        }
        var options = GetOptions()
        options.keysOnly = true
        let keys = try await client.get(.prefix(Keys.deployments), options: options).kvs
        let ids = keys.sorted { $0.createRevision > $1.createRevision }.compactMap { DeploymentID(key: $0.keyText) }
        for id in ids where id.assembly == name && isVisible(id.organisation) { return id.organisation }
        return nil
    }

    /// Returns a deployment, and its log from a line on.
    ///
    /// - Parameter position: that of the last answer. If nothing is new since then, the call waits at most `wait`.
    public func deploymentProgress(_ id: DeploymentID, fromLine line: Int, after position: Int64?, wait: Duration)
        async throws -> DeploymentProgress
    {
        try id.requireSound()
        let (progress, lastChange) = try await readProgress(id, fromLine: max(0, line))
        guard let position, lastChange <= position, progress.lines.isEmpty, !progress.isComplete else {
            return progress
        }
        let records = Keys.deployments(of: id.assembly, in: id.organisation)
        try await client.waitForChange(
            in: [.prefix(records), .prefix(id.logPrefix)], after: progress.position, atMost: wait)
        return try await readProgress(id, fromLine: max(0, line)).progress
    }

    /// Also returns the last revision that has changed a deployment of the assembly.
    private func readProgress(_ id: DeploymentID, fromLine line: Int) async throws -> (
        progress: DeploymentProgress, lastChange: Int64
    ) {
        var onlyKeys = GetOptions()
        onlyKeys.keysOnly = true
        let records = KeyRange.prefix(Keys.deployments(of: id.assembly, in: id.organisation))
        let log = KeyRange.prefix(id.logPrefix)
        let read = try await client.commit(Transaction().then(.get(records), .get(log, options: onlyKeys)))
        let keys = read.get(0)?.kvs ?? []
        let all = Deployment.all(among: keys)
        guard let deployment = all.first(where: { $0.number == id.number }) else { throw id.notFound }

        var progress = DeploymentProgress(
            deployment, offset: line, lines: [], position: read.header.revision, isComplete: deployment.hasEnded)
        if !deployment.hasEnded {
            progress.waitsFor = all.first(where: { $0.number < id.number && !$0.hasEnded })?.number
        }
        // A piece's key ends with the number of its first line.
        let starts = (read.get(1)?.kvs ?? []).compactMap { Int($0.keyText.dropFirst(id.logPrefix.count)) }
        if let start = starts.last(where: { $0 <= line }) ?? starts.first {
            var options = GetOptions()
            options.limit = Self.mostPieces
            let range = KeyRange(key: Array(id.logKey(piece: start).utf8), end: log.end)
            let found = try await client.get(range, options: options)
            let pieces = found.kvs.compactMap { try? DeploymentLogPiece(json: $0.value) }
            let run = DeploymentLogPiece.consecutiveLines(in: pieces, from: line, atMost: Self.mostLines)
            progress.offset = run.offset
            progress.lines = run.lines
            if run.hasMore || (found.hasMore && !run.lines.isEmpty) { progress.isComplete = false }
        }
        return (progress, keys.map(\.modRevision).max() ?? 0)
    }
}

extension DeploymentLogPiece {
    /// Returns the lines from a number on, up to the next gap. If that line was dropped, they begin after the gap.
    static func consecutiveLines(in pieces: [DeploymentLogPiece], from first: Int, atMost limit: Int) -> (
        offset: Int, lines: [Line], hasMore: Bool
    ) {
        var offset = first
        var lines: [Line] = []
        for piece in pieces where (0..<Int(Int32.max)).contains(piece.offset) {
            let next = offset + lines.count
            if piece.offset + piece.lines.count <= next { continue }
            if piece.offset > next {
                guard lines.isEmpty else { return (offset, lines, true) }
                offset = piece.offset
            }
            lines += piece.lines.dropFirst(max(0, next - piece.offset))
            if lines.count > limit { return (offset, Array(lines.prefix(limit)), true) }
        }
        return (offset, lines, false)
    }
}
