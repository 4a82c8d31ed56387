// This folder has the steps by which every file becomes a revision.
//
//   read ──▶ ReleaseCandidate ──▶ check ──▶ CheckedRelease ──▶ build ──▶ BuiltRelease ──▶ commit ──▶ launched, revised or held
//                                   the caller sends the files    └──▶ pending or failed
//
// AssemblySources reads. The command line, the gateway, CAMP and the engine's deployments take the other steps from here,
// and `AssemblyPlanning` judges the stored revision. No step waits for a long build: a caller that gets `pending` begins
// again at `check`, while the node builds on (docs/contributing/decisions/builds.md).

import EtcdClient
import LaunchModel

/// A file that was read, and all that its caller asks for with it.
package struct ReleaseCandidate: Sendable {
    package enum Target: Sendable {
        /// - Parameter organisation: nil for `default`.
        case launch(organisation: String?)
        /// - Parameter inputsFrom: the revision whose inputs were carried over. It is refused if those have changed since.
        case update(inputsFrom: AssemblySpecification?)
    }

    package enum Rehearsal: Sendable {
        /// The caller cannot rehearse, so the update only warns if the assembly's settings ask for that.
        case unavailable
        case bySettings
        case chosen(Bool)
    }

    package var specification: AssemblySpecification
    package var source: RevisionSource
    package var target: Target
    /// Set if the release is the copy of a preview, which nobody else may write.
    package var preview: Previewing?
    package var rehearsal = Rehearsal.unavailable

    package init(_ specification: AssemblySpecification, source: RevisionSource, as target: Target) {
        self.specification = specification
        self.source = source
        self.target = target
    }
}

/// A release that has its generated values, and has passed the checks so far. Nothing of it is stored.
package struct CheckedRelease {
    enum Ground {
        case launch(CheckedLaunch)
        /// - Parameter revision: nil while images are to be built, because the revision pins them.
        case update(revision: CheckedRevision?)
    }

    var release: ReleaseCandidate
    var organisation: String?
    var newSecrets: NewSecrets
    var ground: Ground
    var warnings: [String]

    package var needsBuild: Bool { !release.specification.componentsToBuild.isEmpty }
}

/// A release whose images exist.
package struct BuiltRelease {
    var checked: CheckedRelease
    var warnings: [String]
}

package enum BuildOutcome {
    case pending
    case failed(BuildFailure)
    case done(BuiltRelease)
}

package enum CommitOutcome {
    case launched(Launched)
    case revised(Revised)
    /// Nothing is written, because the revision must pass a rehearsal first.
    case held(HeldRevision)
}

/// A revision that is built, pinned and checked.
package struct HeldRevision: Sendable {
    package let specification: AssemblySpecification
    /// The launch and the revision that it would follow.
    package let launch: Int64
    package let basis: Int
    package var warnings: [String]
}

extension LaunchStore {
    /// Resolves the generated inputs, and throws if the cluster or the organisation's rules refuse the release.
    package func check(_ given: ReleaseCandidate) async throws -> CheckedRelease {
        var release = given
        let name = release.specification.name
        var current: Assembly?
        let organisation: String?
        switch release.target {
        case .launch(let named): organisation = named
        case .update:
            if release.preview == nil { try OperationError.refuseCopy(name) }
            current = try await assembly(name)
            organisation = current?.organisation
        }
        let generated = try await resolveGeneratedInputs(
            of: &release.specification, from: given.source, replacing: current, organisation: organisation)
        let newSecrets = try await reshape(
            &release.specification, as: given.preview, from: given.source, adding: generated)
        let warnings = try await fillPlatformValues(
            in: &release.specification, commit: given.source.commit, previewKey: given.preview?.shape.key,
            after: current?.specification)
        let ground: CheckedRelease.Ground =
            if let current {
                .update(revision: try await checkUpdate(&release, of: current))
            } else {
                .launch(try await checkLaunch(&release, in: organisation))
            }
        return CheckedRelease(
            release: release, organisation: organisation, newSecrets: newSecrets, ground: ground, warnings: warnings)
    }

    /// Stores the new secrets, and asks the nodes for the images. The agents must have the files.
    ///
    /// - Parameter seenLines: the number of lines of each build's log that the caller has.
    package func build(_ given: CheckedRelease, seenLines: [String: Int]? = nil) async throws -> (
        outcome: BuildOutcome, round: BuildRound
    ) {
        var checked = given
        try await store(checked.newSecrets)
        if case .launch(var launch) = checked.ground, !checked.newSecrets.isEmpty {
            launch.secretsStay = try await requireOwnSecrets(
                of: checked.release.specification.name, organisation: checked.organisation)
            checked.ground = .launch(launch)
        }
        let round = try await askForImages(
            of: checked.release.specification, for: checked.organisation, preview: checked.release.preview?.shape,
            seenLines: seenLines)
        if let failure = round.failure { return (.failed(failure), round) }
        if round.delay != nil { return (.pending, round) }
        try round.pin(&checked.release.specification)
        return (.done(BuiltRelease(checked: checked, warnings: checked.warnings + round.warnings)), round)
    }

    /// Pins the other images, and writes the revision with its request.
    package func commit(_ built: BuiltRelease, with attachedWrites: AttachedWritesSource? = nil) async throws
        -> CommitOutcome
    {
        switch built.checked.ground {
        case .launch(let launch): .launched(try await commitLaunch(built, launch, with: attachedWrites))
        case .update(let revision): try await commitUpdate(built, checkedAs: revision, with: attachedWrites)
        }
    }
}
