import Glibc
import Synchronization

/// Hands out TCP ports on loopback, for tests and benchmarks that start servers.
///
/// A port stays free until its server listens, and while that server is stopped. It is below the range from which the kernel
/// takes the ports of outgoing connections, it is handed out once, and the process holds a lock on its block of ports.
/// `Tests/EndToEnd/harness.py` takes the same locks.
public enum FreePorts {
    private struct Failure: Error, CustomStringConvertible { let description: String }

    private static let blockSize = 50
    /// Above the ports of the end-to-end tests, and below those that agents give to components.
    private static let blocks = stride(from: 24_000, to: 28_000, by: blockSize)
    /// The ports of the newest block that were not handed out yet.
    private static let unused = Mutex(0..<0)

    /// Returns ports that nothing listens on.
    public static func find(_ count: Int) throws -> [Int] {
        try unused.withLock { unused in
            var ports: [Int] = []
            while ports.count < count {
                if unused.isEmpty { unused = try lockBlock() }
                if let port = unused.popFirst(), isFree(port) { ports.append(port) }
            }
            return ports
        }
    }

    /// The lock is an abstract Unix socket, which the kernel releases when the process ends.
    private static func lockBlock() throws -> Range<Int> {
        let lock = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        for first in blocks.shuffled() {
            let name = Array("\0gulp-ports-\(first)".utf8)
            var address = sockaddr_un()
            address.sun_family = sa_family_t(AF_UNIX)
            withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name) }
            if call(bind, lock, address, length: MemoryLayout<sa_family_t>.size + name.count) {
                return first..<first + blockSize
            }
        }
        close(lock)
        throw Failure(description: "no free port from 24000 to 27999: \(String(cString: strerror(errno)))")
    }

    /// It connects and does not bind, because a child that another thread spawns meanwhile would hold a bound port for a moment.
    private static func isFree(_ port: Int) -> Bool {
        let probe = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(probe) }
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        address.sin_port = UInt16(port).bigEndian
        return !call(connect, probe, address, length: MemoryLayout<sockaddr_in>.size)
    }

    private static func call<Address>(
        _ function: (Int32, UnsafePointer<sockaddr>?, socklen_t) -> Int32, _ socket: Int32, _ address: Address,
        length: Int
    ) -> Bool {
        withUnsafePointer(to: address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { function(socket, $0, socklen_t(length)) == 0 }
        }
    }
}
