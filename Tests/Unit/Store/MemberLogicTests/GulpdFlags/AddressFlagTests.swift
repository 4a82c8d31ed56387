import HostPort
import Testing

@testable import GulpdFlags

@Suite struct AddressFlagTests {
    @Test func anAddressFlagKeepsItsReleasedSpellings() {
        let accepted = ["h:0", "[h]:1", "[fe80::1%eth0]:1"].map { HostAndPort(flag: $0)?.description }
        #expect(accepted == ["h:0", "h:1", "[fe80::1%eth0]:1"])
        for text in ["h", "[::1]", ":1", "::1:1", "[::1:1", "h:", "h h:1", "[h]x:1"] {
            #expect(HostAndPort(flag: text) == nil, "\(text)")
        }
    }

    @Test func anOptionalPortMayBeMissingButNotZero() {
        let ports = ["h", "[::1]", "h:7", "h:0", "h:", "::1"].map { HostAndPort(flag: $0, isPortOptional: true)?.port }
        #expect(ports == [0, 0, 7, nil, nil, nil])
    }
}
