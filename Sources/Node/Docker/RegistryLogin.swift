import Foundation

/// A login from the `auths` of a config.json, as `docker login` writes it. The fields have the API's names.
package struct RegistryLogin: Codable, Sendable {
    var username: String?
    var password: String?
    var identitytoken: String?
    var serveraddress: String?
    /// `USER:PASSWORD` in Base64. Only the file has this form.
    var auth: String?

    /// The file that Docker's own client would read for this process.
    package static var usualPath: String {
        let variables = ProcessInfo.processInfo.environment.filter { !$0.value.isEmpty }
        return (variables["DOCKER_CONFIG"] ?? "\(variables["HOME"] ?? NSHomeDirectory())/.docker") + "/config.json"
    }

    /// Returns nil if there is no such file, or if it has no login for the registry.
    package static func read(for registry: String, from path: String) throws(DockerError) -> RegistryLogin? {
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        guard let json = FileManager.default.contents(atPath: path) else {
            throw .badLogins(path: path, reason: "cannot be read")
        }
        return try find(for: registry, in: json, path: path)
    }

    static func find(for registry: String, in json: Data, path: String) throws(DockerError) -> RegistryLogin? {
        struct File: Decodable { var auths: [String: RegistryLogin]? }
        if json.isEmpty { return nil }
        // The decoder's own error could quote a password.
        guard let file = try? JSONDecoder().decode(File.self, from: json) else {
            throw .badLogins(path: path, reason: "is not JSON with logins under \"auths\"")
        }
        let logins = file.auths ?? [:]
        // A key is a host, or a URL such as https://index.docker.io/v1/.
        let key = ([registry] + logins.keys.sorted()).first { key in
            let host = key.split(separator: "/").first { !$0.hasSuffix(":") }
            return logins[key] != nil && host.map(ImageName.registry) == registry
        }
        guard let key, var login = logins[key] else { return nil }
        if let auth = login.auth.take(), !auth.isEmpty {
            guard let pair = Data(base64Encoded: auth), let colon = pair.firstIndex(of: UInt8(ascii: ":")) else {
                throw .badLogins(path: path, reason: "has an \"auth\" for \(key) that is not USER:PASSWORD in Base64")
            }
            login.username = String(decoding: pair[..<colon], as: UTF8.self)
            login.password = String(decoding: pair[colon...].dropFirst(), as: UTF8.self)
        }
        login.serveraddress = key
        // A credential helper leaves an empty entry.
        return login.username == nil && login.identitytoken == nil ? nil : login
    }

    /// The value of `X-Registry-Auth`: JSON in the Base64 of URLs.
    var header: String {
        get throws {
            String(try JSONEncoder().encode(self).base64EncodedString().map { $0 == "+" ? "-" : $0 == "/" ? "_" : $0 })
        }
    }
}
