import Foundation
import Logging
import MemberIdentity
import Raft
import Storage
import Testing

@testable import MemberRuntime
@testable import Transport

@Suite struct PeerDelegateTests {
    /// Messages that wait for consensus hold back the reading from a peer.
    @Test(arguments: [
        [PeerMessage.raft(Message(kind: .heartbeat, to: MemberID(1)))], [.response(id: 1, body: [1])], [],
    ])
    func theLoadOfMessagesEndsWhenConsensusTakesThem(messages: [PeerMessage]) throws {
        let directory = FileManager.default.temporaryDirectory.path + "/gulp-peer-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let (storage, _) = try MemberStorage.open(
            dataDirectory: directory, newIdentity: MemberIdentity(clusterID: 1, memberID: MemberID(1)))
        let pipeline = Pipeline()
        let delegate = PeerDelegate(
            pipeline: pipeline, calm: LowLoadDetector(), stateDirectory: storage.states, clusterID: ClusterID(1),
            members: [],
            roundTrips: Metrics().roundTrips, logger: Logger.silent)
        let backlog = Backlog(limit: 1) {}
        delegate.received(messages, from: MemberID(2), load: backlog.carry(10))
        #expect(backlog.bytes == 10)
        _ = pipeline.consensus.drainMail()
        #expect(backlog.bytes == 0)
    }
}
