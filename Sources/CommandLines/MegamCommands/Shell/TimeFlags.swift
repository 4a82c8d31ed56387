import ArgumentParser
import LaunchModel
import TextParsing

/// Reads a flag's time, day or age as milliseconds since 1970.
@Sendable func timeSpan(_ text: String) throws -> ClosedRange<Int64> {
    do { return try TimeText.span(text, now: Timestamp.now.milliseconds) } catch {
        throw ValidationError(error.description)
    }
}

/// Reads a flag's time, day or age as the time that has passed since its start.
@Sendable func timeAgo(_ text: String) throws -> Duration {
    let now = Timestamp.now.milliseconds
    let milliseconds = try TimeText.age(text) ?? now - timeSpan(text).lowerBound
    guard milliseconds > 0 else { throw ValidationError("\"\(text)\" is not in the past") }
    return .milliseconds(milliseconds)
}
