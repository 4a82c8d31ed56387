import AssemblySources
import Deployments
import EtcdClient
import LaunchModel
import Operations
import Refusals
import Scheduler
import SecretRedaction

/// The steps by which the deployment of a preview differs from any other. Each attempt reads one anew.
///
/// It takes only the added routes from production, and the backups if a person has allowed that.
struct PreviewRevision: Sendable {
    private let journal: DeploymentJournal
    private let trial: Trial
    private let key: String
    private let settings: PreviewSettings

    /// Returns nil unless the deployment is a preview's. Throws if that preview has ended.
    static func read(for journal: DeploymentJournal, isLaunch: Bool) async throws -> PreviewRevision? {
        guard let id = TrialID(ofAssembly: journal.id.assembly) else { return nil }
        let trial = try await readTrial(id, for: journal, isLaunch: isLaunch).trial
        // A change of the settings that withdraws a choice cancels the trial in the same transaction. So the revision's
        // compare of the trial covers the settings too.
        let store = LaunchStore(client: journal.leading.client)
        guard let key = trial.preview?.key, let settings = try await store.previewSettings(of: trial.assembly) else {
            throw ended
        }
        return PreviewRevision(journal: journal, trial: trial, key: key, settings: settings)
    }

    var origin: RevisionOrder.Origin { .preview(of: trial.assembly, variables: settings.variables) }

    /// The values of the previews' variables that no text may show.
    var secrets: Set<String> { SettingChanges(set: settings.variables).secrets }

    /// Returns the order without any values of its own.
    func adapt(_ given: DeploymentOrder) -> DeploymentOrder {
        // No rights are needed, because the copy binds only copies of production's providers, and reads no archive.
        var order = DeploymentOrder(RevisionOrder(excerpt: given.revision.excerpt))
        order.rehearses = false
        order.warnings = given.warnings
        return order
    }

    /// Makes a release that of the copy. It refuses a copy without capacity before any build.
    ///
    /// - Returns: nil if the attempt cannot be made yet.
    func prepare(_ release: inout ReleaseCandidate) async throws -> (
        rider: LaunchStore.AttachedWritesSource, warnings: [String]
    )? {
        guard let view = await journal.leading.snapshot(), view.trials[trial.id] != nil, !hasPredecessor(in: view)
        else { return nil }
        let (store, file) = (LaunchStore(client: journal.leading.client), release.specification)
        guard let production = view.assemblies[trial.assembly]?.specification?.value else { throw Self.ended }
        var shape = try await store.shape(
            ofPreview: key, of: production, in: trial.organisation, hasAllLogins: settings.rules.hasAllLogins)
        shape.mayReachStore = !settings.rules.hasData || production.components.contains(where: \.reachesStoreInCopies)
        shape.hasInternet = settings.rules.hasInternet
        if !settings.rules.isPublic {
            let salt = "\(trial.id)\(trial.id)"
            shape.password = RoutePassword(user: PreviewContract.user, password: settings.password, salt: salt)
        }
        let copy = try file.previewCopy(shape)
        let placement = try PreviewPlacement(
            trial, file: file, copy: copy, hasData: settings.rules.hasData, in: view, at: .now)
        var variables: [String: String] = [:]
        for setting in file.settings?.variables ?? [] where setting.isOfAssembly {
            variables[setting.name] = file.inputs[setting.inputName]
        }
        release.preview = Previewing(shape, variables: variables)
        let preview = self
        let rider: LaunchStore.AttachedWritesSource = { request, id in
            let own = try await preview.journal.rider(for: request, id: id)
            let placing = try await preview.rider(isLaunch: request.action == .launch, file: file, copy: copy)
            return own.adding(placing)
        }
        var warnings: [String] = placement.notes
        warnings += try await store.warningsAboutLogins(settings.rules, of: trial.assembly, in: trial.organisation)
        if shape.ending == nil {
            warnings.append(
                "the preview has no address, because the cluster has no ingress node and no domain; add an ingress node (gulp-join --door)"
            )
        } else if copy.routes.isEmpty {
            warnings.append("the preview has no address, because no component has a route or a TCP port")
        }
        return (rider, warnings)
    }

    /// Whether the copy of an ended preview with the same key still exists. Such a copy still holds the host names and the
    /// capacity that the new copy needs.
    private func hasPredecessor(in view: ClusterView) -> Bool {
        for entry in view.trials.values {
            guard let other = entry.value, other.id != trial.id, other.assembly == trial.assembly,
                other.preview?.key == key, !other.isOpenPreview
            else { continue }
            if view.assemblies[other.copyName]?.specification != nil { return true }
        }
        return false
    }

    /// Returns the part of the revision's transaction that writes the trial, and at a launch the copy's mark.
    ///
    /// A build may have taken minutes, so the copy is placed again.
    private func rider(isLaunch: Bool, file: AssemblySpecification, copy: AssemblySpecification) async throws
        -> LaunchStore.AttachedWrites
    {
        let found = try await Self.readTrial(trial.id, for: journal, isLaunch: isLaunch)
        guard let view = await journal.leading.snapshot() else { throw DeploymentJournal.Outdated() }
        let placement = try PreviewPlacement(
            found.trial, file: file, copy: copy, hasData: settings.rules.hasData, in: view, at: .now)
        let json: [UInt8] = placement.trial.json(keepingUnknownFieldsOf: found.stored.value)
        var operations: [Transaction.Operation] = [.put(trial.id.key, json)]
        if let ownership = placement.ownership { operations.append(.put(Keys.organisation(copy.name), ownership.json)) }
        let isUnchanged = Transaction.Compare.modRevision(.key(trial.id.key), .equal, found.stored.modRevision)
        return LaunchStore.AttachedWrites(compares: [isUnchanged], operations: operations)
    }

    private static func readTrial(_ id: TrialID, for journal: DeploymentJournal, isLaunch: Bool) async throws -> (
        trial: Trial, stored: KeyValue
    ) {
        guard let stored = try await journal.leading.client.get(.key(id.key)).first,
            let trial = try? Trial(json: stored.value), trial.isOpenPreview, trial.copyName == journal.id.assembly,
            trial.organisation == journal.id.organisation
        else { throw ended }
        // A copy that a person has destroyed is not launched again, and an assembly without the mark is not updated.
        guard let copy = trial.copies.last, copy.isLaunched != isLaunch else { throw ended }
        return (trial, stored)
    }

    private static var ended: OperationError {
        OperationError(
            .refused, "the preview has ended meanwhile; megam preview list says why",
            cause: RefusalCause(.notFound, .preview))
    }
}
