import Replica
import Testing
import Transport

@testable import MemberRuntime

@Suite struct RunNumberTests {
    @Test func aRunIsNumberedByTheClockAndPastEveryEarlierRunIfThatWentBack() {
        #expect(RunNumber.next(wallMicroseconds: 5_000_000, last: nil) == 5_000_000)
        #expect(RunNumber.next(wallMicroseconds: 5_000_000, last: 4_999_999) == 5_000_000)
        // A million requests a second for twelve days.
        #expect(RunNumber.next(wallMicroseconds: 5_000_000, last: 5_000_000) > 12 * 86_400 * 1_000_000)
        #expect(RunNumber.next(wallMicroseconds: 0, last: 1 << 50) > 1 << 50)
    }

    @Test func handshakeAndLogCountTheSameVersions() {
        #expect(PeerProtocol.version == ProtocolVersion.current.rawValue)
    }
}
