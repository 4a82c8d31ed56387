import NIOCore
import Testing

@testable import TLS

@Suite struct RejectionRateTests {
    @Test func aFloodGetsOneLineASecondAndHidesNoOtherReason() {
        var rate = RejectionRate()
        let start = NIODeadline.uptimeNanoseconds(1)
        let lines = (0..<1000).compactMap { _ in rate.admit(.plainText, at: start) }
        #expect(lines == Array(repeating: 0, count: 10))
        #expect(rate.admit(.expired, at: start) == 0)
        #expect(rate.admit(.plainText, at: start + .seconds(1)) == 990)
        #expect(rate.admit(.plainText, at: start + .seconds(1)) == nil)
    }
}
