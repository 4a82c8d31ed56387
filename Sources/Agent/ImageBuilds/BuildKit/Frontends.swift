import LaunchModel
import LocalNode
import Waiting

/// Bounds the wait for the image of a line `# syntax`, which most Dockerfiles have and few need.
final class Frontends: Sendable {
    private static let patience = Duration.seconds(90)

    private let failures = RecentFailures<String>()

    /// Returns the image's id; nil if the pull fails now, or has failed lately.
    func attempt(_ image: ImageName, _ pull: @escaping @Sendable () async throws -> String) async throws -> String? {
        guard failures.error(of: image.description) == nil else { return nil }
        if let id = try? await within(Self.patience, pull) { return id }
        try Task.checkCancellation()
        failures.record(AgentError("\(image) cannot be pulled"), of: image.description)
        return nil
    }
}
