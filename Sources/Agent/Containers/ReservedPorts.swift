import CGuard
import Foundation
import Glibc

/// podman reserves each published port by a listening socket, which it hands to the container's `conmon`.
///
/// podman 5 opens these sockets before it adds the DNAT rules. The kernel accepts the connections that arrive in between,
/// and nobody ever reads them, so their visitors would wait until their own timeout.
enum ReservedPorts {
    /// Resets those connections, so that their visitors try again. It does nothing on Docker, or without the right to
    /// trace `conmon`.
    ///
    /// - Parameter container: the first process of a container whose DNAT rules are in place.
    static func resetConnections(of container: pid_t) {
        guard let conmon = Kernel.parent(of: container, named: "conmon") else { return }
        let process = cguard_pidfd_open(conmon)
        guard process >= 0 else { return }
        defer { close(process) }
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc/\(conmon)/fd")) ?? []
        for number in names.compactMap({ CInt($0) }) {
            let copy = cguard_pidfd_getfd(process, number)
            guard copy >= 0 else { continue }
            defer { close(copy) }
            // conmon serves its unix sockets itself.
            guard option(SO_ACCEPTCONN, of: copy) == 1, [AF_INET, AF_INET6].contains(option(SO_DOMAIN, of: copy))
            else { continue }
            resetBacklog(of: copy)
        }
    }

    /// The count is bounded, because connections go on arriving if the rules are missing.
    private static func resetBacklog(of listener: CInt) {
        var waiting = pollfd(fd: listener, events: Int16(POLLIN), revents: 0)
        var reset = linger(l_onoff: 1, l_linger: 0)
        for _ in 0..<SOMAXCONN {
            guard Glibc.poll(&waiting, 1, 0) > 0 else { return }
            let connection = accept(listener, nil, nil)
            guard connection >= 0 else { return }
            setsockopt(connection, SOL_SOCKET, SO_LINGER, &reset, socklen_t(MemoryLayout<linger>.size))
            close(connection)
        }
    }

    /// Returns -1 for a descriptor that is no socket.
    private static func option(_ name: CInt, of socket: CInt) -> CInt {
        var value: CInt = -1
        var size = socklen_t(MemoryLayout<CInt>.size)
        getsockopt(socket, SOL_SOCKET, name, &value, &size)
        return value
    }
}
