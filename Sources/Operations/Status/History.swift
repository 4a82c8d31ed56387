import LaunchModel

/// The revisions of an assembly that the store has.
public struct History: Sendable {
    /// How a revision has fared.
    public enum Status: String, Codable, Sendable, CaseIterable {
        case current, replaced
        /// The engine went back from it.
        case failed
        case cancelled
        /// It was replaced before all its instances ran.
        case unfinished
    }

    /// One revision.
    public struct Entry: Codable, Sendable {
        public var revision: Int
        public var status: Status
        /// nil for a launch by the first release.
        public var note: RevisionNote?
        /// The differences from the revision before it.
        public var changes: [FieldChange]
        /// The image of each container, with its pinned build; nil without containers.
        public var images: [String: String]?
        /// The commit whose files it has; nil if they came from elsewhere.
        public var commit: GitCommit?
    }

    let current: AssemblySpecification
    var revisions: [Int: Stored<AssemblySpecification>]

    init(current: Stored<AssemblySpecification>, earlier: [Int: Stored<AssemblySpecification>]) {
        self.current = current.value
        revisions = earlier.merging([max(1, current.value.revisionNumber): current]) { _, current in current }
    }

    /// The revisions, the oldest first.
    public var entries: [Entry] {
        revisions.sorted { $0.key < $1.key }.map { number, stored in
            Entry(
                revision: number, status: status(of: number), note: stored.value.revision,
                changes: revisions[number - 1].map { FieldChange.between($0.value, stored.value) } ?? [],
                images: stored.value.images, commit: commit(of: number))
        }
    }

    /// Returns the origin of a revision's files.
    public func release(of revision: Int) -> Release {
        var number = revision
        while revisions[number]?.value.revision?.inheritsFiles == true, revisions[number - 1] != nil { number -= 1 }
        let note: RevisionNote? = revisions[number]?.value.revision
        return Release(
            revision: number, cause: note?.cause ?? .launch, time: note?.time, by: note?.by, verified: note?.verified,
            commit: commit(of: number))
    }

    /// A rollback has the commit of the revision that it restores. A revision without a new file has that of the last.
    private func commit(of revision: Int) -> GitCommit? {
        var number = revision
        while let note = revisions[number]?.value.revision {
            guard note.commitOfFiles == nil, note.inheritsFiles || note.restores != nil else {
                return note.commitOfFiles
            }
            number = min(note.restores ?? number, number - 1)
        }
        return nil
    }

    func status(of number: Int) -> Status {
        guard number < current.revisionNumber else { return .current }
        guard let next = revisions[number + 1]?.value.revision else { return .replaced }
        return switch next.cause {
        case .failure: .failed
        case .cancel: .cancelled
        default: next.followsUnsettled == true ? .unfinished : .replaced
        }
    }

    /// The current revision and those that it stems from, the newest first. A revision that restores another stems from
    /// that one, so everything that was taken back is left out.
    private var ancestry: [(number: Int, specification: AssemblySpecification)] {
        var line: [(Int, AssemblySpecification)] = []
        var number = current.revisionNumber
        while let specification = revisions[number]?.value {
            line.append((number, specification))
            number = min(specification.revision?.restores ?? number, number - 1)
        }
        return line
    }

    /// The revision for a plain rollback: the newest ancestor that ran and differs from the current one.
    public var rollbackTarget: Int? {
        ancestry.first {
            status(of: $0.number) == .replaced && !$0.specification.keepingRestarts(of: current).hasContent(of: current)
        }?.number
    }

    /// The counts and policies as the file has them. Commands made all differences from the current revision.
    package var lastFromFile: AssemblySpecification {
        let line = ancestry.map(\.specification)
        guard !line.isEmpty else { return current }
        let start = line.firstIndex(where: \.isFromFile) ?? line.count - 1
        var file = line[start]
        // An update that kept the commands' changes has taken from the file only what it changed itself.
        for index in (0..<start).reversed() where line[index].revision?.keepsChanges == true {
            file = line[index].keepingChanges(from: line[index + 1], to: file)
        }
        return file
    }
}

extension AssemblySpecification {
    fileprivate var images: [String: String]? {
        let pairs = components.compactMap { component in component.container.map { (component.name, $0.imageAndBuild) }
        }
        return pairs.isEmpty ? nil : Dictionary(pairs) { first, _ in first }
    }

    /// Whether the revision has the counts and policies of its file.
    public var isFromFile: Bool { [nil, .launch, .update].contains(revision?.cause) && revision?.keepsChanges != true }
}

extension LaunchStore {
    /// Reads all revisions of an assembly.
    public func history(of assembly: Assembly) async throws -> History {
        try await inventory([.prefix(Keys.revisions(assembly.name))]).history(of: assembly)
    }
}

extension Inventory {
    /// Returns the revisions of an assembly that were read.
    public func history(of assembly: Assembly) -> History {
        let earlier = revisions[assembly.name] ?? [:]
        return History(
            current: assembly.stored, earlier: earlier.filter { $0.key < assembly.specification.revisionNumber })
    }
}
