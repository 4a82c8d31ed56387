import Digests
import Foundation
import Incidents
import LaunchModel

/// The headers and the body of a request.
struct WebMessage {
    var headers: [(String, String)]
    var body: [UInt8]
}

/// A delivery in words, and in each receiver's format. Foreign text stays text in all of them.
struct Message {
    let delivery: Delivery
    /// One line of ASCII, because it goes into headers.
    let title: String
    let text: String
    let page: String?
    let link: String?

    init(_ delivery: Delivery, page: String?, isShortened: Bool = false) {
        self.delivery = delivery
        self.page = page
        link = page.map { "\($0)/#/incidents" + (delivery.incident.map { "/\($0.id)" } ?? "") }
        let (title, lines) = Self.words(of: delivery)
        self.title = String(
            title.unicodeScalars.prefix(200).map {
                $0.isASCII && $0.value >= 0x20 && $0.value != 0x7f ? Character($0) : "?"
            })
        let whereTo = link ?? delivery.incident.map { "megam incidents show \($0.id)" }
        let note: [String] = isShortened ? ["This message is shortened."] : []
        let ending: [String] = whereTo.map { ["", $0] } ?? []
        text = (lines + note + ending).map(Self.printable).joined(separator: "\n") + "\n"
    }

    private static func words(of delivery: Delivery) -> (title: String, lines: [String]) {
        guard let incident = delivery.incident else {
            return (
                "Test: this channel works", ["Megam will tell you here when something breaks, and when it works again."]
            )
        }
        func text(_ time: Timestamp) -> String { "\(time.description.prefix(19))Z" }
        let since = text(incident.reopenedAt ?? incident.openedAt)
        if delivery.event == .closed {
            let title = "Ended: \(incident.matter)"
            guard let closed = incident.closedAt else {
                return (
                    title,
                    ["Your assemblies no longer depend on it. Incident \(incident.id) stays open for the admins."]
                )
            }
            let outcome =
                incident.kind == .nodeLost ? ["The node is back, or was forgotten with nothing left on it."] : []
            return (
                title,
                outcome + ["Incident \(incident.id) lasted from \(since) to \(text(incident.recoveredAt ?? closed))."]
            )
        }
        var lines = [incident.text]
        if !incident.lastLines.isEmpty { lines += ["", "Last lines:"] + incident.lastLines.map { "  | \($0)" } }
        if !incident.next.isEmpty { lines += ["", "Next: \(incident.next)"] }
        for affected in incident.affected {
            lines += ["", "\(affected.assembly): \(affected.text)", "Next: \(affected.next)"]
        }
        lines += ["", "Incident \(incident.id), open since \(since)."]
        let state = delivery.event == .reminder ? "Still open" : incident.relapses > 0 ? "Open again" : "Incident"
        return ("\(state): \(incident.title)", lines)
    }

    /// Replaces control characters by spaces.
    static func printable(_ line: String) -> String {
        String(
            String.UnicodeScalarView(line.unicodeScalars.map { $0.properties.generalCategory == .control ? " " : $0 }))
    }

    private var isAlarm: Bool { delivery.event == .opened || delivery.event == .reminder }

    /// The JSON of an incoming webhook, in the forms to try one after the other.
    ///
    /// Discord takes 2,000 characters, the fewest among the known services of this format. Google Chat refuses fields
    /// that it does not know. The last form is for a server whose admin has set a lower limit.
    var forSlack: [WebMessage] {
        let usual = shortened { $0.slackText.utf8.count <= 2_000 }.slackText
        let brief = withoutLog.shortened { $0.slackText.utf8.count <= 500 }.slackText
        let forms: [[String: JSONTree]] = [
            ["text": .text(usual), "mrkdwn": .truth(false), "unfurl_links": .truth(false)],
            ["text": .text(usual)], ["text": .text(brief)],
        ]
        return forms.map { WebMessage(headers: [("Content-Type", "application/json")], body: JSONTree.object($0).json) }
    }

