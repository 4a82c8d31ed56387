import Foundation
import HostPort
import Incidents
import LaunchModel
import WebClient

/// A channel as a person asks for it.
package struct ChannelOrder: Codable, Sendable {
    package var kind: Channel.Kind
    /// The kind, if nil.
    package var name: String?
    package var organisation: String?
    /// `http` or `https`; for mail `smtp://HOST[:PORT]` or `smtps://HOST[:PORT]`.
    package var url: String
    /// The password for mail, the token for ntfy, or a webhook's signing secret, which is made if it is missing.
    package var secret: String?
    package var from: String?
    package var to: [String]?
    package var login: String?
    package var noTLS: Bool?
    package var everySeconds: Int?
    package var clusterOnly: Bool?
    /// The web UI's address, for links.
    package var page: String?
    /// Whether it may take the place of a channel with the same name.
    package var replace: Bool?

    package init(_ kind: Channel.Kind, url: String) {
        self.kind = kind
        self.url = url
    }

    /// Returns the channel, or throws an error that names the wrong field. No error quotes the URL or the secret.
    func channel(at now: Timestamp) throws(OperationError) -> Channel {
        try checkFields()
        let url = url.trimmingCharacters(in: .whitespacesAndNewlines)
        guard url.utf8.count <= 2_000 else { throw .field("url", "must have at most 2,000 characters") }
        var channel = kind == .mail ? try mailChannel(url, at: now) : try webChannel(url, at: now)
        channel.isClusterOnly = clusterOnly == true
        if let page {
            guard let url = WebURL(page), page.utf8.count <= 300 else {
                throw .field("page", "write the page's URL, such as https://megam.example.com")
            }
            channel.page = String(url.description.reversed().drop { $0 == "/" }.reversed())
        }
        return channel
    }

    private func checkFields() throws(OperationError) {
        let misplaced: [(field: String, isGiven: Bool, kinds: [Channel.Kind])] = [
            ("from", from != nil, [.mail]), ("to", to?.isEmpty == false, [.mail]), ("login", login != nil, [.mail]),
            ("noTLS", noTLS == true, [.mail]), ("everySeconds", everySeconds != nil, [.heartbeat]),
            ("secret", secret != nil, [.mail, .ntfy, .webhook]),
        ]
        if let wrong = misplaced.first(where: { $0.isGiven && !$0.kinds.contains(kind) }) {
            throw .field(
                wrong.field, "is only for \(wrong.kinds.map(\.rawValue).joined(separator: ", ")); leave it out")
        }
        guard organisation == nil || kind != .heartbeat else {
            throw .field("kind", "a heartbeat is the admins'; give no organisation")
        }
        guard organisation == nil || clusterOnly != true else {
            throw .field("clusterOnly", "is for the admins' channels; give no organisation")
        }
        guard
            secret.map({ (1...1_000).contains($0.utf8.count) && $0.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7f } })
                != false
        else {
            throw .field("secret", "give one line of 1 to 1,000 bytes")
        }
    }

    private func webChannel(_ text: String, at now: Timestamp) throws(OperationError) -> Channel {
        guard let url = WebURL(text) else { throw .field("url", "write one that begins with https:// or http://") }
        var channel = Channel(kind, url: text, host: url.host, addedAt: now)
        channel.secret = secret
        switch kind {
        case .ntfy:
            guard URLComponents(string: text)?.path.split(separator: "/").isEmpty == false else {
                throw .field("url", "end it with the topic, as in https://ntfy.example.com/alerts")
            }
            guard secret?.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }) != false else {
                throw .field("secret", "a token is one word of ASCII; copy it again")
            }
        case .webhook:
            channel.secret =
                secret ?? "whsec_" + Data((0..<32).map { _ in UInt8.random(in: 0...255) }).base64EncodedString()
            guard channel.secret.flatMap(Channel.signingKey) != nil else {
                throw .field("secret", "write whsec_ and then 24 to 64 bytes in Base64, or leave it out to get one")
            }
        case .heartbeat:
            channel.everySeconds = everySeconds ?? 60
            guard (1...86_400).contains(everySeconds ?? 60) else {
                throw .field("everySeconds", "choose from a second to a day")
            }
        case .mail, .slack: break
        }
        return channel
    }

    private func mailChannel(_ text: String, at now: Timestamp) throws(OperationError) -> Channel {
        // Providers print their server as HOST or HOST:PORT.
        let hasScheme = text.contains("://")
        guard let parts = URLComponents(string: hasScheme ? text : "smtp://" + text),
            var scheme = parts.scheme?.lowercased(),
            scheme == "smtp" || scheme == "smtps", let host = parts.encodedHost?.filter({ $0 != "[" && $0 != "]" }),
            host.consists(ofLettersDigitsAnd: ".-_:"), (1...65_535).contains(parts.port ?? 1), parts.path.count <= 1
        else { throw .field("url", "write smtp://HOST:587 for STARTTLS, or smtps://HOST:465") }
        guard parts.user == nil else {
            throw .field("url", "leave the login out of it; give --login, and the password at the prompt")
        }
        if parts.port == 465, noTLS != true { scheme = "smtps" }
        guard noTLS != true || (scheme == "smtp" && login == nil) else {
            throw .field(
                "noTLS", "is only for smtp:// without a login, because the password would be sent in the clear")
        }
        guard (login == nil) == (secret == nil) else {
            throw .field(login == nil ? "login" : "secret", "give both the login and its password")
        }
        // curl ends the name at the first colon.
        guard
            login.map({ (1...255).contains($0.utf8.count) && $0.utf8.allSatisfy { $0 > 0x20 && $0 != 0x3a } }) != false
        else {
            throw .field("login", "give a name without spaces or colons")
        }
        let recipients: [String] = (to ?? []).flatMap { $0.split { $0 == "," || $0 == " " }.map(String.init) }
        guard (1...20).contains(recipients.count), recipients.allSatisfy(Self.isMailAddress) else {
            throw .field("to", "give 1 to 20 addresses such as ops@example.com, in ASCII and without a name")
        }
        guard let sender = from ?? login, Self.isMailAddress(sender) else {
            throw .field("from", "give the sender's address, such as megam@example.com, in ASCII and without a name")
        }
        let port = parts.port ?? (scheme == "smtps" ? 465 : noTLS == true ? 25 : 587)
        var channel = Channel(
            .mail, url: "\(scheme)://\(HostAndPort(host: host, port: port))", host: host, addedAt: now)
        channel.mail = Channel.Mail(from: sender, to: recipients, login: login, isPlain: noTLS == true)
        channel.secret = secret
        return channel
    }

    private static func isMailAddress(_ text: String) -> Bool {
        let parts = text.split(separator: "@", omittingEmptySubsequences: false).map(String.init)
        return text.utf8.count <= 254 && parts.count == 2
            && parts[0].consists(ofLettersDigitsAnd: ".!#$%&'*+/=?^_`{|}~-")
            && parts[1].consists(ofLettersDigitsAnd: ".-")
    }
}
