import CGuard
import ComponentFiles
import Foundation
import LocalNode

/// Answers DNS inside one container, at the address that Docker uses.
///
/// The answers come from the container's hosts file, so they stay while gulpd is down. All sockets belong to the container's
/// network, so a question that is passed on reaches only what the container itself may reach.
struct NameServer: Sendable {
    static let address = "127.0.0.11"
    /// On a network other than its own bridge, Docker answers at the usual address itself, and asks this one.
    static let addressBehindDocker = "127.0.0.12"
    static let addresses = [address, addressBehindDocker]

    /// A question that another server has yet to answer.
    private struct Passed {
        var socket: CInt
        var client: sockaddr_in
        var deadline: ContinuousClock.Instant
    }

    private static let mostPassed = 256
    private static let patience = Duration.seconds(4)

    private let pid: Int32
    private let servers: [sockaddr_in]

    init(inContainer pid: Int32, passingTo servers: [String]) {
        self.pid = pid
        self.servers = servers.compactMap(Self.port53)
    }

    /// Serves on a thread of its own, until the attendant ends.
    func start(at address: String) {
        Thread.detachNewThread {
            guard cguard_enter_network(pid) == 0, let own = Self.port53(address),
                let listener = Self.open(own, by: bind)
            else {
                // A container that has ended at once has no network any more, and asks for nothing.
                guard errno != ENOENT, errno != ESRCH else { return }
                return RunLog.say("DNS is not answered at \(address): \(String(cString: strerror(errno)))")
            }
            serve(listener)
        }
    }

    private func serve(_ listener: CInt) {
        var passed: [Passed] = []
        // The next server is asked when one has stayed silent.
        var silences = 0
        while true {
            var sockets = ([listener] + passed.map(\.socket)).map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
            poll(&sockets, nfds_t(sockets.count), passed.isEmpty ? -1 : 500)
            var hasSilence = false
            passed = zip(passed, sockets.dropFirst()).compactMap { question, polled in
                guard polled.revents != 0 || question.deadline < .now else { return question }
                if let (answer, _) = Self.receive(question.socket) {
                    Self.send(answer, on: listener, to: question.client)
                } else {
                    hasSilence = true
                }
                close(question.socket)
                return nil
            }
            if hasSilence { silences = (silences + 1) % max(1, servers.count) }
            guard let (message, client) = Self.receive(listener), let question = NameQuestion(message) else { continue }
            if let answer = question.answer(fromHosts: hostsFile()) {
                Self.send(answer, on: listener, to: client)
            } else if passed.count < Self.mostPassed, let server = servers.dropFirst(silences).first,
                // A socket for each question has a port that nobody can guess.
                let socket = Self.open(server, by: connect)
            {
                Self.send(message, on: socket, to: server)
                passed.append(Passed(socket: socket, client: client, deadline: .now + Self.patience))
            } else {
                Self.send(question.failure, on: listener, to: client)
            }
        }
    }

    private func hostsFile() -> [UInt8] {
        guard let file = (try? ComponentFile("/proc/\(pid)/root", "etc/hosts"))?.open() else { return [] }
        defer { close(file) }
        return readAll(file, limitBytes: 1 << 20) ?? []
    }

    // MARK: Sockets

    private static func port53(_ host: String) -> sockaddr_in? {
        var address = sockaddr_in()
        (address.sin_family, address.sin_port) = (sa_family_t(AF_INET), UInt16(53).bigEndian)
        return inet_pton(AF_INET, host, &address.sin_addr) == 1 ? address : nil
    }

    private static func open(_ address: sockaddr_in, by call: (CInt, UnsafePointer<sockaddr>?, socklen_t) -> CInt)
        -> CInt?
    {
        let opened = socket(AF_INET, CInt(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
        guard opened >= 0 else { return nil }
        var yes: CInt = 1
        setsockopt(opened, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<CInt>.size))
        let result = withUnsafeBytes(of: address) {
            call(opened, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
        }
        if result == 0 { return opened }
        close(opened)
        return nil
    }

    private static func receive(_ socket: CInt) -> (message: [UInt8], sender: sockaddr_in)? {
        var (message, sender) = ([UInt8](repeating: 0, count: 4_096), sockaddr_in())
        let count = withUnsafeMutableBytes(of: &sender) { bytes in
            var size = socklen_t(bytes.count)
            return recvfrom(
                socket, &message, 4_096, 0, bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self), &size)
        }
        return count < 0 ? nil : (Array(message.prefix(count)), sender)
    }

    /// A message that is lost is asked for again.
    private static func send(_ message: [UInt8], on socket: CInt, to receiver: sockaddr_in) {
        _ = withUnsafeBytes(of: receiver) {
            sendto(
                socket, message, message.count, 0, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self),
                socklen_t($0.count))
        }
    }
}
