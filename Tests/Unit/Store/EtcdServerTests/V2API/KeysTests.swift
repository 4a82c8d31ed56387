import EtcdAPI
import EtcdClient
import Foundation
import Testing

@testable import V2API

private let tree = Tree(prefix: "/_v2")

private func path(_ text: String) throws -> NodePath {
    try #require(NodePath(names: text.utf8.split(separator: .slash)))
}

private func record(_ key: [UInt8]) -> KeyValue {
    WatchEvent(Mvccpb_Event.with { $0.kv.key = Data(key) }).kv
}

@Suite struct NodeTests {
    @Test func theStoredFormatDoesNotChange() throws {
        let file = Node(
            path: try path("/a"), isDirectory: false, value: Array("x\ny".utf8),
            lifetime: Lifetime(seconds: 30, endMilliseconds: 1_893_553_445_412), action: .update, createdIndex: 4)
        #expect(file.stored.text == "v2 file update 4 30 1893553445412\nx\ny")
        #expect(Node(path: file.path, stored: file.stored) == file)
        #expect(Node(path: file.path, isDirectory: true).stored.text == "v2 directory - 0 - -\n")
        #expect(tree.key(of: try path("/a/b")).text == "/_v2/a/b/")
    }

    @Test(arguments: [(-60_000, 30), (0, 30), (1, 30), (29_001, 1), (90_000, 1)] as [(Int64, Int64)])
    func theShownTTLStaysWithinItsBoundsOnAnyClock(now: Int64, shown: Int64) {
        #expect(Lifetime(seconds: 30, endMilliseconds: 30_000).shownSeconds(nowMilliseconds: now) == shown)
    }
}

@Suite struct TimersTests {
    private func timer(_ name: String, due: Int64, index: Int64 = 1) -> Timers.Timer {
        let node = Node(path: .root, isDirectory: false, modifiedIndex: index)
        return Timers.Timer(key: Array(name.utf8), node: node, dueMilliseconds: due)
    }

    @Test func aTimerIsNeverEarlyAndStaysDueUntilItIsFinished() {
        var timers = Timers()
        let early = timer("a", due: 1001)
        let late = timer("b", due: 2000)
        timers.start(late)
        timers.start(early)
        #expect(timers.due(at: 1000, limit: 9) == [])
        #expect(timers.due(at: 5000, limit: 9) == [early])
        #expect(timers.due(at: 5000, limit: 9) == [early])
        timers.finish(early)
        #expect(timers.due(at: 5000, limit: 9) == [late])
    }

    @Test func aWriteDuringTheRemovalKeepsItsTimer() {
        var timers = Timers()
        let old = timer("a", due: 0)
        let new = timer("a", due: 9000, index: 2)
        timers.start(old)
        timers.start(new)
        timers.finish(old)
        #expect(timers.count == 1 && timers.due(at: 8999, limit: 9) == [])
        #expect(timers.due(at: 9000, limit: 9) == [new])
    }

    @Test func aTimerThatStartsInThePastIsNotLost() {
        var timers = Timers()
        #expect(timers.due(at: 5000, limit: 9) == [])
        timers.start(timer("a", due: 0))
        #expect(timers.due(at: 5250, limit: 9).count == 1)
    }
}

@Suite struct ListingTests {
    @Test(arguments: [("big", false), ("_big", true)])
    func aSubtreeThatIsLeftOutIsNotRead(name: String, isRecursive: Bool) throws {
        let paths = ["/A", "/\(name)", "/z"] + (0..<2000).map { "/\(name)/\($0)" }
        let keys = try paths.map { tree.key(of: try path($0)) }.sorted { $0.lexicographicallyPrecedes($1) }
        var listing = Listing(of: Node(path: .root, isDirectory: true), in: tree, isRecursive: isRecursive)
        var readCount = 0
        while let range = listing.unread {
            let rest = keys.drop { $0.lexicographicallyPrecedes(range.key) }
            let page = rest.prefix(Int(listing.pageKeys))
            readCount += page.count
            try listing.add(page.map(record), hasMore: page.count < rest.count)
        }
        #expect(readCount == 65)
        #expect(listing.json(nowMilliseconds: 0).line.text.contains(#""key":"/z""#))
    }
}
