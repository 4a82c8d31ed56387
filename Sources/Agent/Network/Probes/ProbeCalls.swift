import CGuard
import Glibc
import HostPort
import LaunchModel
import NIOCore

/// Makes the calls of probes, all at once.
enum ProbeCalls {
    enum Outcome: Equatable {
        case answered
        case failed(PathResult.Failure)
        /// The node could not make the call, which says nothing about the path.
        case untested
    }

    /// The kernel repeats a lost first packet after a second.
    private static let patience = Duration.milliseconds(2_500)
    /// Only loopback takes larger segments, so they show that the node itself has answered.
    private static let largestSegmentOfLink: CInt = 16_000
    private static let request = Array("GET / HTTP/1.0\r\n\r\n".utf8)
    /// Asks for the servers of the root zone, which every resolver has in its cache (RFC 1035, 4.1).
    private static let question: [UInt8] = [0x67, 0x70, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 1]

    /// Returns an outcome for each call.
    ///
    /// - Parameter pid: a process of the container from whose network to call; nil for the node's.
    static func make(_ calls: [Probe.Call], inNetworkOf pid: Int32?) async -> [Outcome] {
        let untested = calls.map { _ in Outcome.untested }
        // The thread ends with this work, so nothing else ever runs in the container's network.
        let outcomes = try? await blocking {
            pid.map { cguard_enter_network($0) == 0 } ?? true ? make(calls) : untested
        }
        return outcomes ?? untested
    }

    private static func make(_ calls: [Probe.Call]) -> [Outcome] {
        var outcomes = calls.map { _ in Outcome.failed(.silent) }
        var open: [(index: Int, socket: pollfd)] = []
        func settle(waiting milliseconds: CInt) {
            var sockets = open.map(\.socket)
            guard poll(&sockets, nfds_t(sockets.count), milliseconds) > 0 else { return }
            open = zip(open, sockets).compactMap { entry, polled in
                var socket = polled
                guard socket.revents != 0, let outcome = advance(&socket, calls[entry.index].kind) else {
                    return (entry.index, socket)
                }
                outcomes[entry.index] = outcome
                close(socket.fd)
                return nil
            }
        }
        for (index, call) in calls.enumerated() {
            switch start(call) {
            case .waiting(let socket): open.append((index, socket))
            case .ended(let outcome): outcomes[index] = outcome
            }
            // An answered handshake must be reset before the kernel completes it.
            settle(waiting: 0)
        }
        let deadline = ContinuousClock.now + patience
        while !open.isEmpty, .now < deadline { settle(waiting: 250) }
        for entry in open { close(entry.socket.fd) }
        return outcomes
    }

    private enum Start {
        case waiting(pollfd)
        case ended(Outcome)
    }

    private static func start(_ call: Probe.Call) -> Start {
        guard let address = try? SocketAddress(ipAddress: call.target.host, port: call.target.port) else {
            return .ended(.untested)
        }
        let isUDP = call.kind == .question
        let type = (isUDP ? SOCK_DGRAM : SOCK_STREAM).rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
        let socket = socket(address.protocol.rawValue, CInt(type), 0)
        guard socket >= 0 else { return .ended(.untested) }
        if !isUDP { prepareStream(socket, holdingBackItsAck: call.kind != .request) }
        var error = address.withSockAddr { connect(socket, $0, socklen_t($1)) == 0 ? 0 : errno }
        if isUDP, error == 0, send(socket, question, question.count, 0) < 0 { error = errno }
        if error == 0 || error == EINPROGRESS {
            return .waiting(pollfd(fd: socket, events: Int16(isUDP ? POLLIN : POLLOUT), revents: 0))
        }
        defer { close(socket) }
        return .ended(outcome(of: error, on: socket, call.kind))
    }

    /// Without quick acknowledgements the kernel delays the third packet of a handshake by 200 ms. The close sends a reset
    /// before that, so the listener never accepts the connection, and logs nothing.
    private static func prepareStream(_ socket: CInt, holdingBackItsAck: Bool) {
        var (off, on): (CInt, CInt) = (0, 1)
        var reset = linger(l_onoff: 1, l_linger: 0)
        let size = socklen_t(MemoryLayout<CInt>.size)
        if holdingBackItsAck { setsockopt(socket, CInt(IPPROTO_TCP), TCP_QUICKACK, &off, size) }
        setsockopt(socket, SOL_SOCKET, SO_LINGER, &reset, socklen_t(MemoryLayout<linger>.size))
        setsockopt(socket, CInt(IPPROTO_IP), IP_RECVERR, &on, size)
    }

    /// Handles an event of a socket. Returns nil if its call goes on.
    private static func advance(_ socket: inout pollfd, _ kind: Probe.Call.Kind) -> Outcome? {
        let error = option(SO_ERROR, at: SOL_SOCKET, of: socket.fd)
        let hasSent = socket.events == Int16(POLLIN)
        // A HAProxy that expects the PROXY protocol ends the connection, which shows that it works.
        if kind == .request, hasSent { return .answered }
        guard error == 0 else { return outcome(of: error, on: socket.fd, kind) }
        switch kind {
        case .handshake, .question: return .answered
        case .forwardedHandshake:
            let segment = option(TCP_MAXSEG, at: CInt(IPPROTO_TCP), of: socket.fd)
            return segment > largestSegmentOfLink ? .failed(.notForwarded) : .answered
        case .request:
            guard send(socket.fd, request, request.count, CInt(MSG_NOSIGNAL)) > 0 else { return .answered }
            socket.events = Int16(POLLIN)
            return nil
        }
    }

    private static func outcome(of error: CInt, on socket: CInt, _ kind: Probe.Call.Kind) -> Outcome {
        switch error {
        case ECONNREFUSED:
            // A firewall's `reject` gives the same error as a reset, but leaves its ICMP in the socket's queue of errors.
            var byte: UInt8 = 0
            let isICMP = recv(socket, &byte, 1, CInt(MSG_ERRQUEUE) | CInt(MSG_DONTWAIT)) >= 0
            return .failed(isICMP || kind == .question ? .unreachable : .refused)
        case ENETUNREACH, EHOSTUNREACH, EHOSTDOWN, ENETDOWN, EACCES, EPERM: return .failed(.unreachable)
        case ETIMEDOUT: return .failed(.silent)
        // The listener has taken the connection, and has ended it.
        case ECONNRESET, EPIPE: return .answered
        default: return .untested
        }
    }

    private static func option(_ name: CInt, at level: CInt, of socket: CInt) -> CInt {
        var (value, size) = (CInt(0), socklen_t(MemoryLayout<CInt>.size))
        getsockopt(socket, level, name, &value, &size)
        return value
    }
}
