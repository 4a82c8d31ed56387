import EtcdClient
import Incidents
import LaunchModel

/// The operations on incidents, channels and forecasts of losses.
///
/// `megam` has one implementation of this protocol for the store and one for a gateway. The gateway answers from its live
/// view, with the same functions and its caller's ``Reader``. An organisation of nil stands for the admins.
package protocol IncidentAccess: Sendable {
    /// Lists incidents, the newest first.
    func incidents(all: Bool) async throws -> [IncidentReport]
    func incident(_ id: Int) async throws -> IncidentReport
    /// 0 seconds end a silence.
    func silence(_ id: Int, seconds: Int) async throws -> IncidentReport
    func channels() async throws -> [ListedChannel]
    /// Stores a channel together with a test message.
    func addChannel(_ order: ChannelOrder) async throws -> TestedChannel
    func testChannel(_ name: String, organisation: String?) async throws -> TestedChannel
    func removeChannel(_ name: String, organisation: String?) async throws -> ListedChannel
    /// - Parameter names: nodes and zones.
    func forecast(lossOf names: [String]) async throws -> LossForecast
    func status() async throws -> ClusterStatus
}

/// Says whose assemblies and incidents somebody may see.
package enum Reader: Sendable {
    case admin
    case member(of: Set<String>)

    package var isAdmin: Bool { if case .admin = self { true } else { false } }

    /// - Parameter organisation: nil for the cluster's own things.
    package func sees(_ organisation: String?) -> Bool {
        guard case .member(let names) = self else { return true }
        return organisation.map(names.contains) ?? false
    }

    package func sees(_ incident: Incident) -> Bool {
        guard case .member(let names) = self else { return true }
        return names.contains(where: incident.concerns)
    }

    package func sees(assembly: String, in inventory: Inventory) -> Bool {
        isAdmin
            || (inventory.specifications[assembly] != nil
                && sees(inventory.organisations[assembly] ?? Ownership.standard))
    }
}

extension LaunchStore: IncidentAccess {
    func book(_ ranges: [KeyRange]) async throws -> IncidentView {
        var book = IncidentView()
        for range in ranges {
            for kv in try await client.get(range).kvs {
                book.apply(kv.keyText, kv.value, created: kv.createRevision, modified: kv.modRevision)
            }
        }
        return book
    }
}
