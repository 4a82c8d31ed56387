import Foundation
import NIOPosix
import Storage
import Synchronization
import Testing

@testable import MemberRuntime

/// A worker that notes what it is given, where, and whether two turns ever ran at once.
private final class Worker: TurnWorker {
    struct Notes: Sendable {
        var events: [Int] = []
        /// For each turn that had events, whether it was on the worker's own thread.
        var ownTurns: [Bool] = []
        var idleTurns = 0
        var overlaps = 0
    }

    static let stop = -1
    static let long = 1_000_000_000
    let notes: Notebook
    /// Handed out after each turn.
    var nextTurn: @Sendable () -> Int64 = { .max }
    private var isWorking = false
    private let ownThread: pthread_t

    final class Notebook: Sendable {
        let notes = Mutex(Notes())
        var current: Notes { notes.withLock { $0 } }
    }

    /// Made on its own thread.
    init(_ notes: Notebook) {
        self.notes = notes
        ownThread = pthread_self()
    }

    func isLong(_ events: [Int]) -> Bool { events.contains(Worker.long) }

    func turn(_ events: inout [Int]) -> Int64? {
        let overlaps = isWorking
        isWorking = true
        let isOwn = pthread_equal(pthread_self(), ownThread) != 0
        let stops = events.contains(Worker.stop)
        notes.notes.withLock { notes in
            if overlaps { notes.overlaps += 1 }
            if events.isEmpty { notes.idleTurns += 1 } else { notes.ownTurns.append(isOwn) }
            notes.events += events.filter { $0 != Worker.stop }
        }
        isWorking = false
        return stops ? nil : nextTurn()
    }
}

extension StageWorker {
    fileprivate func whileClaimed(_ body: () -> Void) {
        claim()
        body()
        runClaimed()
    }
}

@Suite struct StageWorkerTests {
    private let workplace = StageWorker<Worker>()
    private let notebook = Worker.Notebook()

    private func start(nextTurn: @escaping @Sendable () -> Int64 = { .max }) -> WorkerThread {
        let thread = WorkerThread(name: "worker") { [workplace, notebook] in
            let worker = Worker(notebook)
            worker.nextTurn = nextTurn
            workplace.run(worker)
        }
        waitUntil { notebook.current.idleTurns > 0 }
        waitUntilAtRest()
        return thread
    }

    private func waitUntilAtRest() { waitUntil { workplace.withIdleWorker { _ in true } == true } }

    private func waitUntil(_ condition: () -> Bool) {
        let end = monotonicNanoseconds() + 30_000_000_000
        while !condition(), monotonicNanoseconds() < end { usleep(200) }
        #expect(condition())
    }

    @Test func enqueueUsesTheWorkersThreadAndRunOrEnqueueTheCallers() {
        let thread = start()
        workplace.enqueue(1)
        waitUntil { notebook.current.events == [1] }
        // Its thread may not be back at rest yet; then it does this, too.
        waitUntilAtRest()
        workplace.runOrEnqueue(2)
        #expect(notebook.current.events == [1, 2])
        #expect(notebook.current.ownTurns == [true, false])
        workplace.enqueue(Worker.stop)
        thread.join()
    }

    @Test func aClaimantRunsTheTurnAtTheEnd() {
        let thread = start()
        workplace.whileClaimed {
            #expect(workplace.isClaimedByCaller)
            workplace.enqueue(1)
            usleep(20_000)
            #expect(notebook.current.events.isEmpty)
        }
        #expect(!workplace.isClaimedByCaller)
        #expect(notebook.current.events == [1])
        #expect(notebook.current.ownTurns == [false])
        workplace.enqueue(2)
        waitUntil { notebook.current.events == [1, 2] }
        workplace.enqueue(Worker.stop)
        thread.join()
    }

