import EtcdClient
import LaunchModel

/// The result of a command that asks for a new revision.
public struct Revised: Codable, Sendable {
    public var name: String
    /// The store's revision that created the specification.
    public var launch: Int64
    /// The assembly's current revision.
    public var revision: Int
    /// false if the assembly had this content already, so that nothing was written.
    public var changed = false
    public var restores: Int?
    public var changes: [FieldChange] = []
    /// The new request; without a change, the open request of the current revision.
    public var request: TrackedRequest?
    /// Consequences that the person may not expect.
    public var warnings: [String] = []
}

/// The content that a command wants for the next revision.
struct RevisionDraft {
    var specification: AssemblySpecification
    /// The stored value that it was made from, whose unknown fields it keeps.
    var origin: [UInt8]?
    var restores: Int?
    /// See ``LaunchModel/RevisionNote/restarts``.
    var restarts: [String]?
    /// The new revision uses the same file as the one before it, so no second copy is stored.
    var keepsFile = false
    var source = RevisionSource()
    var commit: GitCommit?
    var warnings: [String] = []
    /// Warnings about images. They count also if nothing changes, because a moved tag may have gone unseen.
    var pinWarnings: [String] = []
    var failedLookups: [FailedLookup] = []
}

/// A draft that has passed the checks, with the state of the store that they have seen.
struct CheckedRevision {
    var draft: RevisionDraft
    let cause: RevisionNote.Cause
    let assembly: Assembly
    /// The store's revision at which the assembly was read.
    let position: Int64
    let claim: Claim
    let isChange: Bool
}

extension LaunchStore {
    /// Writes a new revision by changing the current one. It writes nothing if the change makes no difference.
    ///
    /// - Parameter change: called again if somebody else changes the assembly meanwhile.
    public func revise(
        _ name: String, cause: RevisionNote.Cause, _ change: (inout AssemblySpecification) throws -> Void
    ) async throws -> Revised {
        try await writeRevision(of: name, cause: cause) { assembly in
            var draft = RevisionDraft(specification: assembly.specification, origin: assembly.stored.bytes)
            try change(&draft.specification)
            return draft
        }
    }

    func writeRevision(
        of name: String, cause: RevisionNote.Cause, isPreview: Bool = false,
        with attachedWrites: AttachedWritesSource? = nil,
        _ makeDraft: (Assembly) async throws -> RevisionDraft
    ) async throws -> Revised {
        if !isPreview { try OperationError.refuseCopy(name) }
        while true {
            if let revised = try await write(checkRevision(of: name, cause: cause, makeDraft), with: attachedWrites) {
                return revised
            }
        }
    }

    func checkRevision(
        of name: String, cause: RevisionNote.Cause, _ makeDraft: (Assembly) async throws -> RevisionDraft
    )
        async throws -> CheckedRevision
    {
        let (assembly, inventory) = try await read(name, with: [])
        try assembly.wanted?.refuseDestroyed(name)
        var draft = try await makeDraft(assembly)
        // Only a cancellation takes a restart back.
        if cause != .cancel, draft.restarts == nil {
            draft.specification = draft.specification.keepingRestarts(of: assembly.specification)
        }
        try draft.specification.requireSound(named: name)
        let isChange = !draft.specification.hasContent(of: assembly.specification)
        if isChange, cause != .cancel {
            try await requireBucket(for: draft.specification)
            try await requireRules(
                for: draft.specification, organisation: assembly.organisation, replacing: assembly,
                changesRuns: cause != .scale && cause != .policy)
        }
        let claim = try await claim(for: draft.specification, organisation: assembly.organisation, replacing: assembly)
        try claim.requireFree()
        return CheckedRevision(
            draft: draft, cause: cause, assembly: assembly, position: inventory.revision, claim: claim,
            isChange: isChange)
    }

