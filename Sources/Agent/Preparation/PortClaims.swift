import Glibc
import LaunchModel
import LocalNode
import Synchronization

/// Gives instances their ports.
///
/// A port looks free until its component listens. So the agent claims it by binding the abstract socket
/// `gulp-port-NUMBER`, which all agents of a network namespace see whatever their users, and which needs no cleaning.
final class PortClaims: Sendable {
    private let range: ClosedRange<Int>
    private let claims = Mutex<[InstanceID: [Int: Claim]]>([:])

    init(_ range: ClosedRange<Int>) { self.range = range }

    /// Claims the ports that an earlier agent gave.
    func resume(_ ports: [String: Int], of instance: InstanceID) {
        claims.withLock { for number in Set(ports.values) { $0[instance, default: [:]][number] = Claim(number) } }
    }

    func release(_ instance: InstanceID) { claims.withLock { $0[instance] = nil } }

    func releaseAll() { claims.withLock { $0 = [:] } }

    /// Returns the ports for the next run: the `last` ones, unless another program has taken them.
    func assign(_ ports: [PortSpecification], to instance: InstanceID, last: [String: Int]) throws -> [String: Int] {
        try claims.withLock { claims in
            let held = claims[instance] ?? [:]
            var kept: [Int: Claim] = [:]
            var numbers: [String: Int] = [:]
            for port in ports {
                guard let number = port.number else { continue }
                // A fixed port needs no claim, since agents with other addresses share it. The claim keeps `auto` and ranges away.
                kept[number] = held[number] ?? Claim(number)
                numbers[port.name] = number
            }
            func claim(_ number: Int, for port: PortSpecification) -> Bool {
                guard (port.choices ?? range).contains(number), !numbers.values.contains(number),
                    let claim = held[number] ?? Claim(number), Self.isFree(number, isUDP: port.isUDP == true)
                else { return false }
                (kept[number], numbers[port.name]) = (claim, number)
                return true
            }
            for port in ports where port.number == nil { _ = last[port.name].map { claim($0, for: port) } }
            for port in ports where numbers[port.name] == nil {
                guard let choices = port.choices, !choices.contains(where: { claim($0, for: port) }) else { continue }
                throw AgentError(
                    "port \(port.name): none from \(choices.lowerBound) to \(choices.upperBound) is free on this node; "
                        + "widen that range")
            }
            for port in ports where numbers[port.name] == nil {
                // A random start makes it unlikely that clients of a former instance reach a new one.
                let start = Int.random(in: 0..<range.count)
                let candidates = (0..<range.count).lazy.map { [range] in range.lowerBound + (start + $0) % range.count }
                guard candidates.contains(where: { claim($0, for: port) }) else {
                    throw AgentError(
                        "port \(port.name): none from \(range.lowerBound) to \(range.upperBound) is free on this node; "
                            + "widen --agent-ports")
                }
            }
            claims[instance] = kept
            return numbers
        }
    }

    /// Whether nothing listens on the port, at any address.
    private static func isFree(_ number: Int, isUDP: Bool) -> Bool {
        var four = sockaddr_in()
        (four.sin_family, four.sin_port) = (sa_family_t(AF_INET), UInt16(number).bigEndian)
        var six = sockaddr_in6()
        (six.sin6_family, six.sin6_port) = (sa_family_t(AF_INET6), four.sin_port)
        func isInUse(_ bound: (socket: CInt, error: CInt)) -> Bool {
            if bound.error == 0 { close(bound.socket) }
            return bound.error == EADDRINUSE
        }
        return !isInUse(bindSocket(AF_INET, four, isUDP: isUDP)) && !isInUse(bindSocket(AF_INET6, six, isUDP: isUDP))
    }

    /// Whether a socket takes TCP connections to the port by IPv4. The kernel's table does not say that of one for IPv6.
    static func isTakenForIPv4(_ number: Int) -> Bool {
        var four = sockaddr_in()
        (four.sin_family, four.sin_port) = (sa_family_t(AF_INET), UInt16(truncatingIfNeeded: number).bigEndian)
        let bound = bindSocket(AF_INET, four)
        if bound.error == 0 { close(bound.socket) }
        return bound.error != 0
    }

    private final class Claim: Sendable {
        private let socket: CInt

        /// Returns nil if the port is claimed already.
        init?(_ number: Int) {
            var address = sockaddr_un()
            address.sun_family = sa_family_t(AF_UNIX)
            withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: "\0gulp-port-\(number)".utf8) }
            let bound = bindSocket(AF_UNIX, address)
            guard bound.error == 0 else { return nil }
            socket = bound.socket
        }

        deinit { close(socket) }
    }
}

/// Opens a socket and binds it. The socket is valid only if the error is 0.
private func bindSocket<Address>(_ family: CInt, _ address: Address, isUDP: Bool = false) -> (socket: CInt, error: CInt)
{
    let descriptor = socket(family, CInt((isUDP ? SOCK_DGRAM : SOCK_STREAM).rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return (-1, errno) }
    // The last run's closed connections must not make its port look taken.
    var yes: CInt = isUDP ? 0 : 1
    setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<CInt>.size))
    let error = withUnsafeBytes(of: address) {
        bind(descriptor, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count)) == 0 ? 0 : errno
    }
    if error != 0 { close(descriptor) }
    return (descriptor, error)
}
