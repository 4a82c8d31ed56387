import AgentCore
import LaunchModel
import Testing

@Suite struct DiskSpaceTests {
    private func judge(_ free: Int64, ofMiB all: Int64, inodes: DiskSpace.Amount = (0, 0), after last: FullDisk? = nil)
        -> FullDisk?
    {
        DiskSpace.fullDisk(among: [DiskSpace(path: "/", bytes: (free << 20, all << 20), inodes: inodes)], after: last)
    }

    @Test func smallLargeAndUnlimitedDisksAreNotFull() {
        #expect(judge(1, ofMiB: 16) == nil)
        #expect(judge(2_000, ofMiB: 1_000_000, inodes: (30_000, 60_000_000)) == nil)
        #expect(judge(0, ofMiB: 0) == nil)
    }

    @Test func aFullDiskStaysTheSameUntilClearlyMoreIsFree() throws {
        let full = try #require(judge(1_000, ofMiB: 30_000))
        for free: Int64 in [0, 1_100, 1_535] { #expect(judge(free, ofMiB: 30_000, after: full) == full) }
        #expect(judge(1_536, ofMiB: 30_000, after: full) == nil)
    }

    @Test func inodesRunOutToo() {
        #expect(judge(16, ofMiB: 16, inodes: (4, 100))?.lacksInodes == true)
    }
}
