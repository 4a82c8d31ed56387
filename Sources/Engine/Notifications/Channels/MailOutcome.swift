import Foundation
import Incidents
import LaunchModel

/// Explains an exchange with an SMTP server, from curl's exit code and the server's replies.
struct MailOutcome {
    /// A reply of RFC 5321, 4.2.
    private struct Reply {
        let code: Int
        var lines: [String]

        /// The enhanced status of RFC 3463, such as 5.7.8, if the reply has one.
        var status: String { String((lines.first ?? "").prefix { $0 != " " }) }
    }

    private static let closedPorts =
        "many hosting providers block outgoing ports 25, 465 and 587, so ask yours to open one, "
        + "or use another port of the mail service, such as 2525"

    private let channel: Channel
    private let exitCode: Int32
    private let replies: [Reply]

    /// - Parameter transcript: the server's lines. Those that are not SMTP are dropped, so no other protocol is quoted.
    init(of channel: Channel, exitCode: Int32, transcript: [UInt8]) {
        self.channel = channel
        self.exitCode = exitCode
        var replies: [Reply] = []
        var lines: [String] = []
        for line in transcript.split(whereSeparator: { $0 == 0x0d || $0 == 0x0a }) {
            guard let code = Int(String(decoding: line.prefix(3), as: UTF8.self)), (200..<600).contains(code) else {
                continue
            }
            let separator = line.dropFirst(3).first ?? UInt8(ascii: " ")
            guard " -".utf8.contains(separator) else { continue }
            lines.append(String(decoding: line.dropFirst(4), as: UTF8.self))
            guard separator == UInt8(ascii: " ") else { continue }
            replies.append(Reply(code: code, lines: lines))
            lines = []
        }
        self.replies = replies
    }

    /// The reply that has ended the exchange. The answer to QUIT may follow it.
    private var refusal: Reply? {
        let ending: [Reply] = replies.reversed().prefix { $0.code >= 400 || $0.code == 221 }
        return ending.last { $0.code >= 400 }
    }

    private var offeredLogins: String? {
        replies.flatMap(\.lines).last { $0.uppercased().hasPrefix("AUTH ") }.map { String($0.dropFirst(5)) }
    }

    /// Whether the server offers none of the mechanisms that curl was allowed to use.
    var lacksMechanism: Bool { [67, 94].contains(exitCode) && refusal == nil }

    /// nil if the server has accepted the message.
    var failure: SendFailure? {
        guard exitCode != 0 else { return nil }
        guard let refusal else { return SendFailure(text: breakdown) }
        let (fact, advice) = explain(refusal)
        let words = quotable(refusal.lines.joined(separator: " "))
        let hasSeenContent = replies.contains { $0.code == 354 }
        return SendFailure(
            text: "\(channel.host) \(fact) with SMTP \(refusal.code) \"\(words)\"; \(advice)",
            isAboutMessage: refusal.code == 552, mayBeAboutContent: refusal.code >= 500 && hasSeenContent)
    }

    private func explain(_ refusal: Reply) -> (fact: String, advice: String) {
        if refusal.code < 500 { return ("defers the message", "that is temporary, so a later attempt may succeed") }
        if exitCode == 67 { return ("refuses the login", Self.advice(onLogin: refusal)) }
        if !replies.contains(where: { $0.code == 250 }) {
            return ("refuses this machine", "ask the mail service to admit the addresses of the engines' machines")
        }
        if exitCode == 64 { return ("refuses STARTTLS", "try smtps:// and port 465") }
        if refusal.code == 530 {
            let advice = channel.mail?.login == nil ? "give --login" : "check that this port takes logins"
            return ("demands a login or TLS", advice)
        }
        if refusal.code == 552 { return ("refuses the message", "check its limit of size, and the mailbox's quota") }
        return ("refuses the message", "check that the service allows this sender and these recipients")
    }

    private static func advice(onLogin refusal: Reply) -> String {
        // Microsoft 365 gives 5.7.139 for a wrong password too, and only its words tell the two apart.
        let saysIncorrect = refusal.lines.contains { $0.contains("credentials were incorrect") }
        if ["5.7.139", "5.7.30"].contains(refusal.status), !saysIncorrect {
            return "the service has turned passwords for SMTP off for this account; "
                + "ask its admin to allow them, or use a relay or another kind of channel"
        }
        return switch refusal.code {
        case 534: "the account's own password is not enough, so make an app password and give that"
        case 535: "check its name and password"
        default: "check that the account may send by SMTP with a password"
        }
    }

    /// Explains a failure without a refusal.
    private var breakdown: String {
        let host = channel.host
        return switch exitCode {
        case 7: "\(host) refuses the connection or cannot be reached; check its port; \(Self.closedPorts)"
        case 28 where replies.isEmpty:
            "\(host) has not answered in time; check its port, and use smtps:// for port 465; \(Self.closedPorts)"
        case 28: "\(host) has greeted, and then has not answered in time"
        case 35: "the TLS handshake with \(host) has failed; use smtp:// for port 587, and smtps:// for port 465"
        case 52, 55, 56: "\(host) has closed the connection; check its port, and use smtps:// for port 465"
        case 60: "the certificate of \(host) is not trusted, or is for another name"
        case 64: "\(host) does not offer STARTTLS; --no-tls allows that for a relay without a login"
        case 67, 94:
            "\(host) takes no login by password, and offers \(quotable(offeredLogins ?? "no other")); "
                + "ask its admin to allow PLAIN or LOGIN, or use a relay or another kind of channel"
        default: "the exchange with \(host) has failed (curl's exit code \(exitCode))"
        }
    }

    /// Viewers read a channel's failure, and a server may repeat the line that had the password.
    private func quotable(_ words: String) -> String {
        var text = words
        if let secret = channel.secret, !secret.isEmpty {
            let encoded = ["\0\(channel.mail?.login ?? "")\0\(secret)", secret].map {
                Data($0.utf8).base64EncodedString()
            }
            for form in encoded + [secret] { text.replace(form, with: "(secret)") }
        }
        return Message.printable(text).shortened
    }
}
