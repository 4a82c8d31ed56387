import ChildProcess
import Foundation
import Incidents

/// Hands a message to an SMTP server. curl speaks the protocol, with STARTTLS and the logins.
struct MailCall {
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
            ("upload-file", path), ("mail-from", mail.from), ("write-out", "%{response_code}"),
        ]
        options += mail.to.map { ("mail-rcpt", $0) }
        // Of these two variables curl would heed only one, and OpenSSL heeds both.
        if let file = environment["SSL_CERT_FILE"] { options.append(("cacert", file)) }
        if let folder = environment["SSL_CERT_DIR"] { options.append(("capath", folder)) }
        if let login = mail.login { options.append(("user", "\(login):\(channel.secret ?? "")")) }
        var flags = ["--disable", "--silent", "--globoff", "--config", "-"] + (mail.isPlain ? [] : ["--ssl-reqd"])
        // A mailbox that has been closed must not silence the other recipients. The test still shows it.
        if message.delivery.event != .test { flags.append("--mail-rcpt-allowfails") }
        var curl = ChildProcess("curl", flags, environment: environment.filter { $0.key == "PATH" })
        curl.input = Array(options.map { "\($0) = \"\(Self.escaped($1))\"\n" }.joined().utf8)
        curl.timeout = .seconds(40)
        return failure(of: await curl.run())
    }

    private static func escaped(_ value: String) -> String {
        let escapes: [UInt8: String] = [0x5c: #"\\"#, 0x22: #"\""#, 0x0a: #"\n"#, 0x0d: #"\r"#]
        return String(
            decoding: value.utf8.flatMap { byte in escapes[byte].map { Array($0.utf8) } ?? [byte] }, as: UTF8.self)
    }

    /// Explains curl's exit code. Its own message may quote the server.
    private func failure(of outcome: ChildProcess.Outcome) -> SendFailure? {
        let host = channel.host
        guard case .exited(let code) = outcome.ending else {
            return SendFailure(text: "curl \(outcome.ending); mail needs it on each machine with an engine")
        }
        let status = Int(String(decoding: outcome.output.suffix(3), as: UTF8.self)).flatMap { $0 >= 400 ? $0 : nil }
        let text: String? =
            switch code {
            case 0: nil
            case 7: "\(host) refuses the connection; check its port"
            case 28:
                "\(host) has not answered in time; check its port, use smtps:// for port 465, and note that clouds close port 25"
            case 35: "the TLS handshake with \(host) has failed; use smtp:// for port 587, and smtps:// for port 465"
            case 60: "the certificate of \(host) is not trusted, or is for another name"
            case 64: "\(host) does not offer STARTTLS; --no-tls allows that for a relay without a login"
            case 67: "\(host) refuses the login; check its name and password"
            case _ where status == 530: "\(host) demands a login or TLS (SMTP 530); give --login"
            default:
                status.map { "\(host) refuses the message with SMTP \($0); check the sender and the recipients" }
                    ?? "the exchange with \(host) has failed (curl's exit code \(code))"
            }
        return text.map { SendFailure(text: $0, isAboutMessage: status == 552) }
    }
}
