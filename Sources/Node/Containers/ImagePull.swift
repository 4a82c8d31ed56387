import Docker
import LaunchModel
import NodeKit

/// Gets an image to the node as the component's `pull` says.
enum ImagePull {
    static func perform(_ container: ContainerSpecification, on engine: ContainerEngine, progress: PreparedRun.Progress)
        async throws
    {
        let image = ImageName(container.image)
        let path = RegistryLogin.usualPath
        var login: RegistryLogin?
        do {
            if container.pull != .always, try await engine.settings(of: image) != nil { return }
            guard container.pull != .never else {
                throw AgentError("image \(image) is not on this node, and `pull` is never; load it, or change `pull`")
            }
            progress("pulling \(image)")
            login = try RegistryLogin.read(for: image.registry, from: path)
            try await engine.pull(image, as: login)
        } catch DockerError.refused(_, let message) {
            let isDenied = ["unauthorized", "denied", "auth"].contains { message.lowercased().contains($0) }
            let advice =
                switch (isDenied, login) {
                case (false, _): "check its name, and that the node reaches \(image.registry)"
                case (true, nil): "check its name, or add a login for \(image.registry) to \"auths\" in \(path)"
                case (true, _): "check its name, and the login for \(image.registry) in \(path)"
                }
            throw AgentError("cannot pull image \(image): \(message); \(advice)")
        }
    }
}
