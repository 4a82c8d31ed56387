import Retry
import Waiting

extension ContainerEngine {
    private struct ImageSummary: Decodable { var id: String }

    /// Returns the directory of the engine's images and containers.
    package func storageDirectory() async throws -> String? {
        struct Info: Decodable { var dockerRootDir: String? }
        return try await decode(Info.self, from: Request(path: "/info")).dockerRootDir
    }

    /// Returns the ids of the images that the engine has.
    package func imageIDs() async throws -> Set<String> {
        let request = Request(path: "/images/json", patience: .minutes(1))
        return Set(try await describeImages([ImageSummary].self, from: request).map(\.id))
    }

    /// Returns the ``OwnImages/key(_:)`` of every image, including the steps of builds.
    package func imageKeys() async throws -> Set<String> {
        let request = Request(path: "/images/json", query: ["all": "1"], patience: .minutes(1))
        return Set(try await describeImages([ImageSummary].self, from: request).map { OwnImages.key($0.id) })
    }

    /// Returns the keys of the images of all containers, running or not, whoever has made them.
    package func imageKeysOfContainers() async throws -> Set<String> {
        let request = Request(path: "/containers/json", query: ["all": "1"], patience: .minutes(1))
        return Set(try await decode([ListedContainer].self, from: request).compactMap(\.imageID).map(OwnImages.key))
    }

    /// Reads an answer about images. podman looks at all images for it, and fails if one is deleted at that moment.
    func describeImages<Answer: Decodable>(_ type: Answer.Type, from request: Request) async throws -> Answer {
        try await BackOff(first: .milliseconds(100), longest: .seconds(1)).retry {
            try await decode(type, from: request)
        } while: { error, failures in
            guard case DockerError.refused(let status, let message) = error, failures < 5 else { return false }
            return message.contains("locating image with ID") || (status == 500 && message.contains("not known"))
        }
    }

    /// Deletes an image without force, and leaves its parents. It stays if a container or an image needs it.
    package func remove(_ image: StoredImage) async throws {
        // An image with several tags cannot be deleted by its id.
        for name in image.tags.dropFirst() + [image.id] {
            // podman 4.3 heeds `noprune` only at its own path. Without it, a base image that has lost its tag would go too.
            let ofPodman = Request(
                method: .DELETE, path: "/libpod/images/remove", query: ["images": name, "noprune": "true"],
                patience: .minutes(5))
            if try await unlessMissing({ try await send(ofPodman) }) != nil { continue }
            let request = Request(
                method: .DELETE, path: "/images/\(name)", query: ["noprune": "1"], patience: .minutes(5))
            _ = try await unlessMissing { try await send(request) }
        }
    }
}
