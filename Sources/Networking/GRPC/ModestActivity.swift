import NIOCore
import Synchronization

/// Remembers which modest connection of a server was the last to make a call, and when. All loops share it.
final class ModestActivity: Sendable {
    /// The low bits hold the connection's number. Two connections of one number only fail to notice each other.
    private static let numberBits: UInt64 = 20
    private static let numberMask: UInt64 = 1 << numberBits - 1

    /// The milliseconds of the monotonic clock and the number, in one word; 0 before the first call.
    private let last = Atomic<UInt64>(0)
    private let connections = Atomic<UInt64>(0)

    func nextConnectionNumber() -> UInt64 { connections.wrappingAdd(1, ordering: .relaxed).newValue & Self.numberMask }

    func record(connection: UInt64, now: NIODeadline) {
        let time = now.uptimeNanoseconds / 1_000_000
        // One write a millisecond keeps the loops from fighting over the cache line.
        guard time > last.load(ordering: .relaxed) >> Self.numberBits else { return }
        last.store(time << Self.numberBits | connection, ordering: .relaxed)
    }

    func hasOther(than connection: UInt64, within memory: TimeAmount, now: NIODeadline) -> Bool {
        let last = last.load(ordering: .relaxed)
        guard last != 0, last & Self.numberMask != connection else { return false }
        return now < NIODeadline.uptimeNanoseconds((last >> Self.numberBits) * 1_000_000) + memory
    }
}
