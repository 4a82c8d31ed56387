import Foundation
import LaunchModel

/// An image's defaults for its containers.
package struct ImageSettings: Decodable, Sendable {
    package var user: String?
    /// A signal's name or number.
    package var stopSignal: String?
    /// The keys are the paths at which the image expects volumes.
    package var volumes: [String: [String: String]?]?
    /// The keys are the ports that the image listens on, such as `5432/tcp`.
    package var exposedPorts: [String: [String: String]?]?
    /// Each as `NAME=VALUE`.
    var env: [String]?
    var healthcheck: ImageHealth?
}

/// An image that the engine has.
package struct StoredImage: Decodable, Sendable {
    package var id: String
    var config: ImageSettings?
    /// `NAME@DIGEST` for each repository that the image is known in.
    package var repoDigests: [String]?
    var repoTags: [String]?
    /// The CPU that it is for, such as `amd64`.
    var architecture: String?

    /// Returns its architecture if a node of another one cannot run it. An image that names no known CPU may run anywhere.
    package func foreignArchitecture(on own: String?) -> String? {
        // A 64-bit CPU usually runs the programs of its 32-bit predecessor.
        let runnable: [String: [String]] = ["amd64": ["amd64", "386"], "arm64": ["arm64", "arm"]]
        let known: [String] = ["amd64", "386", "arm64", "arm", "ppc64le", "riscv64", "s390x"]
        guard let architecture, known.contains(architecture), let own, let fitting = runnable[own] else { return nil }
        return fitting.contains(architecture) ? nil : architecture
    }

    /// Its names with a tag.
    package var tags: [String] { (repoTags ?? []).filter { !$0.contains("@") && !$0.contains("<none>") } }

    /// Returns the image's digests in the repository of `name`.
    package func digests(in name: ImageName) -> [String] {
        (repoDigests ?? []).map(ImageName.init)
            .filter { $0.registry == name.registry && $0.repository == name.repository }.compactMap(\.digest)
    }
}

extension ContainerEngine {
    /// Returns nil if the engine does not have the image.
    package func inspect(_ image: ImageName) async throws -> StoredImage? {
        try await unlessMissing {
            try await describeImages(
                StoredImage.self, from: Request(path: "/images/\(image)/json", patience: .minutes(1)))
        }
    }

    /// Returns nil if the engine does not have the image.
    package func settings(of image: ImageName) async throws -> ImageSettings? {
        try await inspect(image).map { $0.config ?? ImageSettings() }
    }

    /// Returns the registries that the engine is set up to use without a verified certificate.
    package func insecureRegistries() async throws -> [String] {
        struct Index: Decodable { var secure: Bool? }
        struct Registries: Decodable { var indexConfigs: [String: Index]? }
        struct Info: Decodable { var registryConfig: Registries? }
        let indexes = try await decode(Info.self, from: Request(path: "/info")).registryConfig?.indexConfigs ?? [:]
        return indexes.filter { $0.value.secure == false }.map(\.key)
    }

    /// Fetches an image. It may take any time, but fails after ten minutes without progress.
    package func pull(_ image: ImageName, as login: RegistryLogin?) async throws {
        var request = Request(
            method: .POST, path: "/images/create", query: ["fromImage": "\(image)"], patience: .minutes(10))
        if let login { request.headers.add(name: "X-Registry-Auth", value: try login.header) }
        try await lines(of: request) { _ in }
    }

    /// Passes on the lines of progress. The status is sent before the work is done, so a failure is one of these lines.
    func lines(of request: Request, receive: (Data) -> Void) async throws {
        func check(_ line: Data) throws {
            guard let text = Complaint(line)?.error else { return receive(line) }
            throw DockerError.refused(status: 200, message: Complaint.shortened(text))
        }
        var rest = Data()
        try await stream(request) { piece in
            guard case .body(let bytes) = piece else { return }
            rest += bytes.readableBytesView
            var lines = rest.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            rest = Data(lines.popLast() ?? Data())
            for line in lines { try check(line) }
            if rest.count > 1 << 20 { throw noAnswer("a line of its answer is longer than 1 MiB") }
        }
        try check(rest)
    }
}
