import Raft
import Testing

@testable import MemberRuntime

@Suite struct CatchUpInboxTests {
    let entry = Entry(term: Term(1), index: LogIndex(1), payload: [UInt8](repeating: 0, count: 1 << 20))

    @Test func entriesDoNotPileUpBehindASlowDisk() throws {
        let inbox = CatchUpInbox()
        for _ in 0..<60 { inbox.add([entry]) }
        #expect(try inbox.drain().entries.count == 60)
        for _ in 0..<70 { inbox.add([entry]) }
        #expect(throws: TransferError.slowSpool) { try inbox.drain() }
    }

    @Test func noEntryOfALaterLeaderGetsThrough() {
        let inbox = CatchUpInbox()
        inbox.close(.cancelled)
        inbox.add([entry])
        #expect(throws: TransferError.cancelled) { try inbox.drain() }
        #expect(throws: TransferError.cancelled) { try inbox.sleep(until: .now + .seconds(3600)) }
    }
}
