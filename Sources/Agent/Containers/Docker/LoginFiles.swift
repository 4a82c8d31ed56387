import Foundation
import LaunchModel

/// The files in which `docker login` and `podman login` keep their logins, in the order of the search.
package struct LoginFiles: Sendable {
    package let paths: [String]
    /// The file that `docker login` writes.
    package let dockerPath: String

    /// Finds the files of a user with these variables. See containers-auth.json(5) for podman's.
    package init(variables: [String: String] = ProcessInfo.processInfo.environment, uid: uid_t = geteuid()) {
        let variables = variables.filter { !$0.value.isEmpty }
        let home = variables["HOME"] ?? NSHomeDirectory()
        dockerPath = (variables["DOCKER_CONFIG"] ?? "\(home)/.docker") + "/config.json"
        // A service has no XDG_RUNTIME_DIR, but the session in which a person has logged in may have had the usual one.
        let runtime = variables["XDG_RUNTIME_DIR"] ?? "/run/user/\(uid)"
        let podman = [
            "\(runtime)/containers/auth.json", "/run/containers/\(uid)/auth.json",
            (variables["XDG_CONFIG_HOME"] ?? "\(home)/.config") + "/containers/auth.json",
        ]
        paths = (variables["REGISTRY_AUTH_FILE"].map { [$0] } ?? []) + [dockerPath] + podman
    }

    /// Returns the first login for an image, and the file that has it.
    package func login(for image: ImageName) throws(DockerError) -> (login: RegistryLogin, path: String)? {
        for path in paths where FileManager.default.fileExists(atPath: path) {
            guard let json = FileManager.default.contents(atPath: path) else {
                throw .badLogins(path: path, reason: "cannot be read")
            }
            if let login = try RegistryLogin.find(for: image, in: json, path: path) { return (login, path) }
        }
        return nil
    }
}
