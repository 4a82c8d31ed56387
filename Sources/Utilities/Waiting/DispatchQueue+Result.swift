import Dispatch

extension DispatchQueue {
    /// Runs blocking work on this queue, so that it holds no thread of Swift's tasks.
    package func result<Value: Sendable>(of work: @escaping @Sendable () throws -> Value) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            self.async { continuation.resume(with: Result { try work() }) }
        }
    }
}
