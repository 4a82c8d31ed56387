import CloudModel
import ClusterPlanning
import Provisioners

/// A cluster as a cloud's tags show it, to a person who has only the cloud's credentials.
package struct FoundCluster: Encodable, Sendable {
    package var id: String
    /// Without hyphens, and perhaps cut short. Nil for a cluster that 0.3 has created, or that was installed by hand.
    package var name: String?
    package var address: String?
    package var machines: [CloudMachine]

    /// Lists the clusters that have machines in a cloud.
    package static func all(in cloud: Cloud, credentials: CloudCredentials, environment: [String: String])
        async throws(BuildProblem) -> [FoundCluster]
    {
        func driver(of owner: CloudOwner) throws(CloudError) -> any Provisioner {
            try Provisioners.provisioner(for: cloud, credentials: credentials, owner: owner, environment: environment)
        }
        var found: [FoundCluster] = []
        do throws(CloudError) {
            for owner in Set(try await driver(of: CloudOwner(of: nil)).owners()) where owner.isSound {
                let machines = try await driver(of: owner).list().filter { $0.state != .gone }
                guard !machines.isEmpty else { continue }
                let address = try? await driver(of: owner).address()?.ip
                found.append(
                    FoundCluster(
                        id: owner.id, name: owner.label, address: address,
                        machines: machines.sorted { $0.name < $1.name }))
            }
        } catch { throw BuildProblem(error) }
        return found.sorted { $0.id < $1.id }
    }

    /// Whether a person may mean this cluster by a name or an id.
    package func isMeant(by word: String) -> Bool { id == word || name == CloudOwner.label(of: word) }
}
