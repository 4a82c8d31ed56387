import AgentCalls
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
        var upload = Upload(inputs: inputs, name: name, organisation: organisation)
        upload.excerpt = excerpt
        guard let current else {
            var loaded = try await upload.load(resetting: resetInputs ?? [], after: nil, isEdit: false)
            if ownMachines == true { loaded.specification.reserveMachines() }
            return loaded
        }
        var earlier = try await EarlierRevision(current, in: store)
        if excerpt == nil { await earlier.fetchPackedFiles(BundleDownload(store.client).fetch) }
        var loaded = try await upload.load(resetting: resetInputs ?? [], after: earlier, isEdit: excerpt == nil)
        // A command that comes in between must not be undone by a reading that has not seen it.
        loaded.basis = current.specification.revisionNumber
        return loaded
    }
}

extension SourceFile {
    /// Reads the file for a deployment. A missing value is no error here, because the cluster may have it.
    public func excerptToDeploy(name: String?, inputs: [String: String]) throws -> Excerpt.Reading {
        try excerpt(name: name, inputs: inputs, lacksInputs: true)
    }
}
