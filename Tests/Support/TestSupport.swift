import Foundation
import Glibc
import HostPort
import Synchronization

/// Helpers for the tests with real processes: free ports, members of a store, waiting.
public enum TestSupport {
    /// Ports that no other test gets.
    public static func freePorts(_ count: Int) throws -> [Int] { try FreePorts.find(count) }
}

/// An error that stops a test.
public struct Complaint: Error, CustomStringConvertible {
    public let description: String
    public init(_ description: String) { self.description = description }
}

/// Waits for a condition, and says what was awaited when it does not come. The bound is on what hangs: a machine that
/// is merely slow must not reach it.
public func eventually(_ what: String, _ condition: () async throws -> Bool) async throws {
    let deadline = ContinuousClock.now + .seconds(120)
    while try await !condition() {
        guard ContinuousClock.now < deadline else { throw Complaint("waited two minutes in vain: \(what)") }
        try await Task.sleep(for: .milliseconds(20))
    }
}

/// A value that tasks share.
public final class Shared<Value: Sendable>: Sendable {
    private let mutex: Mutex<Value>

    public init(_ value: Value) { mutex = Mutex(value) }

    public var value: Value { mutex.withLock { $0 } }

    @discardableResult
    public func change<Result: Sendable>(_ body: @Sendable (inout Value) -> Result) -> Result {
        mutex.withLock { body(&$0) }
    }
}
