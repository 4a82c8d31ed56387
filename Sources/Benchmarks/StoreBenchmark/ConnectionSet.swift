import CLinux
import Glibc

/// Connections that one thread serves.
final class ConnectionSet {
    let connections: [LoadConnection]
    private let poller: Int32
    /// The connections whose sockets are full. They resume when the socket is writable.
    private var heldUp: Set<Int> = []

    /// - Parameter endpoints: of the servers; connections go to them in turn.
    init(endpoints: [Endpoint], count: Int) throws {
        // With thousands of connections, each has little to do.
        connections = try (0..<count).map {
            try LoadConnection(to: endpoints[$0 % endpoints.count], places: count > 64 ? 64 : 16_384)
        }
        poller = epoll_create1(0)
        for (index, connection) in connections.enumerated() { watch(connection, index, EPOLL_CTL_ADD, forRoom: false) }
    }

    deinit { close(poller) }

    private func watch(_ connection: LoadConnection, _ index: Int, _ operation: Int32, forRoom: Bool) {
        var event = epoll_event()
        event.events = EPOLLIN.rawValue | (forRoom ? EPOLLOUT.rawValue : 0)
        event.data.u32 = UInt32(index)
        epoll_ctl(poller, operation, connection.descriptor, &event)
    }

    /// Sends what there is to send and takes what comes, until `step`, which is called each time round, says that it is enough.
    ///
    /// - Parameters:
    ///   - deadline: after which it is an error that it is not.
    ///   - pause: how long to wait for something to come, in nanoseconds.
    func serve(
        deadline: Int64, pause: () -> Int64 = { 100_000_000 }, until step: () throws -> Bool
    ) throws {
        var events = [epoll_event](repeating: epoll_event(), count: 64)
        while try !step() {
            for (index, connection) in connections.enumerated() {
                let isHeldUp = try !connection.flush()
                guard isHeldUp != heldUp.contains(index) else { continue }
                watch(connection, index, EPOLL_CTL_MOD, forRoom: isHeldUp)
                if isHeldUp { heldUp.insert(index) } else { heldUp.remove(index) }
            }
            let pause = pause()
            var time = timespec(tv_sec: Int(pause / 1_000_000_000), tv_nsec: Int(pause % 1_000_000_000))
            let count = epoll_pwait2(poller, &events, Int32(events.count), &time, nil)
            for event in events.prefix(max(0, Int(count))) { try connections[Int(event.data.u32)].receive() }
            guard now() < deadline else { throw BenchError("answers did not come in time") }
        }
    }

    /// Asks on all connections, again and again, until one answers: what was asked while there was no leader may be lost.
    func awaitFirst(_ method: Method, _ request: ProtoMessage) throws {
        var isAnswered = false
        for connection in connections { connection.onAnswer = { _, answer in if answer != nil { isAnswered = true } } }
        var asksAt: Int64 = 0
        func step() throws -> Bool {
            if now() >= asksAt {
                for connection in connections {
                    connection.send(request.bytes, at: try connection.open(method), ends: true)
                }
                asksAt = now() + 20_000_000
            }
            return isAnswered
        }
        try serve(deadline: now() + 60_000_000_000, pause: { 2_000_000 }, until: step)
    }
}