    @Test func aClaimHoldsNoOtherThreadUp() {
        let thread = start()
        workplace.whileClaimed {
            let other = WorkerThread(name: "other") { [workplace] in
                #expect(!workplace.isClaimedByCaller)
                workplace.enqueue(1)
            }
            other.join()
            waitUntil { notebook.current.events == [1] }
            // And can wait for the worker's thread itself.
            workplace.enqueueAndWake(2)
            waitUntil { notebook.current.events == [1, 2] }
        }
        #expect(notebook.current.ownTurns == [true, true])
        workplace.enqueue(Worker.stop)
        thread.join()
    }

    @Test func nestedClaimsEachRunATurn() {
        let thread = start()
        workplace.whileClaimed {
            workplace.whileClaimed { workplace.enqueue(1) }
            #expect(notebook.current.events == [1])
            workplace.enqueue(2)
            usleep(20_000)
            #expect(notebook.current.events == [1])
        }
        #expect(notebook.current.events == [1, 2])
        #expect(notebook.current.ownTurns == [false, false])
        workplace.enqueue(Worker.stop)
        thread.join()
    }

    @Test func anEventLoopLeavesWhatMayBeLongToTheWorkersThread() async throws {
        let thread = start()
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        try await loop.submit { [workplace] in workplace.whileClaimed { workplace.enqueue(1) } }.get()
        #expect(notebook.current.ownTurns == [false])
        try await loop.submit { [workplace] in
            workplace.whileClaimed {
                workplace.enqueue(2)
                workplace.enqueue(Worker.long)
                workplace.enqueue(3)
            }
        }.get()
        waitUntil { notebook.current.events == [1, 2, Worker.long, 3] }
        waitUntilAtRest()
        try await loop.submit { [workplace] in workplace.runOrEnqueue(Worker.long) }.get()
        waitUntil { notebook.current.events == [1, 2, Worker.long, 3, Worker.long] }
        #expect(notebook.current.ownTurns == [false, true, true])
        // A thread that may wait does it itself.
        waitUntilAtRest()
        workplace.runOrEnqueue(Worker.long)
        #expect(notebook.current.ownTurns == [false, true, true, false])
        workplace.enqueue(Worker.stop)
        thread.join()
    }

    @Test func aTurnElsewhereCanCallTheWorkersThreadEarlier() {
        let next = NextTurn()
        let thread = start { next.due }
        let before = notebook.current.idleTurns
        next.due = monotonicNanoseconds() + 1_000_000
        workplace.runOrEnqueue(1)
        next.due = .max
        waitUntil { notebook.current.idleTurns > before }
        workplace.enqueue(Worker.stop)
        thread.join()
    }

    @Test func aWorkerThatStopsElsewhereIsLeftByItsThread() {
        let thread = start()
        workplace.runOrEnqueue(Worker.stop)
        thread.join()
        workplace.runOrEnqueue(5)
        #expect(workplace.drainMail() == [5])
        #expect(workplace.withIdleWorker { _ in true } == nil)
    }

    @Test func fromManyThreadsAllComesOnceAndInOrderAndNoTurnsOverlap() {
        let thread = start()
        let writers = (0..<4).map { writer in
            WorkerThread(name: "writer") { [workplace] in
                for number in 0..<5_000 {
                    let event = writer << 16 | number
                    switch number % 3 {
                    case 0: workplace.enqueue(event)
                    case 1: workplace.runOrEnqueue(event)
                    default: workplace.whileClaimed { workplace.enqueue(event) }
                    }
                    if number % 7 == 0 { _ = workplace.withIdleWorker { _ in true } }
                }
            }
        }
        for writer in writers { writer.join() }
        waitUntil { notebook.current.events.count == 20_000 }
        workplace.enqueue(Worker.stop)
        thread.join()
        let notes = notebook.current
        #expect(notes.overlaps == 0)
        for writer in 0..<4 {
            #expect(notes.events.filter { $0 >> 16 == writer }.map { $0 & 0xffff } == Array(0..<5_000))
        }
    }
}

private final class NextTurn: Sendable {
    private let value = Atomic(Int64.max)
    var due: Int64 {
        get { value.load(ordering: .relaxed) }
        set { value.store(newValue, ordering: .relaxed) }
    }
}
