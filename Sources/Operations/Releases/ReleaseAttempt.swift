import LaunchModel

/// The end of one pass through the steps of a ``ReleaseCandidate`` that nobody rehearses.
package enum ReleaseAttempt<Result> {
    /// The same attempt can be made again.
    case building(BuildRound)
    case done(Result)

    /// For a caller that can only answer or refuse, as a route does.
    ///
    /// - Throws: ``Refusals/RefusalCause/isBuildUnderWay`` in place of `building`.
    package func get() throws -> Result {
        switch self {
        case .building(let round): throw round.delay ?? OperationError(.refused, "its images are being built")
        case .done(let result): result
        }
    }
}

extension LaunchStore {
    /// Stores a new assembly, if nothing of its name is left in the store.
    ///
    /// - Parameter organisation: nil for `default`.
    /// - Parameter prepare: runs after the checks and before the write, to send the assembly's files.
    public func launch(
        _ specification: AssemblySpecification, source: RevisionSource = RevisionSource(), organisation: String? = nil,
        prepare: () async throws -> Void = {}
    ) async throws -> Launched {
        try await attemptLaunch(specification, source: source, organisation: organisation, prepare: prepare).get()
    }

    /// Makes a file's specification the next revision.
    ///
    /// - Parameters:
    ///   - earlier: the specification whose inputs were carried over. The update is refused if those have changed since.
    ///   - prepare: runs after the checks, to send the assembly's files; also if nothing has changed.
    public func update(
        _ specification: AssemblySpecification, source: RevisionSource = RevisionSource(),
        inputsFrom earlier: AssemblySpecification? = nil, prepare: () async throws -> Void = {}
    ) async throws -> Revised {
        try await attemptUpdate(specification, source: source, inputsFrom: earlier, prepare: prepare).get()
    }

    package func attemptLaunch(
        _ specification: AssemblySpecification, source: RevisionSource, organisation: String?,
        prepare: () async throws -> Void
    ) async throws -> ReleaseAttempt<Launched> {
        try await attempt(
            ReleaseCandidate(specification, source: source, as: .launch(organisation: organisation)), prepare
        ) {
            if case .launched(let launched) = $0 { launched } else { nil }
        }
    }

    package func attemptUpdate(
        _ specification: AssemblySpecification, source: RevisionSource, inputsFrom earlier: AssemblySpecification?,
        prepare: () async throws -> Void
    ) async throws -> ReleaseAttempt<Revised> {
        try await attempt(ReleaseCandidate(specification, source: source, as: .update(inputsFrom: earlier)), prepare) {
            if case .revised(let revised) = $0 { revised } else { nil }
        }
    }

    private func attempt<Result>(
        _ release: ReleaseCandidate, _ prepare: () async throws -> Void, expecting result: (CommitOutcome) -> Result?
    ) async throws -> ReleaseAttempt<Result> {
        let checked = try await check(release)
        try await prepare()
        let (outcome, round) = try await build(checked)
        switch outcome {
        case .pending: return .building(round)
        case .failed(let failure): throw failure.error
        case .done(let built):
            guard let result = result(try await commit(built)) else {
                preconditionFailure("a release without a rehearsal ends as its target says")
            }
            return .done(result)
        }
    }
}
