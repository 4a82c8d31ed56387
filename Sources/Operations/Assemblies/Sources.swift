import EtcdClient
import LaunchModel

/// The file that a new revision was read from.
public struct RevisionSource: Sendable {
    /// The file's inputs with `generate: true`.
    package struct Generated: Sendable {
        /// All of them, also those that were given a value.
        package var names: Set<String> = []
        /// The inputs of `--reset-input`.
        package var reset: Set<String> = []
        /// Reads the file again, with these values in place of the placeholders.
        package var read: (@Sendable (_ values: [String: String]) async throws -> AssemblySpecification)?

        package init() {}
    }

    /// The record of the settings that wait for a launch, as the reading has seen it.
    package struct Waiting: Sendable {
        let key: String
        /// 0 if there was none.
        package let modRevision: Int64
        /// The record of the previews' settings, which the launch writes; nil for none.
        package var previewSettings: [UInt8]?

        package init(key: String, modRevision: Int64) {
            self.key = key
            self.modRevision = modRevision
        }
    }

    /// The commit that the file comes from.
    package var commit: GitCommit?

    /// The largest file that is kept, with its imports.
    public static let maximumBytes = 1 << 20
    /// An assembly keeps this many files, and those of the current revision and of the last one that ran.
    static let mostKept = 20

    /// The value to store. This module does not look into it.
    public var json: [UInt8]?
    /// The texts that the author has written: the file and its imports, without any input.
    package var written: [UInt8] = []
    /// Whether a stored value is the same file, although its bytes differ.
    public var matches: @Sendable (_ stored: [UInt8]) -> Bool = { _ in false }
    /// The revision whose file or changes were used. The update is refused unless it is still the current one.
    public var basis: Int?
    /// Counts or policies that commands had set were kept in place of the file's.
    public var keepsChanges: Bool
    /// Only inputs change, so images keep their builds. A new password must not ship a tag that has moved.
    public var keepsBuilds = false
    package var generated = Generated()
    /// nil if the reading has not looked for any.
    package var waitingSettings: Waiting?

    public init(json: [UInt8]? = nil, basis: Int? = nil, keepsChanges: Bool = false) {
        self.json = json
        self.basis = basis
        self.keepsChanges = keepsChanges
    }
}

extension RevisionSource {
    /// Adds to a launch's transaction that it deletes the waiting settings, and fails if they have changed.
    func takingWaitingSettings(_ launch: Transaction, of name: String) -> Transaction {
        guard let waiting = waitingSettings else { return launch }
        let guarded = launch.and([.modRevision(.key(waiting.key), .equal, waiting.modRevision)])
        guard waiting.modRevision != 0 else { return guarded }
        return guarded.then(.delete(.key(waiting.key)))
            .then(waiting.previewSettings.map { [.put(Keys.previewSettings(name), $0)] } ?? [])
    }
}

/// Stores and finds the files of revisions (docs/contributing/decisions/updates.md).
extension LaunchStore {
    /// Throws if the settings that wait for a launch have changed since its file was read.
    func requireSameWaitingSettings(as source: RevisionSource, of name: String) async throws {
        guard let waiting = source.waitingSettings else { return }
        let stored = try await client.get(.key(waiting.key)).first
        if (stored?.modRevision ?? 0) == waiting.modRevision { return }
        throw OperationError(
            .refused, "the variables of \(name) were changed meanwhile; launch it again",
            cause: .init(.changed, .assembly, name))
    }

    /// Returns the stored file of the current revision; nil if an earlier release wrote it, or it was not kept.
    public func source(of assembly: Assembly) async throws -> [UInt8]? {
        let (name, current) = (assembly.name, assembly.specification.revisionNumber)
        var number: Int? = current
        let stored = try await sourceNumbers(of: name)
        if stored.isEmpty { return nil }
        if !stored.contains(current) {
            number = try await history(of: assembly).sourceNumber(of: current, among: stored)
        }
        guard let number else { return nil }
        // The name may belong to another launch by now, and so to another organisation.
        let read = Transaction.if(.createRevision(.key(Keys.specification(name)), .equal, assembly.launch))
            .then(.get(.key(Keys.source(name, number))))
        let result = try await client.commit(read, mayRepeat: true)
        return result.succeeded ? result.get(0)?.first?.value : nil
    }

    /// Returns the draft's file, unless the current revision has the same.
    func fileToStore(of draft: RevisionDraft, after assembly: Assembly) async throws -> [UInt8]? {
        guard let file = draft.source.json else { return nil }
        guard let stored = try await source(of: assembly) else { return file }
        return stored == file || draft.source.matches(stored) ? nil : file
    }

