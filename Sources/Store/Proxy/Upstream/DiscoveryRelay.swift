import DiscoveryService
import EtcdClient
import NIOCore
import NIOHTTP1
import TLS
import WebClient

extension MemberMonitor {
    /// Sends discovery requests to the current member, which alone may act for the holder of a token.
    /// Nil if the member has no such routes.
    var discoveryRelay: DiscoveryHost.Forward? {
        guard let link, link.isGulpd else { return nil }
        let url = link.endpoint.url
        let isUpgraded = probe.dialler.usesTLS(for: link.endpoint) && url.hasPrefix("http:")
        let base = isUpgraded ? "https" + url.dropFirst("http".count) : url
        let web = WebClient(connectTimeout: OwnIdentity.timeout) { [dialler = probe.dialler] in
            try dialler.tlsClientForStrangers()
        }
        return { method, target, body in
            guard let url = WebURL(base + target) else { throw WebClient.Failure.unacceptable("it is no URL") }
            var answer: (status: Int, index: Int64, body: [UInt8]) = (0, 0, [])
            // A wait is answered after 50 s at the latest.
            try await web.stream(
                HTTPMethod(rawValue: method), url, headers: ["Content-Type": "application/x-www-form-urlencoded"],
                body: body, patience: .seconds(60), onConnection: {},
                receive: { piece in
                    switch piece {
                    case .head(let status, let headers):
                        answer.status = status
                        answer.index = headers.first(name: "X-Etcd-Index").flatMap { Int64($0) } ?? 0
                    case .body(let bytes):
                        answer.body += bytes.readableBytesView
                        if answer.body.count > 8 << 20 { throw WebClient.Failure.unacceptable("it is too long") }
                    }
                })
            return answer
        }
    }
}
