import Docker
import LaunchModel
import NodeKit

/// Gets an image to the node as the component's `pull` says.
enum ImagePull {
    static func perform(_ container: ContainerSpecification, on engine: ContainerEngine, progress: PreparedRun.Progress)
        async throws
    {
        let build = container.build
        if container.pull != .always, try await engine.inspect(build) != nil { return }
        if let id = container.imageId {
            // An id cannot be pulled, but the tag may lead to it. A pull must not replace the node's own build.
            let tag = ImageName(container.image)
            if container.pull != .never, !tag.isLocal, try await engine.inspect(tag) == nil {
                try await pull(tag, on: engine, progress: progress)
                if try await engine.inspect(build) != nil { return }
            }
            throw AgentError(
                "the revision pins image \(tag) to the local build \(id), which is not on this node; load that build, "
                    + "or pin the present one with megam update")
        }
        guard container.pull != .never else {
            throw AgentError("image \(build) is not on this node, and `pull` is never; load it, or change `pull`")
        }
        try await pull(build, on: engine, progress: progress)
    }

    private static func pull(_ image: ImageName, on engine: ContainerEngine, progress: PreparedRun.Progress)
        async throws
    {
        progress("pulling \(image)")
        let files = LoginFiles()
        let found = try files.login(for: image)
        do { try await engine.pull(image, as: found?.login) } catch DockerError.refused(_, let message) {
            let isDenied = ["unauthorized", "denied", "auth"].contains { message.lowercased().contains($0) }
            let advice =
                switch (isDenied, found?.path) {
                case (false, _): "check its name, and that the node reaches \(image.registry)"
                case (true, nil):
                    "check its name, or add a login for \(image.registry) to \"auths\" in \(files.dockerPath) "
                        + "or with podman login"
                case (true, let path?): "check its name, and the login for \(image.registry) in \(path)"
                }
            throw AgentError("cannot pull image \(image): \(message); \(advice)")
        }
    }
}

extension ContainerSpecification {
    /// The name by which an engine finds the pinned build; without a pin, the tag.
    var build: ImageName { digest.map(ImageName(image).at) ?? ImageName(imageId ?? image) }
}
