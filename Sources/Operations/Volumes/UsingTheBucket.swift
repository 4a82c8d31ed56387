import CloudModel
import EtcdClient
import LaunchModel

/// Brings a file and the cluster's bucket together.
extension LaunchStore {
    /// Adds the backups that the file leaves to the cluster, and returns a sentence for each new one.
    func addBackups(to file: inout AssemblySpecification, after current: AssemblySpecification?) async throws
        -> [String]
    {
        guard file.components.contains(where: \.hasVolumes) else { return [] }
        let notes = file.addBackups(try await bucketOffer(), after: current)
        if let current { file.inheritBackups(from: current) }
        return notes
    }

    /// Gives the assemblies that run already their automatic backups, where that restarts nothing. Returns their volumes.
    ///
    /// An assembly that is being updated, or cannot be revised, gets them with its next update.
    package func addBackupsWithoutRestarts() async throws -> [VolumeRecord.ID] {
        guard try await bucketOffer() == .automatic else { return [] }
        let inventory = try await inventory([Keys.agents, Keys.reports].map { .prefix($0) })
        var added: [VolumeRecord.ID] = []
        for name in Set(inventory.unsavedVolumes().map(\.instance.assembly)).sorted() {
            var saved: [VolumeRecord.ID] = []
            do {
                _ = try await writeRevision(of: name, cause: .update) { assembly in
                    let current = assembly.specification
                    var draft = RevisionDraft(specification: current, origin: assembly.stored.bytes)
                    draft.keepsFile = true
                    draft.source.keepsChanges = !current.isFromFile
                    guard assembly.settledRevision == current.revisionNumber else { return draft }
                    saved = draft.specification.addBackupsWithoutRestarts()
                    return draft
                }
                added += saved
            } catch let error as OperationError where error.kind != .unreachable { continue }
        }
        return added
    }

    /// Returns a sentence if a component demands the cluster's bucket, and there is none.
    func bucketComplaint(about specification: AssemblySpecification) async throws -> String? {
        let fields = specification.components.compactMap { one in one.fieldInBucket.map { "\(one.name).\($0)" } }
        guard let field = fields.first, try await bucketOffer() == .noBucket else { return nil }
        return "components.\(field): the cluster has no bucket; "
            + "an admin gives it one by megam offsite set, or name a place by `to`"
    }

    func requireBucket(for specification: AssemblySpecification) async throws {
        if let complaint = try await bucketComplaint(about: specification) { throw OperationError(.refused, complaint) }
    }

    private func bucketOffer() async throws -> BucketOffer {
        guard let stored = try await client.get(.key(OffsiteStatus.key)).first else { return .noBucket }
        return (try? OffsiteStatus(json: stored.value))?.isAutomatic == true ? .automatic : .onRequest
    }
}

extension AssemblySpecification {
    /// A database's copy needs a further volume, and an archive new variables, so these components stay as they are.
    fileprivate mutating func addBackupsWithoutRestarts() -> [VolumeRecord.ID] {
        var offered = self
        _ = offered.addBackups(.automatic, after: self)
        var saved: [VolumeRecord.ID] = []
        for (index, component) in offered.components.enumerated()
        where components[index].backup == nil && component.runsLike(components[index]) {
            components[index] = component
            for instance in instances where instance.component == component.name {
                saved += component.backedUpVolumes(of: instance).map { component.volumeID($0.name, of: instance) }
            }
        }
        return saved
    }
}