    /// Returns the revisions under whose numbers a file is stored.
    func sourceNumbers(of name: String) async throws -> Set<Int> {
        var options = GetOptions()
        options.keysOnly = true
        let keys = try await client.get(.prefix(Keys.sources(name)), options: options).kvs
        return Set(keys.compactMap { Int($0.keyText.dropFirst(Keys.sources(name).count)) })
    }

    /// Returns the deletions that make space for one more file.
    func sourcesToPrune(of assembly: Assembly) async throws -> [Transaction.Operation] {
        let stored = try await sourceNumbers(of: assembly.name)
        guard stored.count >= RevisionSource.mostKept else { return [] }
        let history = try await history(of: assembly)
        let needed = [assembly.specification.revisionNumber, assembly.settledRevision].compactMap { number in
            number.flatMap { history.sourceNumber(of: $0, among: stored) }
        }
        let old = stored.sorted().dropLast(RevisionSource.mostKept - 1).filter { !needed.contains($0) }
        return old.prefix(RevisionSource.mostKept).map { .delete(.key(Keys.source(assembly.name, $0))) }
    }

    /// Commits a revision together with its file. A file that does not fit follows in a transaction of its own.
    ///
    /// - Returns: nil if a comparison failed, so that nothing was written.
    func submit(_ request: Request, with change: Transaction, source: [UInt8]?, rider: AttachedWritesSource?)
        async throws -> (
            request: TrackedRequest, warnings: [String]
        )?
    {
        let (name, number) = (request.subject, request.revision ?? 1)
        if let source, source.count <= RevisionSource.maximumBytes {
            do {
                return try await submit(
                    request, with: change.then(.put(Keys.source(name, number), source)), rider: rider
                ).map {
                    ($0, [])
                }
            } catch let error as OperationError where error.kind == .tooLarge {}
        }
        guard let submitted = try await submit(request, with: change, rider: rider) else { return nil }
        guard let source else { return (submitted, []) }
        let isStored = Transaction.if(.createRevision(.key(Keys.revision(name, number)), .equal, submitted.position))
        return (submitted, await keep(source, of: name, revision: number, if: isStored))
    }

    /// Stores the file of a revision that exists, and returns warnings. The revision is valid without its file.
    func keep(_ source: [UInt8], of name: String, revision: Int, if condition: Transaction) async -> [String] {
        var obstacle = "it has \(source.count >> 10) KiB, and the limit is \(RevisionSource.maximumBytes >> 10) KiB"
        if source.count <= RevisionSource.maximumBytes {
            do {
                let put = condition.then(.put(Keys.source(name, revision), source))
                if try await client.change(put, mayRepeat: true).succeeded { return [] }
                obstacle = "the assembly was changed meanwhile"
            } catch { obstacle = "\(error)" }
        }
        return ["the file of \(name) is not kept (\(obstacle)); give the file again with the next update"]
    }
}

extension History {
    /// Returns the revision under whose number a revision's file is stored.
    ///
    /// The notes alone lead there, so it also works after a rollback by the engine or a `scale` by an older megam.
    func sourceNumber(of revision: Int, among stored: Set<Int>) -> Int? {
        var number = revision
        while !stored.contains(number) {
            guard let note = revisions[number]?.value.revision else { return nil }
            let sharesFile = note.keepsFile == true || note.cause == .scale || note.cause == .policy
            guard sharesFile || note.restores != nil else { return nil }
            number = min(note.restores ?? number, number - 1)
        }
        return number
    }
}

extension AssemblySpecification {
    /// Returns this specification with the counts and policies that `changed` has in place of those of `base`.
    ///
    /// A count or a policy in which this specification itself differs from `base` stays as it is.
    public func keepingChanges(from base: AssemblySpecification, to changed: AssemblySpecification) -> Self {
        var merged = self
        for (index, component) in components.enumerated() where component.count == base.component(component.name)?.count
        {
            merged.components[index].count = changed.component(component.name)?.count ?? component.count
        }
        guard changed.policies != base.policies else { return merged }
        var seen: Set<String> = []
        let names = ((changed.policies ?? []) + (policies ?? [])).map(\.name).filter { seen.insert($0).inserted }
        let kept = names.compactMap { name in
            let own = policies?.first { $0.name == name }
            return own == base.policies?.first { $0.name == name } ? changed.policies?.first { $0.name == name } : own
        }
        merged.policies = kept.isEmpty ? nil : kept
        return merged
    }
}
