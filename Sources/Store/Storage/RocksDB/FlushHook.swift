import CRocksDBHooks
import Synchronization

/// Gets the bytes that a flush has written so far, before it writes more. The flush waits until this returns.
public typealias FlushPause = @Sendable (_ writtenBytes: Int) -> Void

/// Connects the flushes of one database, which run on a thread of RocksDB, to a ``FlushPause``.
final class FlushHook: Sendable {
    private struct Flush {
        let pause: FlushPause
        var writtenBytes = 0
    }

    /// The lock is held during a pause, so none outlasts ``end()``.
    private let current = Mutex<Flush?>(nil)

    /// The hook must outlive the database that is opened with these options.
    func install(in options: OpaquePointer) {
        let callback: gulp_before_flush_write = { context, bytes in
            guard let context else { return }
            Unmanaged<FlushHook>.fromOpaque(context).takeUnretainedValue().willWrite(Int(bytes))
        }
        gulp_observe_flush_writes(options, callback, Unmanaged.passUnretained(self).toOpaque())
    }

    func begin(_ pause: FlushPause?) { current.withLock { $0 = pause.map { Flush(pause: $0) } } }

    func end() { begin(nil) }

    private func willWrite(_ bytes: Int) {
        current.withLock { flush in
            if let flush { flush.pause(flush.writtenBytes) }
            flush?.writtenBytes += bytes
        }
    }
}
