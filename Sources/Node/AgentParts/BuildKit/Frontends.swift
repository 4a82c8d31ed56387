import LaunchModel
import Synchronization
import Waiting

/// Bounds the wait for the image of a line `# syntax`, which most Dockerfiles have and few need.
final class Frontends: Sendable {
    private static let patience = Duration.seconds(90)
    private static let pauseAfterFailure = Duration.seconds(900)

    private let failures = Mutex<[String: ContinuousClock.Instant]>([:])

    /// Returns the image's id; nil if the pull fails now, or has failed lately.
    func attempt(_ image: ImageName, _ pull: @escaping @Sendable () async throws -> String) async throws -> String? {
        let hasFailed = failures.withLock { failures in
            failures = failures.filter { .now - $0.value < Self.pauseAfterFailure }
            return failures[image.description] != nil
        }
        if hasFailed { return nil }
        if let id = try? await within(Self.patience, pull) { return id }
        try Task.checkCancellation()
        failures.withLock { $0[image.description] = .now }
        return nil
    }
}
