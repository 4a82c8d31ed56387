import CLinux
import Logging

/// Reads the runs' reports in batches. The pause between two batches saves wake-ups, and limits the rate of each run.
struct Receiver {
    private static let shortestPauseMilliseconds = 50
    private static let longestPauseMilliseconds = 250
    /// Half of the datagrams that Linux queues for a socket by default (`net.unix.max_dgram_qlen`).
    private static let wantedDepth = 5
    private static let mostRounds = 16

    private let sockets: MetricSockets
    private let logger: Logger
    private var events = [epoll_event](repeating: epoll_event(), count: 1_024)
    private var buffer = [UInt8](repeating: 0, count: MetricSocket.mostDatagramBytes)
    private var pauseMilliseconds = shortestPauseMilliseconds
    /// nil if the last batch was empty. The caller then waits for the sockets' poller.
    private(set) var pausesUntil: Int64?

    init(_ sockets: MetricSockets, logger: Logger) {
        self.sockets = sockets
        self.logger = logger
    }

    /// Returns the next pause. It is long only on a crowded node, and only while no socket's queue gets over half full.
    ///
    /// - Parameter depth: the most datagrams that waited at one socket after the pause `last`.
    static func pause(after last: Int, depth: Int, sockets: Int) -> Int {
        let longest = min(longestPauseMilliseconds, sockets / 8, last + last / 2)
        return max(shortestPauseMilliseconds, min(longest, last * wantedDepth / max(1, depth)))
    }

    /// Reads in rounds. One question to the poller costs less than one more read at each socket to see it empty.
    mutating func receive(at now: Int64) {
        var rounds = 0
        while rounds < Self.mostRounds, readOneOfEach(at: now) { rounds += 1 }
        pauseMilliseconds = Self.pause(after: pauseMilliseconds, depth: rounds, sockets: sockets.count)
        pausesUntil = rounds > 0 ? uptimeMilliseconds() + Int64(pauseMilliseconds) : nil
    }

    /// Returns false if no datagram waited.
    private mutating func readOneOfEach(at now: Int64) -> Bool {
        let count = Int(epoll_wait(sockets.poller, &events, CInt(events.count), 0))
        guard count > 0 else { return false }
        // The table never shrinks, and a socket joins it and the poller under one lock.
        let table = sockets.byDescriptor
        for event in events[..<count] {
            guard let socket = table[Int(event.data.fd)], socket.receive(into: &buffer, at: now) else { continue }
            logger.warning(
                "dropping metrics of a run: send lines NAME NUMBER, with up to \(Gauges.mostNames) names that are not built in",
                metadata: ["directory": "\(socket.directory)"])
        }
        return true
    }
}
