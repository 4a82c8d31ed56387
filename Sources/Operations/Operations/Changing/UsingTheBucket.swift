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
        return file.addBackups(try await bucketOffer(), after: current)
    }

    /// Returns a sentence if a component demands the cluster's bucket, and there is none.
    func bucketComplaint(about specification: AssemblySpecification) async throws -> String? {
        let fields = specification.components.compactMap { one in one.fieldInBucket.map { "\(one.name).\($0)" } }
        guard let field = fields.first, try await bucketOffer() == .noBucket else { return nil }
        return "components.\(field): the cluster has no bucket; "
            + "an admin gives it one by megam offsite set, or name a place by `to`"
    }

    private func bucketOffer() async throws -> BucketOffer {
        guard let stored = try await client.get(.key(OffsiteStatus.key)).first else { return .noBucket }
        return (try? OffsiteStatus(json: stored.value))?.isAutomatic == true ? .automatic : .onRequest
    }
}
