import Foundation
import Replica
import Testing

@testable import MemberRuntime
@testable import Storage

@Suite struct FlushThreadTests {
    @Test func aFlushTakesAThirdOfTheTimeThatItsWritesTookAndHalfASecondAtMost() {
        let full = FlushPolicy().bytes
        func duration(afterFillingFor nanoseconds: Int64) -> Int64 {
            FlushPace(bytes: full, nanoseconds: nanoseconds).nanoseconds(for: full)
        }
        #expect(duration(afterFillingFor: 0) == 0)
        #expect(duration(afterFillingFor: 375_000_000) == 125_000_000)
        #expect(duration(afterFillingFor: .max) == 500_000_000)
    }

    /// It must not suspend. All databases share one thread for flushes, so other tests may block every thread that could resume it.
    @Test func aPacedFlushWaitsUntilAFurtherJobComes() throws {
        let directory = FileManager.default.temporaryDirectory.path + "/gulp-flush-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let files = try StateFiles(path: directory)
        let state = try StateDatabase(files)
        let record = [UInt8](repeating: 1, count: 4_000)
        for main in Int64(1)...1_000 { state.append(Revision(main: main), tombstone: false, record: record) }
        try state.commit(applied: LogIndex(5), term: Term(1), configuration: ConfState())
        let flushes = FlushThread(consensus: StageWorker(), fail: { Issue.record("\($0)") })
        let thread = WorkerThread(name: "flush") { flushes.run() }
        func tableBytes() throws -> Int {
            try Files.list(directory).first { $0.hasSuffix(".sst") }.map { try Files.size(of: directory + "/" + $0) }
                ?? 0
        }

        // The first write goes at once, and the second would wait for days.
        flushes.request(state.flusher, pace: FlushPace(bytesPerSecond: 1))
        let deadline = ContinuousClock.now + .seconds(120)
        while try tableBytes() == 0, .now < deadline { usleep(20_000) }
        #expect((1...2 << 20).contains(try tableBytes()))
        #expect(try files.durableApplied().index == .zero)

        flushes.waitUntilIdle()
        #expect(try files.durableApplied().index == LogIndex(5))
        flushes.stop(final: files)
        thread.join()
    }
}
