import LaunchModel

/// An image's `HEALTHCHECK`. Its times are nanoseconds, and 0 stands for Docker's default.
struct ImageHealth: Decodable, Sendable {
    var test: [String]?
    var interval, timeout, startPeriod: Int64?
    var retries: Int?

    /// The same as a component's check; nil for `NONE`. An image's figures are kept within the bounds of a file's.
    var check: HealthCheck? {
        guard let test, test.count > 1, ["CMD", "CMD-SHELL"].contains(test[0]), test.joined().utf8.count <= 16 << 10
        else { return nil }
        func milliseconds(_ time: Int64?, usual: Int64) -> Int64 {
            guard let time, time > 0 else { return usual }
            return min(max(100, time / 1_000_000), 86_400_000)
        }
        var check = HealthCheck(.command, command: (test[0] == "CMD" ? [] : ["/bin/sh", "-c"]) + test.dropFirst())
        check.intervalMilliseconds = milliseconds(interval, usual: 30_000)
        check.timeoutMilliseconds = milliseconds(timeout, usual: 30_000)
        check.threshold = retries.flatMap { $0 > 0 ? min($0, 1_000) : nil } ?? 3
        check.graceMilliseconds =
            milliseconds(startPeriod, usual: 0) + Int64(check.threshold) * check.intervalMilliseconds
        return check
    }
}

extension ContainerEngine {
    /// Returns the check of an image that the engine has. podman 4 tells it only through its own API.
    func healthCheck(of image: ImageName, _ settings: ImageSettings) async throws -> HealthCheck? {
        struct Details: Decodable { var healthcheck: ImageHealth? }
        if let health = settings.healthcheck { return health.check }
        let request = Request(path: "/libpod/images/\(image)/json", patience: .minutes(1))
        return try await unlessMissing { try await decode(Details.self, from: request) }?.healthcheck?.check
    }
}
