import CloudModel
import ClusterPlanning
import LaunchModel

/// The clouds that this computer keeps for `megam clusters`, with their credentials.
struct KeptClouds {
    private struct Entry: Record {
        var cloud: Cloud
        var credentials: CloudCredentials
    }

    private let files: KeptFiles<Entry>
    private let clusters: KeptFiles<ClusterRecord>

    init(_ environment: [String: String]) throws {
        files = try KeptFiles("clouds", environment)
        clusters = try KeptFiles("clusters", environment)
    }

    func keep(_ cloud: Cloud, _ credentials: CloudCredentials) throws {
        try files.write(Entry(cloud: cloud, credentials: credentials).json, to: files.path(cloud.name))
    }

    func read(_ name: String) throws -> (cloud: Cloud, credentials: CloudCredentials)? {
        try files.read(name).map { ($0.cloud, $0.credentials) }
    }

    func list() throws -> [Cloud] { try files.list().map(\.cloud) }

    /// Refuses while a cluster is in the cloud, because its destruction needs the credentials.
    func remove(_ name: String) throws {
        guard try read(name) != nil else {
            throw CommandFailure(.failed, "this computer keeps no cloud \(name); megam clouds list --here shows them")
        }
        if let cluster = try clusters.list().first(where: { $0.cloud.name == name }) {
            throw CommandFailure(
                .failed, "the cluster \(cluster.name) is in the cloud \(name); megam clusters destroy deletes it")
        }
        try files.remove(name)
    }
}
