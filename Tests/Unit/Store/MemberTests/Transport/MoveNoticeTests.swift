import NIOCore
import Raft
import SeededRandom
import Testing

@testable import Transport

struct MoveNoticeTests {
    private func encoded(newURLs: [String]) -> (hello: Hello, bytes: ByteBuffer) {
        var hello = Hello(clusterID: 0, from: MemberID(1), to: .none, kind: .query)
        hello.move = MoveNotice(clusterID: 7, formerURLs: ["http://old:1"], newURLs: newURLs)
        hello.move?.asksToBeDialled = true
        var bytes = ByteBuffer()
        hello.encode(into: &bytes)
        return (hello, bytes)
    }

    @Test func aQueryCarriesTheNoticeUnlessThatIsTooLong() throws {
        for length in [1, 940, 941, 5000] {
            var (hello, bytes) = encoded(newURLs: [String(repeating: "x", count: length)])
            if length > 940 { hello.move = nil }
            #expect(try Hello.decode(&bytes) == hello)
        }
    }

    @Test func aDamagedNoticeLeavesAPlainQueryOrAnotherNotice() throws {
        var random = SplitMix64(seed: 1)
        let whole = encoded(newURLs: ["http://new:1", "http://new:2"]).bytes
        let noticeStart = 39
        for _ in 0..<5000 {
            var bytes = whole
            let place = Int.random(in: noticeStart..<whole.readableBytes, using: &random)
            bytes.setInteger(UInt8.random(in: 0...255, using: &random), at: place)
            #expect(try Hello.decode(&bytes)?.from == MemberID(1))
        }
    }
}
