import AtomicFiles
import Digests
import Foundation
import GatewayClient
import LaunchModel

/// The credentials that `megam login` has saved.
struct SavedLogin: Record {
    var gateway: String
    var token: String
    /// A key outlasts a logout, because others may use it too.
    var isKey: Bool
    /// The path of the certificates to trust.
    var cacert: String?
}

/// The file of the saved login, which only its owner can read.
struct LoginFile {
    let folder: String
    var path: String { "\(folder)/login.json" }

    /// Returns nil if the environment names no place for it.
    init?(_ environment: [String: String]) {
        // The XDG specification says to ignore relative paths.
        let places = [environment.setting("XDG_CONFIG_HOME"), environment.setting("HOME").map { "\($0)/.config" }]
        guard let place = places.compactMap(\.self).first(where: { $0.hasPrefix("/") }) else { return nil }
        folder = "\(place)/megam"
    }

    var exists: Bool { access(path, F_OK) == 0 }

    /// A damaged file is an error, because the command would otherwise go to another cluster.
    func read() throws -> SavedLogin? {
        guard exists else { return nil }
        guard let bytes = FileManager.default.contents(atPath: path), let login = try? SavedLogin(json: Array(bytes))
        else { throw CommandFailure(.usage, "\(path) cannot be read; run megam login URL, or megam logout") }
        return login
    }

    /// Replaces the file with the login that `logIn` returns. The place is tried first, because a link works only once.
    func replace(by logIn: () async throws -> SavedLogin) async throws {
        try? FileManager.default.createDirectory(
            atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        try check(access(folder, W_OK | X_OK) == 0)
        let bytes = try await logIn().json
        let suffix = ".\(UInt64.random(in: 0 ... .max))"
        do { try AtomicFile.replace(path, with: bytes, isDurable: true, draftSuffix: suffix) } catch {
            throw failure(error.reason)
        }
    }

    /// Saves the certificates that a gateway is trusted by, and returns the file's path.
    func keep(authority: String) throws -> String {
        let path = "\(folder)/authority-\(Digest.sha256(Array(authority.utf8)).prefix(8).hexadecimal).crt"
        try? FileManager.default.createDirectory(
            atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        do { try AtomicFile.replace(path, with: Array(authority.utf8), isDurable: true) } catch {
            throw failure(error.reason)
        }
        return path
    }

    /// Lets the saved login follow a rotation, if it is that gateway's and trusts the cluster's own authority.
    func trust(_ authority: String, at gateway: GatewayAddress) async throws {
        guard var login = try read(), login.gateway == gateway.description, let former = login.cacert else { return }
        // The file of a created cluster keeps its name, by which `clusters login` and `destroy` know it.
        if former.hasPrefix("\(folder)/"), former.dropFirst(folder.count + 1).contains("/") {
            do { return try AtomicFile.replace(former, with: Array(authority.utf8), isDurable: true) } catch {
                throw failure(error.reason)
            }
        }
        guard former.hasPrefix("\(folder)/") else { return }
        login.cacert = try keep(authority: authority)
        try await replace { login }
    }

    /// Returns the other gateways of a gateway's cluster, as far as earlier commands have learned them.
    ///
    /// They are kept apart from the login, so that a script with `MEGAM_KEY` has them too. A read-only home does without.
    func roster(of gateway: GatewayAddress) -> GatewayRoster {
        let path = rosterPath(of: gateway)
        let known = (try? String(contentsOfFile: path, encoding: .utf8))?.split(separator: "\n").map(String.init)
        return GatewayRoster(of: gateway, known: known ?? []) { [folder] hosts in
            try? FileManager.default.createDirectory(
                atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
            let bytes = Array(hosts.map { $0 + "\n" }.joined().utf8)
            try? AtomicFile.replace(
                path, with: bytes, isDurable: false, draftSuffix: ".\(UInt64.random(in: 0 ... .max))")
        }
    }

    func removeRoster(of gateway: GatewayAddress) { unlink(rosterPath(of: gateway)) }

    private func rosterPath(of gateway: GatewayAddress) -> String {
        "\(folder)/gateways-\(Digest.sha256(Array(gateway.description.utf8)).prefix(8).hexadecimal)"
    }

    func remove() throws { try check(unlink(path) == 0) }

    private func check(_ hasWorked: Bool) throws {
        if !hasWorked { throw failure(String(cString: strerror(errno))) }
    }

    private func failure(_ reason: String) -> CommandFailure {
        CommandFailure(.failed, "\(path) cannot be written: \(reason); XDG_CONFIG_HOME names another place")
    }
}

extension [String: String] {
    /// The value of an environment variable; nil if it is empty.
    func setting(_ name: String) -> String? { self[name].flatMap { $0.isEmpty ? nil : $0 } }
}
