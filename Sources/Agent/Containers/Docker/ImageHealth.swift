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
    /// An image as podman's own API describes it.
    struct ImageDetails: Decodable {
        var id, manifestType: String?
        var healthcheck: ImageHealth?
    }

    /// Returns nil for another engine.
    func podmansDetails(of image: ImageName) async throws -> ImageDetails? {
        let request = Request(path: "/libpod/images/\(image)/json", patience: .minutes(1))
        return try await unlessMissing { try await describeImages(ImageDetails.self, from: request) }
    }

    /// Returns the folder in which podman keeps a folder for each image.
    func podmansImageFolder() async throws -> String? {
        struct Info: Decodable { var dockerRootDir, driver: String? }
        let info = try await decode(Info.self, from: Request(path: "/info", patience: .minutes(1)))
        guard let root = info.dockerRootDir, let driver = info.driver else { return nil }
        return "\(root)/\(driver)-images"
    }
}
