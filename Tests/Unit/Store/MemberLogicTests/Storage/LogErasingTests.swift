import Foundation
import Raft
import StateMachine
import Testing

@testable import Storage

@Suite struct LogErasingTests {
    private func entry(_ index: UInt64, _ text: String) -> Entry {
        Entry(term: Term(1), index: LogIndex(index), payload: bytes(String(repeating: text, count: 50)))
    }

    @Test(arguments: [60, 57] as [UInt64])
    func appliedEntriesLeaveAllFilesAndLaterOnesStay(applied: UInt64) throws {
        let directory = try TemporaryDirectory()
        let data = directory.file("data")
        func open() throws -> (MemberStorage, MemberRecovery) {
            try MemberStorage.open(
                dataDirectory: data, newIdentity: MemberIdentity(clusterID: 1, memberID: MemberID(1)), logFileSize: 4096
            )
        }
        func holdsSecret() throws -> Bool {
            try contents(of: data + "/member/log/records").values.contains { $0.range(of: Data("secret".utf8)) != nil }
        }
        let all = (1...60 as ClosedRange<UInt64>).map { entry($0, $0 <= applied ? "secret" : "sealed") }
        let hardState = HardState(term: Term(1), vote: MemberID(1), commit: LogIndex(60))
        do {
            let (storage, _) = try open()
            for entry in all { try storage.log.append(hardState: hardState, entries: [entry]) }
            let state = try StateDatabase(storage.states.files)
            try state.commit(applied: LogIndex(applied), term: Term(1), configuration: ConfState(voters: [MemberID(1)]))
            try state.flush()
            // One old file is now ready to be used again, and others wait for that.
            try storage.log.truncatePrefix(upTo: LogIndex(40))
            try storage.log.prepareFiles()
        }
        #expect(try holdsSecret())

        let files = DataDirectory(data, walDirectory: nil)
        // The second round is that of a crash just before the order was removed.
        for _ in 0..<2 {
            try files.orderErasingOfLog()
            #expect(try open().1.log.entries == Array(all[Int(applied)...]))
            #expect(try !holdsSecret() && !files.isLogToBeErased)
        }
        try open().0.log.append(hardState: nil, entries: [entry(61, "next")])
        let log = try open().1.log
        #expect(log.entries == all[Int(applied)...] + [entry(61, "next")])
        #expect(log.base.index == LogIndex(applied) && log.hardState == hardState && log.notices.isEmpty)
    }
}
