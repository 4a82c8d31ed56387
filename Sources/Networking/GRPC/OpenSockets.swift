import Glibc
import NIOCore
import Synchronization

/// The sockets of a server's connections, so that another thread can break those of a loop that hangs.
final class OpenSockets: Sendable {
    private struct Socket {
        let descriptor: CInt
        /// A socket leaves the table a moment after it was closed, and its descriptor may be another file's by then.
        let inode: ino_t
        let loop: ObjectIdentifier
    }

    private let sockets = Mutex<[ObjectIdentifier: Socket]>([:])

    /// Keeps the channel's socket until the channel is closed. Call it on the channel's loop.
    func add(_ channel: any Channel) throws {
        let found = try channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
            descriptor in
            Self.inode(of: descriptor).map {
                Socket(descriptor: descriptor, inode: $0, loop: ObjectIdentifier(channel.eventLoop))
            }
        }
        guard let socket = found ?? nil else { return }
        let key = ObjectIdentifier(channel)
        sockets.withLock { $0[key] = socket }
        channel.closeFuture.whenComplete { _ in self.sockets.withLock { $0[key] = nil } }
    }

    /// The clients see the end at once. The loop closes the sockets when it runs again.
    func shutDown(of loop: any EventLoop) {
        for socket in sockets.withLock({ Array($0.values) })
        where socket.loop == ObjectIdentifier(loop) && Self.inode(of: socket.descriptor) == socket.inode {
            shutdown(socket.descriptor, CInt(SHUT_RDWR))
        }
    }

    private static func inode(of descriptor: CInt) -> ino_t? {
        var status = stat()
        return fstat(descriptor, &status) == 0 ? status.st_ino : nil
    }
}
