import EtcdClient
import Trust

/// Whether a cluster is secure, and what its authority has admitted.
public struct ClusterSecurity: Codable, Hashable, Sendable {
    public enum State: String, Codable, Sendable, CaseIterable {
        case open
        /// `gulpctl secure` has begun, and has not finished.
        case securing
        case secure
    }

    /// The role that a machine's join URL has given it.
    public enum Role: String, Codable, Sendable, CaseIterable {
        /// It may vote, and holds the cluster's keys.
        case voter
        case worker
    }

    public var state: State
    /// The machines by name, also those without an agent.
    public var admitted: [String: Role]

    /// Reads it from the store.
    public init(reading client: EtcdClient) async throws {
        admitted = [:]
        guard let stage = try await client.trustState()?.stage else {
            state = .open
            return
        }
        state = stage == .secure ? .secure : .securing
        for record in try await client.trustRecords(MachineRecord.self, in: .prefix(TrustKeys.machines)) {
            admitted[record.machine.name] = record.machine.role == .voter ? .voter : .worker
        }
    }
}
