import Digests
import Foundation
import LaunchModel
import LocalNode
import Synchronization

/// Finds an image's `HEALTHCHECK`, whichever engine has the image.
///
/// Docker tells it with the image's settings, and podman 4 only through its own API. For an image with OCI's media types, as
/// BuildKit publishes them, podman tells it nowhere. It is then read from the image's configuration in podman's storage.
final class ImageChecks: Sendable {
    enum Finding {
        /// nil if the image has none.
        case found(HealthCheck?)
        case unreadable
    }

    private let engine: ContainerEngine
    /// podman takes long to name this folder.
    private let imageFolder = Mutex<String?>(nil)

    init(_ engine: ContainerEngine) { self.engine = engine }

    func find(of image: ImageName, _ settings: ImageSettings, _ traits: EngineTraits) async throws -> Finding {
        if let health = settings.healthcheck { return .found(health.check) }
        guard let details = try await engine.podmansDetails(of: image) else { return .found(nil) }
        guard details.healthcheck == nil, details.manifestType?.contains(".oci.") == true, let id = details.id else {
            return .found(details.healthcheck?.check)
        }
        var folder = imageFolder.withLock { $0 }
        if folder == nil { folder = try? await engine.podmansImageFolder() }
        for root in [traits.root, ""] {
            guard let folder, case .found(let check) = Self.read(id: id, in: root + folder) else { continue }
            imageFolder.withLock { $0 = folder }
            return .found(check)
        }
        imageFolder.withLock { $0 = nil }
        return .unreadable
    }

    /// An image's id is the digest of its configuration, so no other file can be taken for that.
    static func read(id: String, in imageFolder: String) -> Finding {
        struct Configuration: Decodable {
            struct Settings: Decodable { var healthcheck: ImageHealth? }
            var config: Settings?
        }
        let hex = String(id.trimmingPrefix("sha256:"))
        // containers/storage names a file by the base64 of its key.
        let name = "=" + Data("sha256:\(hex)".utf8).base64EncodedString()
        guard ContainerSpecification.isDigest("sha256:\(hex)"),
            let file = FileHandle(forReadingAtPath: "\(imageFolder)/\(hex)/\(name)"),
            let bytes = try? file.read(upToCount: ContainerEngine.largestAnswerBytes),
            Digest.sha256(Array(bytes)).hexadecimal == hex,
            let configuration = try? JSONDecoder.engine.decode(Configuration.self, from: bytes)
        else { return .unreadable }
        return .found(configuration.config?.healthcheck?.check)
    }
}
