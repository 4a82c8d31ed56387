import Synchronization

/// A result that one thread waits for and another gives, once.
final class Completion: Sendable {
    private let result = Mutex<Bool?>(nil)
    private let mailbox = Mailbox<Bool>()

    /// Sets the result. Later calls do nothing.
    func finish(_ succeeded: Bool) {
        let isFirst = result.withLock { result in
            defer { result = result ?? succeeded }
            return result == nil
        }
        if isFirst { mailbox.enqueue(succeeded) }
    }

    /// Waits for the result. There is no deadline by default, so the other thread must always call ``finish(_:)``.
    /// - Returns: the result; false when the deadline passed.
    func wait(deadline: Int64? = nil) -> Bool {
        var values: [Bool] = []
        mailbox.waitAndDrain(into: &values, deadline: deadline)
        return values.first ?? false
    }
}
