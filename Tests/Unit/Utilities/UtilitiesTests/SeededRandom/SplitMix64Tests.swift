import SeededRandom
import Testing

@Test func theSequenceOfASeedStaysAsItIs() {
    var random = SplitMix64(seed: 0)
    #expect(random.next() == 0xe220_a839_7b1d_cdaf)
    random.skip(1)
    #expect(random.next() == 0x06c4_5d18_8009_454f)
}
