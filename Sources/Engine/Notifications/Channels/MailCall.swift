import ChildProcess
import Foundation
import Incidents

/// Hands a message to an SMTP server. curl speaks the protocol, with STARTTLS and the logins.
struct MailCall {
    /// By itself curl prefers GSSAPI, which needs a ticket, and then the rare ones, which often refuse a right password.
    private static let usualLogins = "AUTH=PLAIN;AUTH=LOGIN;AUTH=CRAM-MD5"
    private static let rareLogins = "AUTH=DIGEST-MD5;AUTH=NTLM"

    private let channel: Channel
    private let environment: [String: String]

    init(_ channel: Channel, _ environment: [String: String]) {
        self.channel = channel
        self.environment = environment
    }

    /// - Parameter addresses: the checked addresses of the server. curl resolves nothing itself.
    func send(_ message: Message, to addresses: [String]) async -> SendFailure? {
        guard let mail = channel.mail, let port = URLComponents(string: channel.url)?.port else {
            return SendFailure(text: "the channel is not valid; add it again")
        }
        guard !addresses.isEmpty else { return SendFailure(text: "\(channel.host) cannot be resolved") }
        // The password takes standard input, where other users cannot see it, so the message needs a file.
        var name = Array((NSTemporaryDirectory() + "/megam-mail-XXXXXX").utf8CString)
        let descriptor = mkstemp(&name)
        let path = String(decoding: name.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        guard descriptor >= 0 else { return SendFailure(text: "the engine cannot write to its temporary folder") }
        defer { unlink(path) }
        let file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        guard (try? file.write(contentsOf: message.forMail(mail))) != nil else {
            return SendFailure(text: "the engine cannot write to its temporary folder")
        }
        let pinned = addresses.map { $0.contains(":") ? "[\($0)]" : $0 }.joined(separator: ",")
        // The URL's path is the name in EHLO, where servers want a domain.
        var options = [
            ("url", "\(channel.url)/\(mail.from.split(separator: "@").last ?? "")"), ("resolve", "*:\(port):\(pinned)"),
            ("proto", "=smtp,smtps"), ("noproxy", "*"), ("connect-timeout", "10"), ("max-time", "30"),
            ("upload-file", path), ("mail-from", mail.from), ("dump-header", "-"),
        ]
        options += mail.to.map { ("mail-rcpt", $0) }
        // Pass both variables as options. From the environment curl would use only one of them, while OpenSSL uses both.
        if let file = environment["SSL_CERT_FILE"] { options.append(("cacert", file)) }
        if let folder = environment["SSL_CERT_DIR"] { options.append(("capath", folder)) }
        if let login = mail.login { options.append(("user", "\(login):\(channel.secret ?? "")")) }
        var flags = ["--disable", "--silent", "--globoff", "--config", "-"] + (mail.isPlain ? [] : ["--ssl-reqd"])
        // A mailbox that has been closed must not silence the other recipients. The test still shows it.
        if message.delivery.event != .test { flags.append("--mail-rcpt-allowfails") }
        var curl = ChildProcess("curl", flags, environment: environment.filter { $0.key == "PATH" })
        curl.input = Array(options.map { "\($0) = \"\(Self.escaped($1))\"\n" }.joined().utf8)
        curl.timeout = .seconds(40)
        curl.maximumOutputBytes = 256 << 10
        return await run(curl, logins: Self.usualLogins)
    }

    private func run(_ curl: ChildProcess, logins: String) async -> SendFailure? {
        var attempt = curl
        if channel.mail?.login != nil { attempt.arguments += ["--login-options", logins] }
        let result = await attempt.run()
        switch result.ending {
        case .exited(let code):
            let outcome = MailOutcome(of: channel, exitCode: code, transcript: result.output)
            guard outcome.lacksMechanism, logins == Self.usualLogins else { return outcome.failure }
            return await run(curl, logins: Self.rareLogins)
        case .notStarted:
            return SendFailure(text: "curl \(result.ending); mail needs it on each machine with an engine")
        default: return SendFailure(text: "the exchange with \(channel.host) has failed: curl \(result.ending)")
        }
    }

    private static func escaped(_ value: String) -> String {
        let escapes: [UInt8: String] = [0x5c: #"\\"#, 0x22: #"\""#, 0x0a: #"\n"#, 0x0d: #"\r"#]
        return String(
            decoding: value.utf8.flatMap { byte in escapes[byte].map { Array($0.utf8) } ?? [byte] }, as: UTF8.self)
    }
}
