import Synchronization
import Testing

@testable import Authentication

@Suite struct PasswordTests {
    private func accepts(_ given: String, for chosen: String) -> Bool {
        Password(given).matches(Password(chosen).hash(cost: 4), decoyCost: 4)
    }

    @Test(arguments: ["", "secret", "pässwört ✓", "a\0b"]) func aPasswordMatchesOnlyItsOwnHash(_ text: String) {
        #expect(accepts(text, for: text))
        #expect(!accepts(text + "x", for: text))
    }

    @Test func aNULDoesNotEndAPassword() {
        #expect(!accepts("a", for: "a\0b"))
        #expect(!accepts("a\0c", for: "a\0b"))
        #expect(!accepts("a\0", for: "a"))
    }

    @Test func theFirst72BytesCount() {
        let start = String(repeating: "x", count: 71)
        #expect(!accepts(start + "a", for: start + "b"))
        #expect(accepts(start + "a" + String(repeating: "y", count: 1000), for: start + "a"))
    }

    @Test func hashesHaveEtcdsFormAndANewSaltEach() throws {
        let hash = try #require(Password("secret").hash(cost: 5))
        #expect(hash.starts(with: "$2a$05$".utf8) && Password.cost(of: hash) == 5)
        #expect(Password("secret").hash(cost: 5) != hash)
        #expect(Password("secret").hash(cost: 3) == nil)
    }

    /// The second entry is the DES hash of the password, which the system's library would accept.
    @Test(arguments: [nil, "abJnggxhB/yWI", "", "*0", "$2a$04$" + String(repeating: "!", count: 53)])
    func onlyABcryptHashMatches(_ stored: String?) {
        #expect(!Password("password").matches(stored.map { Array($0.utf8) }, decoyCost: 4))
    }

    @Test func aPasswordIsNeverPrinted() {
        var dumped = ""
        dump(Password("hunter2"), to: &dumped)
        #expect("\(Password("hunter2")) \(dumped)" == "(a password) - (a password)\n")
    }
}

@Suite struct HashingQueueTests {
    /// A queue whose threads run only when the test says so.
    private final class Bench: Sendable {
        private let threads = Mutex<[@Sendable () -> Void]>([])
        private let events = Mutex<[String]>([])

        func queue(capacity: Int) -> HashingQueue {
            HashingQueue(capacity: capacity, threads: 2) { [self] body in threads.withLock { $0.append(body) } }
        }

        @discardableResult func submit(_ job: String, to queue: HashingQueue) -> HashingQueue.Ticket {
            queue.submit(
                from: String(job.prefix(1)), work: { [self] in events.withLock { $0.append(job) } },
                refuse: { [self] in events.withLock { $0.append("refused \(job)") } })
        }

        func run() -> (threads: Int, events: [String]) {
            let started = threads.withLock { exchange(&$0, with: []) }
            for body in started { body() }
            return (started.count, events.withLock { exchange(&$0, with: []) })
        }
    }

    @Test func sourcesTakeTurnsOnABoundedNumberOfThreads() {
        let bench = Bench()
        let queue = bench.queue(capacity: 10)
        for job in ["a1", "a2", "a3", "b1", "c1", "b2"] { bench.submit(job, to: queue) }
        #expect(bench.run() == (2, ["a1", "b1", "c1", "a2", "b2", "a3"]))
        bench.submit("a4", to: queue)
        #expect(bench.run() == (1, ["a4"]))
    }

    @Test func aFullQueueRefusesTheSourceThatHasMost() {
        let bench = Bench()
        let queue = bench.queue(capacity: 3)
        for job in ["a1", "a2", "a3", "a4", "b1"] { bench.submit(job, to: queue) }
        #expect(bench.run().events == ["refused a4", "refused a3", "a1", "b1", "a2"])
    }

    @Test func aCancelledJobIsNotRunAndFreesItsPlace() {
        let bench = Bench()
        let queue = bench.queue(capacity: 2)
        let tickets = ["a1", "b1"].map { bench.submit($0, to: queue) }
        queue.cancel(tickets[0])
        bench.submit("b2", to: queue)
        #expect(bench.run().events == ["b1", "b2"])
    }
}
