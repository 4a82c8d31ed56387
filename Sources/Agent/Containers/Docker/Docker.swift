/// # Docker: a client of the Docker Engine API
///
/// ``ContainerEngine`` has the calls that running a container needs, for Docker and for podman's service. Each call
/// opens its own connection, so the engine may restart between two. ``Registry`` asks a registry for digests. The
/// rest of the module Containers decides what to run.
///
/// Every call of the engine throws this error or `CancellationError`.
package enum DockerError: Error, Hashable, CustomStringConvertible {
    /// There was no usable answer, so the request may have been carried out or not.
    case noAnswer(engine: String, reason: String)
    /// The engine has answered with an error.
    case refused(status: Int, message: String)
    /// The file of the registries' logins cannot be used.
    case badLogins(path: String, reason: String)

    package var description: String {
        switch self {
        case .noAnswer(let engine, let reason):
            "the container engine at \(engine) does not answer (\(reason)); start it, or correct "
                + "--agent-container-engine"
        case .refused(_, let message): message
        case .badLogins(let path, let reason):
            "\(path) \(reason); correct it, or write it again with `docker login` or `podman login`"
        }
    }
}
