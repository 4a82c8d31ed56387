import Foundation
import HostPort
import Incidents
import LaunchModel
import NIOCore
import NIOHTTP1
import Waiting
import WebClient

/// A channel, with all that sending to it needs.
struct Job: Sendable {
    let id: Incidents.Channel.ID
    let channel: Incidents.Channel
    let page: String?
    let ownPlaces: OwnPlaces
}

/// Why a receiver has not accepted a message. The text has no secret, and quotes only a mail server.
struct SendFailure: Error {
    let text: String
    /// The receiver works, and refuses this one message.
    var isAboutMessage = false
    /// A filter may have refused the log lines, but the fault may be the channel's as well.
    var mayBeAboutContent = false
}

/// Sends one message. It is the only way out for messages, and checks each address by ``ClosedAddresses``.
struct Sender: Sendable {
    /// The status is all that counts, so the body is never read.
    private struct Answered: Error { let status: Int }

    let environment: [String: String]

    /// Returns nil if the receiver has accepted the message.
    func send(_ delivery: Delivery, _ job: Job) async -> SendFailure? {
        let message = Message(delivery, page: job.page)
        return switch job.channel.kind {
        case .heartbeat: await beat(job)
        case .mail: await mail(message, job)
        case .slack: await post(message.forSlack, job)
        case .ntfy: await post(message.forNtfy(token: job.channel.secret), job)
        case .webhook:
            await post(
                [message, message.withoutLog].map { $0.forWebhook(secret: job.channel.secret ?? "", at: .now) }, job)
        }
    }

    func beat(_ job: Job) async -> SendFailure? { await request(.GET, WebMessage(headers: [], body: []), job) }

    private func post(_ forms: [WebMessage], _ job: Job) async -> SendFailure? {
        await offer(forms, content: { $0.body }, by: { await request(.POST, $0, job) })
    }

    private func mail(_ message: Message, _ job: Job) async -> SendFailure? {
        let call = MailCall(job.channel, environment)
        return await reach(job) { addresses, _ in
            await offer(
                [message, message.withoutLog], content: { Array($0.text.utf8) },
                by: { await call.send($0, to: addresses) })
        }
    }

    /// Sends the first form of a message, and each further one that differs while the receiver objects to the content.
    private func offer<Form>(_ forms: [Form], content: (Form) -> [UInt8], by send: (Form) async -> SendFailure?) async
        -> SendFailure?
    {
        var tried: Set<[UInt8]> = []
        var last: SendFailure?
        for form in forms where tried.insert(content(form)).inserted {
            last = await send(form)
            guard let failure = last, failure.isAboutMessage || failure.mayBeAboutContent else { break }
        }
        return last
    }

    /// Resolves the channel's host, and calls `body` unless one of its addresses is closed.
    private func reach(_ job: Job, _ body: ([String], ClosedAddresses) async -> SendFailure?) async -> SendFailure? {
        let host = job.channel.host
        let port = WebURL(job.channel.url)?.port ?? URLComponents(string: job.channel.url)?.port ?? 0
        let open = (environment["MEGAMD_OPEN_RECEIVERS"] ?? "").split { $0 == "," || $0 == " " }.compactMap {
            IPNetwork(String($0))
        }
        let found = try? await DispatchQueue.global().result {
            (
                HostAddresses.resolve(host) ?? [],
                ClosedAddresses(for: job.id, port: port, besides: job.ownPlaces, open: open)
            )
        }
        guard let (addresses, closed) = found else { return SendFailure(text: "\(host) cannot be resolved") }
        guard addresses.contains(where: closed.contains) else { return await body(addresses, closed) }
        let places =
            job.id.organisation == nil
            ? "a metadata address" : "this cluster's own machines or ports, its components, or a metadata address"
        return SendFailure(
            text: "\(host) leads to \(places), which this channel may not call; name a receiver elsewhere")
    }

    private func request(_ method: HTTPMethod, _ message: WebMessage, _ job: Job) async -> SendFailure? {
        let host = job.channel.host
        guard let url = WebURL(job.channel.url) else {
            return SendFailure(text: "the URL is not valid; add the channel again")
        }
        var headers = HTTPHeaders([("User-Agent", "megam")] + message.headers)
        if let login = url.authorization, !headers.contains(name: "Authorization") {
            headers.add(name: "Authorization", value: login)
        }
        return await reach(job) { [headers] _, closed in
            // A proxy would resolve the name again, and that address could not be checked.
            let proxies = job.id.organisation == nil ? ProxyRules(environment: environment) : .direct
            var web = WebClient(proxies: proxies, connectTimeout: .seconds(10))
            web.isClosed = closed.contains
            do {
                try await web.stream(
                    method, url, headers: headers, body: message.body, patience: .seconds(20), onConnection: {}
                ) {
                    if case .head(let status, _) = $0 { throw Answered(status: status) }
                }
                return SendFailure(text: "\(host) has closed the connection without an answer")
            } catch let answer as Answered {
                return Self.failure(of: host, answering: answer.status)
            } catch WebClient.Failure.unreachable(let reason), WebClient.Failure.unacceptable(let reason) {
                return SendFailure(text: "\(host) cannot be reached: \(reason)".shortened)
            } catch WebClient.Failure.timedOut {
                return SendFailure(text: "\(host) has not answered within 20 s")
            } catch {
                return SendFailure(text: "\(host) cannot be reached: \(error)".shortened)
            }
        }
    }

    private static func failure(of host: String, answering status: Int) -> SendFailure? {
        guard status / 100 != 2 else { return nil }
        let advice =
            switch status {
            case 300..<400: "; redirects are not followed, so give the final URL"
            case 401, 403: "; check the URL and its token or secret"
            case 404, 405, 410: "; check the URL"
            default: ""
            }
        return SendFailure(
            text: "\(host) answers with HTTP \(status)\(advice)", isAboutMessage: [400, 413, 422].contains(status),
            mayBeAboutContent: status == 403)
    }
}
