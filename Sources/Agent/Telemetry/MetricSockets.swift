import AgentCore
import CLinux
import Glibc
import LaunchModel
import LocalNode
import Synchronization

/// Holds the sockets of a node's runs. A socket opens before its run starts, so that no early report is lost.
final class MetricSockets: Sendable {
    private struct State {
        var byInstance: [InstanceID: (key: RunKey, socket: MetricSocket)] = [:]
        var byDescriptor: [MetricSocket?] = []
        /// The runs that have a socket and were not seen up yet, with the time at which they lose it.
        var expected: [RunKey: Int64] = [:]
    }

    /// Becomes readable when a datagram waits.
    let poller: CInt
    private let data: DataDirectory
    private let state = Mutex(State())

    init(_ data: DataDirectory) throws(AgentError) {
        let poller = epoll_create1(CInt(EPOLL_CLOEXEC))
        guard poller >= 0 else { throw AgentError(cannot: "make", "a poller for metrics") }
        self.poller = poller
        self.data = data
    }

    deinit { Glibc.close(poller) }

    /// Opens the socket of a run that is about to start. It closes at `deadline` unless the run was claimed.
    func expect(_ key: RunKey, until deadline: Int64) throws(AgentError) -> MetricSocket {
        try state.withLock { state throws(AgentError) in
            let socket = try open(key, &state)
            state.expected[key] = deadline
            return socket
        }
    }

    /// Returns the socket of a run that is up. An adopted run gets a new one under the old name.
    func claim(_ key: RunKey) throws(AgentError) -> MetricSocket? {
        try state.withLock { state throws(AgentError) in
            state.expected[key] = nil
            // Another key means that the run has ended meanwhile, and the next one has the socket.
            if let known = state.byInstance[key.instance] { return known.key == key ? known.socket : nil }
            let socket = try open(key, &state)
            _ = try? socket.makeShortPath()
            return socket
        }
    }

    func close(_ key: RunKey) { state.withLock { close(key, &$0) } }

    /// Closes the sockets of runs that never came up. Returns the next deadline.
    func expire(at now: Int64) -> Int64? {
        state.withLock { state in
            for (key, deadline) in state.expected where deadline <= now { close(key, &state) }
            return state.expected.values.min()
        }
    }

    var count: Int { state.withLock { $0.byInstance.count } }

    /// The open sockets, each at the index of its descriptor.
    var byDescriptor: [MetricSocket?] { state.withLock { $0.byDescriptor } }

    private func open(_ key: RunKey, _ state: inout State) throws(AgentError) -> MetricSocket {
        if let earlier = state.byInstance[key.instance] { close(earlier.key, &state) }
        let socket = try MetricSocket(in: "\(data.folder(of: key.instance))/metrics")
        var event = epoll_event(events: EPOLLIN.rawValue, data: epoll_data_t(fd: socket.descriptor))
        guard epoll_ctl(poller, EPOLL_CTL_ADD, socket.descriptor, &event) == 0 else {
            throw AgentError(cannot: "watch the socket in", socket.directory)
        }
        state.byInstance[key.instance] = (key, socket)
        while state.byDescriptor.count <= socket.descriptor { state.byDescriptor.append(nil) }
        state.byDescriptor[Int(socket.descriptor)] = socket
        return socket
    }

    private func close(_ key: RunKey, _ state: inout State) {
        state.expected[key] = nil
        guard let (owner, socket) = state.byInstance[key.instance], owner == key else { return }
        epoll_ctl(poller, EPOLL_CTL_DEL, socket.descriptor, nil)
        socket.removeShortPath()
        state.byInstance[key.instance] = nil
        state.byDescriptor[Int(socket.descriptor)] = nil
    }
}