    /// Slack reads `<` as the start of a link or a mention, and its imitators read `@`.
    private var slackText: String {
        var escaped = "\(title)\n\(text)".replacing("&", with: "&amp;").replacing("<", with: "&lt;").replacing(
            ">", with: "&gt;")
        for crowd in ["channel", "here", "all", "everyone"] { escaped.replace("@\(crowd)", with: "@\u{200b}\(crowd)") }
        return escaped
    }

    /// Returns the forms to try. ntfy turns a body above 4,096 bytes into an attachment, and its admin can lower that.
    func forNtfy(token: String?) -> [WebMessage] {
        var headers = [
            ("Content-Type", "text/plain; charset=utf-8"), ("Title", title), ("Priority", isAlarm ? "high" : "default"),
            ("Tags", isAlarm ? "rotating_light" : "white_check_mark"),
        ]
        if let link { headers.append(("Click", link)) }
        if let token { headers.append(("Authorization", "Bearer \(token)")) }
        let usual = shortened { $0.text.utf8.count <= 4_000 }
        let brief = withoutLog.shortened { $0.text.utf8.count <= 500 }
        return [usual, brief].map { WebMessage(headers: headers, body: Array($0.text.utf8)) }
    }

    /// The payload and the signature of Standard Webhooks. Each attempt is signed with its own time.
    func forWebhook(secret: String, at now: Timestamp) -> WebMessage {
        struct Payload: Record {
            struct Content: Record {
                var title, text: String
                var link: String?
                var incident: IncidentReport?
            }

            var type: String
            var timestamp: Timestamp
            var data: Content
        }
        let body = Payload(
            type: delivery.event == .test ? "channel.test" : "incident.\(delivery.event.rawValue)",
            timestamp: delivery.time,
            data: .init(title: title, text: text, link: link, incident: delivery.incident)
        ).json
        let seconds = "\(now.milliseconds / 1_000)"
        let key = Channel.signingKey(secret) ?? []
        let signature = Data(Digest.hmacSHA256(of: Array("\(delivery.id).\(seconds).".utf8) + body, key: key))
        let headers = [
            ("Content-Type", "application/json"), ("webhook-id", delivery.id), ("webhook-timestamp", seconds),
            ("webhook-signature", "v1,\(signature.base64EncodedString())"),
        ]
        return WebMessage(headers: headers, body: body)
    }

    /// The message of RFC 5322. Its body is Base64, so no line of a log can end it or pass for a header.
    func forMail(_ mail: Channel.Mail) -> [UInt8] {
        let domain = mail.from.split(separator: "@").last ?? "invalid"
        var headers = [
            "Date: \(Self.mailDate(delivery.time))", "From: Megam <\(mail.from)>",
            "To: \(mail.to.joined(separator: ",\r\n "))",
            "Subject: \(title)", "Message-ID: <\(delivery.id)@\(domain)>", "Auto-Submitted: auto-generated",
            "MIME-Version: 1.0", "Content-Type: text/plain; charset=utf-8", "Content-Transfer-Encoding: base64",
        ]
        // Mail programs put the messages that refer to the same id into one thread.
        if let incident = delivery.incident {
            headers.append("References: <incident-\(incident.openedAt.milliseconds)-\(incident.id)@\(domain)>")
        }
        let body = Data(text.replacing("\n", with: "\r\n").utf8).base64EncodedString(options: .lineLength76Characters)
        return Array((headers.joined(separator: "\r\n") + "\r\n\r\n" + body + "\r\n").utf8)
    }

    private static func mailDate(_ time: Timestamp) -> String {
        var (seconds, parts) = (time_t(time.milliseconds / 1_000), tm())
        gmtime_r(&seconds, &parts)
        var text = [CChar](repeating: 0, count: 64)
        let count = strftime(&text, text.count, "%a, %d %b %Y %H:%M:%S +0000", &parts)
        return String(decoding: text.prefix(count).map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}
