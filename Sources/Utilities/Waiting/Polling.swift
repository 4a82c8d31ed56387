/// Asks `isDone` until it says yes, with a pause between the questions. It is for a condition that sends no signal.
///
/// - Parameters:
///   - limit: the first no after this time is final. No question is interrupted; `within` does that.
///   - pausingFirst: for a caller that has just asked.
/// - Returns: false if the time is over.
/// - Throws: `CancellationError` from a pause, and what `isDone` throws.
@discardableResult
package func poll(
    every pause: Duration, atMost limit: Duration? = nil, pausingFirst: Bool = false,
    isolation: isolated (any Actor)? = #isolation, until isDone: () async throws -> Bool
) async throws -> Bool {
    let start = ContinuousClock.now
    if !pausingFirst, try await isDone() { return true }
    while limit.map({ start.duration(to: .now) < $0 }) ?? true {
        try await Task.sleep(for: pause)
        if try await isDone() { return true }
    }
    return false
}

/// Polls until `find` has a value, and returns it.
package func pollForValue<Value>(
    every pause: Duration, isolation: isolated (any Actor)? = #isolation, _ find: () async throws -> Value?
) async throws -> Value {
    while true {
        if let value = try await find() { return value }
        try await Task.sleep(for: pause)
    }
}
