import FairShares
import Testing

private func takeAll(of shares: Shares, for holder: String) -> [Shares.Slot] {
    var slots: [Shares.Slot] = []
    while slots.count < 1_000, let slot = shares.take(for: holder) { slots.append(slot) }
    return slots
}

@Test func eachGreedyHolderLeavesHalfOfWhatItFinds() {
    let shares = Shares(each: 8, assured: 0)
    let held = ["a", "b", "c", "d", "e", "f"].map { takeAll(of: shares, for: $0) }
    #expect(held.map(\.count) == [8, 4, 2, 1, 1, 0])
}

@Test func anAssuredShareOutlastsThePool() {
    let shares = Shares(each: 8, assured: 2)
    let held = ["a", "b", "c", "d", "e", "f"].map { takeAll(of: shares, for: $0) }
    #expect(held.map(\.count) == [8, 4, 2, 2, 2, 2])
}

@Test func aDroppedSlotIsFreeAgain() {
    let shares = Shares(each: 8, assured: 0)
    var held = takeAll(of: shares, for: "a")
    held.removeLast(6)
    #expect(takeAll(of: shares, for: "b").count == 7)
    #expect(held.count == 2)
}
