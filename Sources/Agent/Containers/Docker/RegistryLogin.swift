import Foundation
import LaunchModel

/// A login of an organisation, or from one of the ``LoginFiles``. The fields have the API's names.
package struct RegistryLogin: Codable, Sendable {
    var username: String?
    var password: String?
    var identitytoken: String?
    var serveraddress: String?
    /// `USER:PASSWORD` in Base64. Only the file has this form.
    var auth: String?

    /// Returns nil if the file has no login for the image.
    static func find(for image: ImageName, in json: Data, path: String) throws(DockerError) -> RegistryLogin? {
        struct File: Decodable { var auths: [String: RegistryLogin]? }
        if json.isEmpty { return nil }
        // The decoder's own error could quote a password.
        guard let file = try? JSONDecoder().decode(File.self, from: json) else {
            throw .badLogins(path: path, reason: "is not JSON with logins under \"auths\"")
        }
        let logins = file.auths ?? [:]
        // The login of the narrowest namespace wins, and then that of the plain host over one of a URL.
        let wanted = "\(image.registry)/\(image.repository)/"
        let key = logins.keys.sorted().filter { wanted.hasPrefix(scope(of: $0)) }
            .max { (scope(of: $0).count, -$0.count) < (scope(of: $1).count, -$1.count) }
        guard let key, var login = logins[key] else { return nil }
        if let auth = login.auth.take(), !auth.isEmpty {
            guard let pair = Data(base64Encoded: auth), let colon = pair.firstIndex(of: UInt8(ascii: ":")) else {
                throw .badLogins(path: path, reason: "has an \"auth\" for \(key) that is not USER:PASSWORD in Base64")
            }
            login.username = String(decoding: pair[..<colon], as: UTF8.self)
            login.password = String(decoding: pair[colon...].dropFirst(), as: UTF8.self)
        }
        // An engine looks the login up by the registry's address, so a namespace must not be part of it.
        login.serveraddress = scope(of: key) == "\(image.registry)/" ? key : image.registry
        // A credential helper leaves an empty entry.
        return login.username == nil && login.identitytoken == nil ? nil : login
    }

    /// Returns the beginning of the names that a key is for. A key is a host, a URL such as https://index.docker.io/v1/,
    /// or in podman's files a namespace such as quay.io/team.
    private static func scope(of key: String) -> String {
        let parts = key.split(separator: "/")
        let isURL = parts.first?.hasSuffix(":") == true
        guard let host = parts.dropFirst(isURL ? 1 : 0).first else { return "/" }
        let path = parts.dropFirst().joined(separator: "/")
        return ImageName.registry(named: host) + (isURL || ["", "v1", "v2"].contains(path) ? "/" : "/\(path)/")
    }

    /// The value of `Authorization` for a registry or its token service.
    var basicAuthorization: String? {
        username.map { "Basic " + Data("\($0):\(password ?? "")".utf8).base64EncodedString() }
    }

    /// The value of `X-Registry-Auth`: JSON in the Base64 of URLs.
    var header: String {
        get throws {
            String(try JSONEncoder().encode(self).base64EncodedString().map { $0 == "+" ? "-" : $0 == "/" ? "_" : $0 })
        }
    }
}

extension RegistryLogin {
    package init(_ credentials: RegistryCredentials) {
        let host = String(credentials.registry.prefix { $0 != "/" })
        // Docker's builder looks the Hub's login up under the address that `docker login` writes.
        let address = host == "docker.io" ? "https://index.docker.io/v1/" : host
        self.init(username: credentials.user, password: credentials.password, serveraddress: address)
    }
}
