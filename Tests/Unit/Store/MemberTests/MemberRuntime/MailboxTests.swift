import Storage
import Testing

@testable import MemberRuntime

@Suite struct MailboxTests {
    @Test func aReaderTakesEverythingThatWaitsInOrder() {
        let mailbox = Mailbox<Int>()
        for number in 0..<100 { mailbox.enqueue(number) }
        var taken: [Int] = []
        mailbox.waitAndDrain(into: &taken, deadline: nil)
        #expect(taken == Array(0..<100))
    }

    @Test func aReaderWithADeadlineComesBackEmptyHanded() {
        let mailbox = Mailbox<Int>()
        var taken = [1]
        mailbox.waitAndDrain(into: &taken, deadline: monotonicNanoseconds() + 1_000_000)
        #expect(taken.isEmpty)
        mailbox.waitAndDrain(into: &taken, deadline: 0)
        #expect(taken.isEmpty)
    }

    @Test func postsOfSeveralThreadsAllArriveEachInItsOrder() {
        let mailbox = Mailbox<(Int, Int)>()
        let threads = (0..<4).map { writer in
            WorkerThread(name: "writer") { for number in 0..<5_000 { mailbox.enqueue((writer, number)) } }
        }
        var next = [0, 0, 0, 0]
        var taken: [(Int, Int)] = []
        while next.reduce(0, +) < 20_000 {
            mailbox.waitAndDrain(into: &taken, deadline: monotonicNanoseconds() + 120_000_000_000)
            if taken.isEmpty { break }
            for (writer, number) in taken {
                #expect(number == next[writer])
                next[writer] += 1
            }
        }
        for thread in threads { thread.join() }
        #expect(next == [5_000, 5_000, 5_000, 5_000])
    }
}
