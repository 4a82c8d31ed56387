import AgentClient
import LaunchModel
import Operations

/// A source and changes of settings, from which the cluster makes the next revision when their turn comes.
///
/// It is no specification yet, because the revision that it builds on may change while it waits.
public struct RevisionOrder: Record {
    /// The file; nil to read the kept one again. The agents have its bundles already.
    public var excerpt: Excerpt?
    public var inputs: [String: String]?
    /// The inputs that return to the file's default.
    public var resetInputs: [String]?
    public var settings: SettingChanges?
    /// Whether a launch gives each component a machine of its own.
    public var ownMachines: Bool?

    public init(excerpt: Excerpt? = nil, inputs: [String: String]? = nil, settings: SettingChanges? = nil) {
        self.excerpt = excerpt
        self.inputs = inputs
        self.settings = settings
    }

    /// Reads the order as the next revision. It writes nothing.
    ///
    /// - Parameters:
    ///   - current: nil for a launch.
    ///   - organisation: the owner of the assembly, or the one that launches it.
    /// - Throws: ``SourceError`` or `OperationError`.
    public func load(name: String, organisation: String, after current: Assembly?, in store: LaunchStore) async throws
        -> LoadedAssembly
    {
        try await load(name: name, organisation: organisation, after: current, in: store, as: .upload)
    }

    /// Says where an order comes from. That decides the values which it gets, and the advice on those that it lacks.
    package enum Origin: Sendable {
        case upload, push
        /// - Parameter variables: those of the previews, in place of any settings.
        case preview(of: String, variables: [SettingChanges.Value])
    }

    package func load(
        name: String, organisation: String, after current: Assembly?, in store: LaunchStore, as origin: Origin
    ) async throws -> LoadedAssembly {
        var upload = Upload(inputs: inputs, name: name, organisation: organisation)
        upload.excerpt = excerpt
        let reset = resetInputs ?? []
        var order = SettingOrder()
        if current == nil { order = try await store.waitingSettings(of: name, organisation: organisation) }
        switch origin {
        case .upload: break
        case .push: order.advice = .push(assembly: name)
        case .preview(let production, let variables):
            (order.advice, order.waiting) = (.preview(assembly: production), variables)
        }
        if let settings { order.changes = try settings.resolved() }
        guard let current else {
            var loaded = try await upload.load(
                resetting: reset, after: nil, isEdit: false, settings: order, isDeployment: true)
            if ownMachines == true { loaded.specification.reserveMachines() }
            return loaded
        }
        let revision = current.specification
        var earlier = try await EarlierRevision(current, in: store)
        if excerpt == nil || !revision.isFromFile { await earlier.fetchPackedFiles(BundleDownload(store.client).fetch) }
        if excerpt != nil {
            var lastFromFile = revision
            if !revision.isFromFile { lastFromFile = try await store.history(of: current).lastFromFile }
            order.deployment = SettingOrder.Deploying(lastFromFile: lastFromFile)
        }
        let changesOnlySettings = excerpt == nil && settings != nil && inputs?.isEmpty != false && reset.isEmpty
        var loaded: LoadedAssembly
        if changesOnlySettings, earlier.file == nil {
            loaded = try earlier.changingSettingsWithoutFile(order)
        } else {
            loaded = try await upload.load(
                resetting: reset, after: earlier, isEdit: excerpt == nil, settings: order, isDeployment: true)
        }
        // A change of settings keeps the pinned images. Otherwise a new password would also deploy a newer image if its tag
        // has moved.
        if changesOnlySettings { loaded.keepsBuilds = true }
        // Have the update refused if another command writes a revision first. This reading has not seen that change, and
        // would undo it.
        loaded.basis = revision.revisionNumber
        return loaded
    }
}
