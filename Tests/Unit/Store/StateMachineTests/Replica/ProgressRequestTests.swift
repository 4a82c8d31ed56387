import StateMachine
import Testing

@testable import Replica

@Suite struct ProgressRequestTests {
    private func hub() throws -> (WatchHub, synced: WatchID, ahead: WatchID) {
        var hub = WatchHub(revision: 5)
        let synced = try hub.create(WatchRequest(key: [1])).get()
        let ahead = try hub.create(WatchRequest(key: [1], startRevision: 9)).get()
        return (hub, synced, ahead)
    }

    @Test func whoAsksAgainWhileItWaitsIsToldOnce() throws {
        var (hub, synced, ahead) = try hub()
        var requests = ProgressRequests<String>()
        for _ in 0..<10_000 { requests.add("a", behind: [synced, ahead]) }
        requests.add("b", behind: [synced])
        #expect(requests.takeAnswerable(hub) == ["b"])
        hub.cancel(ahead)
        #expect(requests.takeAnswerable(hub) == ["a"])
        #expect(requests.takeAnswerable(hub) == [])
        requests.add("a", behind: [synced])
        #expect(requests.takeAnswerable(hub) == ["a"])
    }

    @Test func aWatchThatCameBetweenTwoRequestsHoldsBothBack() throws {
        let (hub, synced, ahead) = try hub()
        var requests = ProgressRequests<String>()
        var blocked = ProgressRequests<String>()
        blocked.add("a", behind: [ahead])
        blocked.add("a", behind: [synced, ahead])
        #expect(blocked.takeAnswerable(hub) == [])
        requests.add("a", behind: [synced])
        requests.add("a", behind: [synced, ahead])
        #expect(requests.takeAnswerable(hub) == [])
    }
}
