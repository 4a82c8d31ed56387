import Foundation
import LaunchModel
import NIOCore
import NIOHTTP1
import TLS
import WebClient

/// Asks an image's registry for digests, by the OCI distribution API. podman's service can only tell a tag's digest by
/// pulling the image.
package struct Registry {
    /// The registry has not answered the question.
    package struct Failure: Error, CustomStringConvertible {
        package var description: String
        /// The HTTP status, if the registry has refused.
        var status: Int?
        /// Whether no connection could be made.
        var isUnreachable: Bool = false
    }

    /// One set of settings with which to connect.
    private struct Access: Sendable {
        var scheme = "https"
        /// A file of certificates; nil for those of the system.
        var authorities: String?
    }

    private struct Reply {
        var status = 0
        var headers = HTTPHeaders()
        var body = Data()
    }

    /// Lists are accepted, so that the digest is the same for every architecture.
    private static let manifestTypes = [
        "application/vnd.oci.image.index.v1+json", "application/vnd.docker.distribution.manifest.list.v2+json",
        "application/vnd.oci.image.manifest.v1+json", "application/vnd.docker.distribution.manifest.v2+json",
    ]
    private static let certificateFolders = ["/etc/docker/certs.d", "/etc/containers/certs.d"]

    /// Says to which IP addresses neither the image's name nor the registry's answers may lead.
    package var isClosed: (@Sendable (String) -> Bool)?
    /// Tells the isolation rules for which organisation the registry is called.
    var packetMark: UInt32?
    private let image: ImageName
    private let login: RegistryLogin?
    private let isInsecure: Bool
    /// The connection settings that have not failed yet.
    private var accesses: [Access]
    private var authorization: String?

    /// - Parameter isInsecure: the registry may have any certificate, or no TLS.
    package init(of image: ImageName, login: RegistryLogin?, isInsecure: Bool) {
        self.image = image
        self.login = login
        self.isInsecure = isInsecure
        let certificates = Self.certificateFolders.flatMap { parent in
            let folder = "\(parent)/\(image.registry)"
            let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
            return names.filter { $0.hasSuffix(".crt") }.sorted().map { Access(authorities: "\(folder)/\($0)") }
        }
        accesses = isInsecure ? [Access(), Access(scheme: "http")] : certificates + [Access()]
    }

    /// Returns the digest of a tag or a digest; nil if the repository does not have it.
    package mutating func digest(of reference: String) async throws -> String? {
        var reply = try await askForManifest(reference)
        if reply.status == 401, let header = reply.headers.first(name: "WWW-Authenticate") {
            authorization = try await answer(Challenge(header))
            if authorization != nil { reply = try await askForManifest(reference) }
        }
        if reply.status == 404 { return nil }
        guard reply.status == 200 else { throw refusal(reply.status) }
        guard let digest = reply.headers.first(name: "Docker-Content-Digest") else {
            throw Failure(description: "\(image.registry) names no digest")
        }
        return digest
    }

    private func refusal(_ status: Int) -> Failure {
        let advice =
            switch status {
            case 401, 403: "; check the image's name and the login (megam registries add)"
            case 429: " (too many requests); wait, or raise its limit by a login (megam registries add)"
            default: ""
            }
        return Failure(description: "\(image.registry) answers HTTP \(status)\(advice)", status: status)
    }

    /// The server, with its port if the image names one.
    private var host: String { image.registry == "docker.io" ? "registry-1.docker.io" : image.registry }

    private mutating func askForManifest(_ reference: String) async throws -> Reply {
        var headers: HTTPHeaders = ["Accept": Self.manifestTypes.joined(separator: ", ")]
        if let authorization { headers.add(name: "Authorization", value: authorization) }
        while true {
            let url = URL(string: "\(accesses[0].scheme)://\(host)/v2/\(image.repository)/manifests/\(reference)")
            do { return try await send(.HEAD, url, headers) } catch is Failure where accesses.count > 1 {
                accesses.removeFirst()
            }
        }
    }

    /// Returns the value of `Authorization` that meets a challenge; nil if there is none.
    private func answer(_ challenge: Challenge) async throws -> String? {
        struct Grant: Decodable {
            var token: String?
            var accessToken: String?
        }
        guard challenge.scheme == "bearer" else { return login?.basicAuthorization }
        var realm = challenge.parameters["realm"].flatMap { URLComponents(string: $0) }
        let service = challenge.parameters["service"].map { [URLQueryItem(name: "service", value: $0)] } ?? []
        let scope = URLQueryItem(name: "scope", value: "repository:\(image.repository):pull")
        let query = (realm?.queryItems ?? []) + service + [scope]
        realm?.queryItems = query
        let headers = HTTPHeaders(login?.basicAuthorization.map { [("Authorization", $0)] } ?? [])
        let reply = try await send(.GET, realm?.url, headers)
        guard reply.status == 200 else { throw refusal(reply.status) }
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        guard let grant = try? decoder.decode(Grant.self, from: reply.body),
            let token = grant.token ?? grant.accessToken, token.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
        else { throw Failure(description: "\(image.registry) gives no usable token") }
        return "Bearer \(token)"
    }

    /// Follows redirects. Another server does not get the login.
    private func send(_ method: HTTPMethod, _ first: URL?, _ headers: HTTPHeaders) async throws -> Reply {
        var (next, headers) = (first, headers)
        for _ in 0...3 {
            guard let url = next, let target = WebURL(url.absoluteString), target.isSecure || isInsecure else {
                throw Failure(description: "\(image.registry) refers to an address that is no https URL")
            }
            if url.host != first?.host || url.port != first?.port { headers.remove(name: "Authorization") }
            let isOwnHost = url.host.map { host.hasPrefix($0) } == true
            let reply = try await exchange(method, target, headers, isOwnHost: isOwnHost)
            guard [301, 302, 303, 307, 308].contains(reply.status) else { return reply }
            next = reply.headers.first(name: "Location").flatMap { URL(string: $0, relativeTo: url)?.absoluteURL }
        }
        throw Failure(description: "\(image.registry) redirects too often")
    }

    private func exchange(_ method: HTTPMethod, _ url: WebURL, _ headers: HTTPHeaders, isOwnHost: Bool)
        async throws -> Reply
    {
        let authorities: String? = isOwnHost ? accesses[0].authorities : nil
        var client = WebClient(connectTimeout: .seconds(3)) { [isInsecure] in
            try TLSClient(authorities: authorities, verifies: !isInsecure)
        }
        client.isClosed = isClosed
        client.packetMark = packetMark
        var reply = Reply()
        func receive(_ piece: WebClient.Piece) throws {
            switch piece {
            case .head(let status, let headers): (reply.status, reply.headers) = (status, headers)
            case .body(let bytes): reply.body += bytes.readableBytesView
            }
            if reply.body.count > 1 << 20 { throw WebClient.Failure.unacceptable("the answer is longer than 1 MiB") }
        }
        do {
            try await client.stream(
                method, url, headers: headers, body: [], patience: .seconds(5), onConnection: {}, receive: receive)
        } catch WebClient.Failure.unreachable(let reason) {
            let cause: String = isOwnHost ? reason : "a server to which it refers: \(reason)"
            throw Failure(
                description: UnreachableRegistry(registry: image.registry, cause: cause).reason, isUnreachable: true)
        } catch WebClient.Failure.unacceptable(let reason) {
            throw Failure(description: "\(image.registry) cannot be asked: \(reason)")
        } catch WebClient.Failure.timedOut {
            throw Failure(description: "\(image.registry) does not answer within 5 s")
        } catch let error as TLSError {
            throw Failure(description: "\(image.registry) cannot be asked: \(error)")
        }
        return reply
    }
}
