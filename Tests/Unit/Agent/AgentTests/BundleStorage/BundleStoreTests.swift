import AgentAPI
import AgentCore
import Digests
import Foundation
import LocalNode
import Logging
import Testing

@testable import Agent

@Suite struct BundleStoreTests {
    @Test func aCopyThatWasWrittenToIsReadAgainBeforeItIsVouchedFor() throws {
        let data = try DataDirectory(NSTemporaryDirectory() + "shelf-\(UUID().uuidString)")
        defer { try? removeIfPresent(data.path) }
        try data.write(ClusterNote(id: "one"))
        let storage = BundleStore(data, logger: Logger(label: "test"))
        let digest = Digest.sha256([1, 2, 3]).hexadecimal
        #expect(try storage.promiseIntact(among: [digest]).isEmpty)
        _ = try storage.write(.with { ($0.digest, $0.total, $0.data) = (digest, 3, Data([1, 2, 3])) })
        #expect(try storage.promiseIntact(among: [digest]) == [digest])
        try replaceFile("\(data.path)/files/one/\(digest)", [1, 2, 4])
        #expect(try storage.promiseIntact(among: [digest]).isEmpty)
        #expect(try storage.takeStock() == [digest: 0])
    }
}
