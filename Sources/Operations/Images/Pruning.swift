import EtcdClient
import LaunchModel
import SecretRedaction

/// The revisions that `keep-revisions` deletes, and the files that must be copied first.
struct Pruning: Equatable {
    /// A file that a remaining revision shares with a deleted one.
    struct Copy: Equatable {
        var from: Int
        var to: Int
    }

    /// In ascending order.
    var deleted: [Int] = []
    var copies: [Copy] = []
}

extension History {
    /// Decides which revisions go beyond a limit.
    ///
    /// - Parameters:
    ///   - settled: the last revision at which everything ran. A failed update goes back to it.
    ///   - announced: the last revision that the engine has taken up; 0 for none.
    ///   - files: the revisions under whose numbers a file is stored.
    func pruning(to limit: Int, settled: Int?, announced: Int, files: Set<Int>) -> Pruning {
        let numbers = revisions.keys.sorted()
        var kept = Set(numbers.suffix(limit) + numbers.filter { $0 == settled || $0 > announced })
        // The engine decides by this revision's note whether new runs are on probation.
        let lastChange = numbers.last { ![.scale, .policy].contains(revisions[$0]?.value.revision?.cause) }
        if let lastChange, lastChange > settled ?? 1 { kept.insert(lastChange) }
        // Logs and events are redacted by the secrets of the stored revisions, so an old password must stay known.
        var secrets = Set(SecretInputs.values(of: kept.compactMap { revisions[$0]?.value }))
        for number in numbers.reversed() {
            let own = SecretInputs.values(of: revisions[number].map { [$0.value] } ?? [])
            if !secrets.isSuperset(of: own) { kept.insert(number) }
            secrets.formUnion(own)
        }
        // Also keep the successor of each failed or unfinished revision, because only the successor's note records that
        // status.
        for number in numbers where kept.contains(number) && ![.current, .replaced].contains(status(of: number)) {
            kept.insert(number + 1)
        }

        var pruning = Pruning(deleted: numbers.filter { !kept.contains($0) })
        var remaining = self
        remaining.revisions = revisions.filter { kept.contains($0.key) }
        var remainingFiles = files.intersection(kept)
        for number in kept.sorted() where remaining.sourceNumber(of: number, among: remainingFiles) == nil {
            guard let source = sourceNumber(of: number, among: files) else { continue }
            pruning.copies.append(.init(from: source, to: number))
            remainingFiles.insert(number)
        }
        return pruning
    }
}

extension LaunchStore {
    /// Each revision takes two operations, and a transaction has at most 128.
    private static let revisionsPerDeletion = 50

    /// Deletes the revisions beyond the assembly's `keep-revisions`, and returns warnings.
    ///
    /// It follows the transaction that writes a revision, so it may be interrupted. The next revision then finishes it.
    func pruneRevisions(of name: String, launch: Int64) async -> [String] {
        do {
            let (assembly, inventory) = try await read(name, with: [.prefix(Keys.revisions(name))])
            guard assembly.launch == launch, let limit = assembly.specification.keepRevisions else { return [] }
            let pruning = inventory.history(of: assembly).pruning(
                to: max(2, limit), settled: assembly.settledRevision, announced: assembly.record?.revision ?? 0,
                files: try await sourceNumbers(of: name))
            // A newer revision may restore one of these.
            let unchanged = Transaction.if(
                .modRevision(.key(Keys.specification(name)), .equal, assembly.stored.modRevision))
            for copy in pruning.copies {
                guard let file = try await client.get(.key(Keys.source(name, copy.from))).first else { return [] }
                let key = Keys.source(name, copy.to)
                let put = unchanged.and([.isAbsent(key)]).then(.put(key, file.value))
                guard try await client.change(put, mayRepeat: true).succeeded else { return [] }
            }
            for start in stride(from: 0, to: pruning.deleted.count, by: Self.revisionsPerDeletion) {
                let keys = pruning.deleted[start...].prefix(Self.revisionsPerDeletion)
                    .flatMap { [Keys.revision(name, $0), Keys.source(name, $0)] }
                let deletion = unchanged.then(keys.map { .delete(.key($0)) })
                guard try await client.change(deletion, mayRepeat: true).succeeded else { return [] }
            }
            return []
        } catch {
            return ["the old revisions of \(name) are not deleted yet (\(error)); the next update tries again"]
        }
    }
}
