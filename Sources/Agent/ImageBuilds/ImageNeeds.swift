import Containers
import LaunchModel

/// The images that some revisions or assignments name.
struct ImageNeeds {
    /// The fields of a stored specification that name images. They decode also if a newer release has written the rest.
    private struct Naming: Record {
        struct Container: Record {
            var image: String
            var digest: String?
            var imageId: String?
        }
        struct Component: Record { var container: Container? }
        var components: [Component]
    }

    /// The ids and digests of pinned images, as ``Containers/OwnImages/key(_:)`` gives them.
    private(set) var pins: Set<String> = []
    /// The names of images without a pin.
    private(set) var tags: Set<String> = []

    mutating func add(_ component: ComponentSpecification) {
        guard let container = component.container else { return }
        add(container.image, pin: container.digest ?? container.imageId)
    }

    mutating func add(specification json: [UInt8]) {
        for container in (try? Naming(json: json))?.components.compactMap(\.container) ?? [] {
            add(container.image, pin: container.digest ?? container.imageId)
        }
    }

    mutating func add(_ builder: BuilderImage) { add(builder.id, pin: builder.id) }

    private mutating func add(_ image: String, pin: String?) {
        if let pin = pin ?? ImageName(image).digest { pins.insert(OwnImages.key(pin)) } else { tags.insert(image) }
    }

    /// Returns the keys of the needed images among these.
    func keys(among images: some Sequence<StoredImage>, on engine: ContainerEngine) async throws -> Set<String> {
        var keys = Set(images.filter { !pins.isDisjoint(with: $0.pins) }.map { OwnImages.key($0.id) })
        for tag in tags {
            // Only the engine knows which image a short name stands for.
            do {
                if let image = try await engine.inspect(ImageName(tag)) { keys.insert(OwnImages.key(image.id)) }
            } catch DockerError.refused {
                // One revision with a name that the engine refuses must not keep all images for ever.
            }
        }
        return keys
    }
}

extension StoredImage {
    /// The keys by which a revision can pin this image.
    fileprivate var pins: [String] { ([id] + (repoDigests ?? [])).map(OwnImages.key) }
}
