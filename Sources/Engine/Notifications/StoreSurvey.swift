import EtcdClient
import Incidents
import Voters

/// The answers of the store's members about themselves.
struct StoreSurvey: Sendable {
    private(set) var store = Surroundings.Store()
    /// All members' URLs.
    private(set) var endpoints: [EtcdEndpoint] = []
    /// Whether the store has answered, and takes writes.
    private(set) var isWritable = false

    /// - Parameter last: its facts stay if the store does not answer.
    init(_ client: EtcdClient, after last: StoreSurvey?) async {
        guard let members = try? await client.members() else {
            store = last?.store ?? store
            endpoints = last?.endpoints ?? []
            return
        }
        let voters = members.filter { !$0.isLearner }
        endpoints = members.flatMap { $0.clientURLs + $0.peerURLs }.compactMap { try? EtcdEndpoint($0) }
        store.voters = voters.map(\.label).sorted()
        store.wantedVoters = (try? await VoterStatus(reading: client))?.wanted ?? voters.count
        for voter in voters {
            guard let status = await client.status(of: voter) else {
                store.silent.append(voter.label)
                continue
            }
            if status.isSick {
                store.sick.append(voter.label)
            } else if status.leader == 0 {
                store.cutOff.append(voter.label)
            }
            guard status.quotaBytes > 0,
                store.quotaBytes == 0 || status.quotaBytes - status.databaseBytes < store.quotaBytes - store.usedBytes
            else { continue }
            store.usedBytes = status.databaseBytes
            store.quotaBytes = status.quotaBytes
        }
        store.silent.sort()
        store.sick.sort()
        store.cutOff.sort()
        isWritable = (try? await client.alarms())?.contains { $0.kind == .noSpace } != true
    }
}
