import LaunchModel
import SeededRandom
import Testing

@testable import Deployments

/// A log together with the keys that its writes have left.
private struct Shelf {
    var log = DeploymentLog(stored: [])
    var pieces: [Int: DeploymentLogPiece] = [:]
    var count = 0

    var inOrder: [DeploymentLogPiece] { pieces.values.sorted { $0.offset < $1.offset } }

    /// Each line begins with its own number.
    mutating func append(padding: Int) {
        let text = "\(count) " + String(repeating: "x", count: padding)
        log.append(DeploymentLogPiece.Line(time: Timestamp(milliseconds: 0), step: .build, text: text))
        count += 1
    }

    mutating func flush() {
        while let write = log.nextWrite {
            if let dropped = write.dropped { pieces = pieces.filter { !dropped.contains($0.key) } }
            for piece in write.pieces {
                #expect(write.dropped?.contains(piece.offset) != true)
                pieces[piece.offset] = piece
            }
            log.markStored(write)
        }
    }

    /// Reads as a follower does, and returns the numbers of the lines.
    func follow() -> [Int] {
        let all = inOrder
        var numbers: [Int] = []
        var line = 0
        while true {
            let run = DeploymentLogPiece.consecutiveLines(in: all, from: line, atMost: 300)
            let read: [Int] = run.lines.compactMap { Int($0.text.prefix(while: \.isNumber)) }
            #expect(read == Array(run.offset..<(run.offset + run.lines.count)))
            numbers += read
            line = run.offset + run.lines.count
            if !run.hasMore { return numbers }
        }
    }
}

@Suite struct DeploymentLogTests {
    @Test func aSlowLogStaysWholeInFewKeys() {
        var storage = Shelf()
        for _ in 0..<600 {
            storage.append(padding: 10)
            storage.flush()
        }
        #expect(storage.follow() == Array(0..<600))
        #expect(storage.pieces.count < 40)
    }

    @Test(arguments: [1, 2, 3]) func aLongLogKeepsItsHeadAndItsEndThroughChangesOfLeader(seed: Int) {
        var random = SplitMix64(seed: UInt64(seed))
        var storage = Shelf()
        for _ in 0..<25 {
            for _ in 0..<(20 + random.next(below: 120)) { storage.append(padding: random.next(below: 3_000)) }
            storage.flush()
            #expect(storage.log.bytes <= DeploymentLimits.logBytes)
            if random.next(below: 6) == 0 { storage.log = DeploymentLog(stored: storage.inOrder) }
        }
        let numbers = storage.follow()
        let gaps = zip(numbers, numbers.dropFirst()).filter { $0.1 != $0.0 + 1 }
        #expect(numbers.first == 0)
        #expect(numbers.last == storage.count - 1)
        #expect(gaps.count == 1)
        #expect(DeploymentLog(stored: storage.inOrder).bytes == storage.log.bytes)
    }

    @Test func aNewLeaderGoesOnFromTheStoredMarks() {
        var storage = Shelf()
        storage.append(padding: 1)
        storage.log.buildOffsets = ["a": 7]
        storage.log.lastEvent = 3
        storage.flush()
        let resumed = DeploymentLog(stored: storage.inOrder)
        #expect(resumed.buildOffsets == ["a": 7])
        #expect(resumed.lastEvent == 3)
    }

    @Test func aBuildThatFloodsItsLogIsWrittenSlowly() {
        var storage = Shelf()
        #expect(storage.log.isDue(afterMilliseconds: 0))
        for round in 0..<4 {
            for _ in 0..<400 { storage.append(padding: 2_000) }
            if round < 3 { storage.flush() }
        }
        #expect(!storage.log.isDue(afterMilliseconds: 1_000))
        #expect(storage.log.isDue(afterMilliseconds: 200_000))
    }
}