    /// Returns nil if the store has changed since the check, so that nothing was written.
    func write(_ checked: CheckedRevision, with attachedWrites: AttachedWritesSource?) async throws -> Revised? {
        let (draft, assembly, name) = (checked.draft, checked.assembly, checked.assembly.name)
        var result = Revised(name: name, launch: assembly.launch, revision: assembly.specification.revisionNumber)
        (result.changed, result.warnings) = (checked.isChange, draft.pinWarnings)
        // A destroy that comes in between changes `wanted`.
        let unchanged = Transaction.if(
            .modRevision(.key(Keys.specification(name)), .equal, assembly.stored.modRevision),
            .modRevision(.key(Keys.wanted(name)), .less, checked.position + 1))
        let newFile = try await fileToStore(of: draft, after: assembly)
        guard result.changed else {
            // A new comment makes no revision, but the next update must start from the new text.
            if let newFile {
                result.warnings += await keep(newFile, of: name, revision: result.revision, if: unchanged)
            }
            result.request = try await openRequest(of: assembly)
            if let failure = draft.failedLookups.first, result.request == nil { throw failure.error(about: name) }
            return result
        }
        let claiming = unchanged.and(checked.claim.compares).then(checked.claim.operations)
        guard let written = try await submit(checked, newFile: newFile, if: claiming, with: attachedWrites) else {
            return nil
        }
        result.request = written.request
        result.revision += 1
        result.restores = draft.restores
        result.changes = FieldChange.between(assembly.specification, draft.specification)
        result.warnings += draft.warnings + assembly.warnings(about: draft.specification) + written.warnings
        // A rollback may restore a limit that a person has raised since.
        if draft.specification.keepRevisions != nil, draft.restores == nil {
            result.warnings += await pruneRevisions(of: name, launch: assembly.launch)
        }
        return result
    }

    private func submit(
        _ checked: CheckedRevision, newFile: [UInt8]?, if unchanged: Transaction,
        with attachedWrites: AttachedWritesSource?
    )
        async throws -> (request: TrackedRequest, warnings: [String])?
    {
        let (draft, assembly, cause) = (checked.draft, checked.assembly, checked.cause)
        let (name, current) = (assembly.name, assembly.specification.revisionNumber)
        guard (1..<Int.max).contains(current) else {
            throw OperationError(
                .refused, "\(name) has the invalid revision \(current); destroy it and launch it again")
        }
        var request = newRequest(Request.Action(rawValue: cause.rawValue) ?? .update, name)
        (request.revision, request.organisation) = (current + 1, assembly.organisation)
        var note = RevisionNote(
            number: current + 1, cause: cause, time: request.time, by: caller, restores: draft.restores)
        note.verified = verified
        note.commit = draft.commit
        if assembly.settledRevision != current, !assembly.isStopped { note.followsUnsettled = true }
        note.restarts = draft.restarts
        if draft.source.json != nil || draft.restarts != nil || draft.keepsFile, newFile == nil {
            note.keepsFile = true
        }
        if draft.source.keepsChanges { note.keepsChanges = true }
        if note.inheritsFiles { note.inheritedCommit = assembly.specification.revision?.commitOfFiles }
        if note.restores != nil { note.inheritedCommit = draft.specification.revision?.commitOfFiles }
        var specification = draft.specification
        specification.revision = note
        let json = specification.json(keepingUnknownFieldsOf: draft.origin)
        var values = [(Keys.revision(name, note.number), json), (Keys.specification(name), json)]
        if current == 1, try await client.get(.key(Keys.revision(name, 1))).first == nil {
            values.append((Keys.revision(name, 1), assembly.stored.bytes))
        }
        let pruning = newFile == nil ? [] : try await sourcesToPrune(of: assembly)
        do {
            return try await submit(
                request, with: unchanged.then(values.map { .put($0, $1) } + pruning), source: newFile,
                rider: attachedWrites)
        } catch let error as OperationError where error.kind == .tooLarge {
            let bytes = values.reduce(0) { $0 + $1.1.count }
            throw OperationError(.tooLarge, "\(name) is not changed: \(Self.sizeComplaint(bytes: bytes))")
        }
    }
}
