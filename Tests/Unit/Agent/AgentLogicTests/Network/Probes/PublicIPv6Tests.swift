import Testing

@testable import Agent

@Suite struct PublicIPv6Tests {
    private let unfit = """
        00000000000000000000000000000001 01 80 10 80       lo
        fe800000000000000000000000000002 02 40 20 80     eth0
        fd000000000000000000000000000002 02 40 00 80     eth0
        20010db8000100000000000000000001 02 40 00 01     eth0
        20010db8000100000000000000000002 02 40 00 a0     eth0
        20010db8000000000000000000000001 03 40 00 80  docker0
        not a line

        """

    @Test func onlyALastingPublicAddressOfTheMachineGoesIntoDNS() {
        #expect(PublicIPv6.address(in: unfit) == nil)
        let lasting = """
            20010db80001000000000000000000ff 02 40 00 80     eth0
            20010db8000100000000000000000010 02 40 00 82     eth0
            """
        #expect(PublicIPv6.address(in: unfit + lasting) == "2001:db8:1::10")
    }
}
