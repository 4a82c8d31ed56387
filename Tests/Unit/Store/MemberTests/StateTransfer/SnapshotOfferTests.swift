import Storage
import Testing

@testable import MemberRuntime

@Suite struct SnapshotOfferTests {
    @Test func anOfferMayGrowButNotBeCut() {
        let offer = SnapshotOffer(id: SnapshotID(.max - 1), estimatedBytes: 7)
        #expect(SnapshotOffer.decode(offer.encoded + [1]) == offer)
        for size in offer.encoded.indices { #expect(SnapshotOffer.decode(Array(offer.encoded[..<size])) == nil) }
    }

    @Test func anyEstimateGivesALine() {
        let shares = [0, 1, 400, .max].map { ProgressLines.fields(bytes: 100, of: $0)["percent"]?.description }
        #expect(shares == [nil, "99", "25", "0"])
    }
}
