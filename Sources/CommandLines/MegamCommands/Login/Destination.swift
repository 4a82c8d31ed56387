import Foundation
import GatewayClient

/// The place that a command speaks to.
enum Destination {
    /// The endpoints are nil for the store on this host.
    case store(endpoints: [String]?)
    case gateway(GatewayClient)

    /// Takes the first of `--endpoints`, `MEGAM_ENDPOINTS`, `MEGAM_GATEWAY`, the saved login and the store on this host.
    init(_ options: GlobalOptions, _ environment: [String: String]) throws {
        if let text = options.endpoints ?? environment.setting("MEGAM_ENDPOINTS") {
            self = .store(endpoints: text.split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) })
            return
        }
        let (named, key) = (environment.setting("MEGAM_GATEWAY"), environment.setting("MEGAM_KEY"))
        var saved = named != nil && key != nil ? nil : try LoginFile(environment)?.read()
        guard let url = named ?? saved?.gateway else {
            if key != nil { throw CommandFailure(.usage, "MEGAM_KEY is set without a gateway; set MEGAM_GATEWAY too") }
            self = .store(endpoints: nil)
            return
        }
        let address = try GatewayAddress(url, from: named == nil ? "the saved login" : "MEGAM_GATEWAY")
        // A token goes only to the gateway that has issued it.
        if saved?.gateway != address.description { saved = nil }
        guard let token = key ?? saved?.token else {
            throw CommandFailure(
                .usage, "you are not logged in to \(address); set MEGAM_KEY, or run megam login \(address)")
        }
        self = .gateway(
            GatewayClient(
                address, token: try Self.token(token),
                authorities: environment.setting("MEGAM_CACERT") ?? saved?.cacert,
                timeout: options.timeout, roster: LoginFile(environment)?.roster(of: address)))
    }

    /// Returns a key without the white space that copying adds, or throws if no header can hold it.
    static func token(_ text: String) throws -> String {
        let token = text.trimmingCharacters(in: .whitespacesAndNewlines)
        guard !token.isEmpty, token.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }) else {
            throw CommandFailure(.usage, "a key is one word of ASCII characters; copy it again")
        }
        return token
    }
}

extension GatewayAddress {
    /// The error does not repeat the text, which may hold a password or a token.
    init(_ text: String, from origin: String) throws {
        guard let address = GatewayAddress(text) else {
            throw CommandFailure(
                .usage,
                "\(origin) needs a URL such as https://megam.example.com or http://127.0.0.1:9000, without a user or a query"
            )
        }
        self = address
    }
}
