import Foundation
import Testing

@testable import Storage

@Suite struct LogFileSupplyTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory() }

    /// The log's thread takes files and gives them back while another makes them ready: none may be made ready that the log is in.
    @Test func noFileIsMadeReadyTwice() throws {
        let supply = LogFileSupply(directory: directory.path, last: 0, size: 4096)
        let ended = DispatchSemaphore(value: 0)
        let worker = Thread {
            while !Thread.current.isCancelled { do { try supply.work() } catch { Issue.record(error) } }
            ended.signal()
        }
        worker.start()
        defer {
            worker.cancel()
            ended.wait()
        }
        var taken: [LogSegment] = []
        for number in 1...3_000 as ClosedRange<UInt64> {
            let (segment, file) = try supply.claimNextFile(withRoomFor: 100)
            #expect(segment.number == number)
            try file.write(bytes("mine \(number)"), at: 0)
            taken.append(segment)
            if taken.count == 3 { supply.takeBack([taken.removeFirst()]) }
            for segment in taken {
                let mark = bytes("mine \(segment.number)")
                #expect(try Files.read(segment.path, upTo: mark.count) == mark, "file \(segment.number) is another's")
            }
        }
    }
}
