import AgentAPI
import AgentCore
import Digests
import Foundation
import LocalNode
import Logging
import Testing

@testable import Agent

@Suite struct BundleShelfTests {
    @Test func aCopyThatWasWrittenToIsReadAgainBeforeItIsVouchedFor() throws {
        let data = try DataDirectory(NSTemporaryDirectory() + "shelf-\(UUID().uuidString)")
        defer { try? removeIfPresent(data.path) }
        try data.write(ClusterNote(id: "one"))
        let shelf = BundleShelf(data, logger: Logger(label: "test"))
        let digest = Digest.sha256([1, 2, 3]).hexadecimal
        #expect(try shelf.promiseIntact(among: [digest]).isEmpty)
        _ = try shelf.write(.with { ($0.digest, $0.total, $0.data) = (digest, 3, Data([1, 2, 3])) })
        #expect(try shelf.promiseIntact(among: [digest]) == [digest])
        try replaceFile("\(data.path)/files/one/\(digest)", [1, 2, 4])
        #expect(try shelf.promiseIntact(among: [digest]).isEmpty)
        #expect(try shelf.takeStock() == [digest: 0])
    }
}
