import Certificates
import Controllers
import EtcdClient
import Glibc
import IngressCore
import IngressModel
import LaunchModel
import LocalNode
import Logging
import Synchronization
import Trust
import Waiting

/// Follows the keys that an ingress node serves, and writes its status. No call to the store holds up the controller.
final class StoreLink: Sendable {
    /// The desired state of ingress, and a number that grows with each change of it.
    struct News: Sendable {
        var wishes = DesiredIngress()
        var number = 0
    }

    private struct State {
        /// nil until the store has answered.
        var news: News?
        /// The agent's presence, under whose lease the status is written.
        var presence: KeyValue?
        var status: IngressStatus?
    }

    /// Yields when the controller should take a turn.
    let bell: AsyncStream<Void>
    private let bellRope: AsyncStream<Void>.Continuation
    private let reports = Wakeup()
    private let state = Mutex(State())
    private let context: NodeContext
    private let node: String

    init(_ context: NodeContext) {
        self.context = context
        node = context.configuration.nodeName
        (bell, bellRope) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    var news: News? { state.withLock { $0.news } }

    func ring() { bellRope.yield() }

    // MARK: Reading

    /// Runs until the task is cancelled.
    func follow() async {
        var hasComplained = false
        let follower = StoreFollower(
            context.client, of: "the routes", logger: context.logger, longestPause: .seconds(3))
        try? await follower.run { read in
            try await readAll(read)
        } events: { events in
            if events.contains(where: { $0.kv.keyText == Keys.alive(node) }) { throw StoreFollower.Signal.readAgain }
            change { wishes in
                for event in events { apply(event.kv, exists: event.kind == .put, to: &wishes) }
            }
        } failure: { error in
            guard (error as? EtcdError)?.loginReason == .permissionDenied, !hasComplained else { return }
            hasComplained = true
            context.logger.error(
                "this node may not read the routes; an ingress node needs a join URL with the label door=true")
        }
    }

    /// Returns the ranges to watch.
    private func readAll(_ read: StoreRead) async throws -> [KeyRange] {
        let alive = KeyRange.key(Keys.alive(node))
        var served: [KeyRange] = [
            .prefix(Keys.routes), .prefix(Keys.doorCertificates(node)), .key(Keys.doorChallenge(node)),
        ]
        if context.configuration.trust?.machine.role == .voter {
            served += [.key(HostKeys.domain), .key(HostKeys.entrance)]
            served += [.prefix(HostKeys.gateways), .prefix(HostKeys.gatewayKeys)]
        }
        let stored = try await read.keys(in: [alive] + served)
        // An emptied store, or another cluster's, does not register this agent. Its lack of routes must not count.
        let presence = stored.first?.first.flatMap { (try? NodePresence(json: $0.value))?.pid == getpid() ? $0 : nil }
        if presence != nil {
            var wishes = DesiredIngress()
            for kv in stored.dropFirst().joined() { apply(kv, exists: true, to: &wishes) }
            wishes.revision = read.revision
            change { $0 = wishes }
        }
        state.withLock { $0.presence = presence }
        reports.signal()
        return [alive] + (presence == nil ? [] : served)
    }

    private func change(_ change: (inout DesiredIngress) -> Void) {
        state.withLock { state in
            var news = state.news.take() ?? News()
            change(&news.wishes)
            news.number += 1
            state.news = news
        }
        ring()
    }

    private func apply(_ kv: KeyValue, exists: Bool, to wishes: inout DesiredIngress) {
        let (key, certificates) = (kv.keyText, Keys.doorCertificates(node))
        func record<Value: Record>(_: Value.Type) -> Value? {
            guard exists else { return nil }
            let value = try? Value(json: kv.value)
            // The error could quote a private key.
            if value == nil {
                context.logger.warning("the ingress node ignores an unreadable key", metadata: ["key": "\(key)"])
            }
            return value
        }
        if key.hasPrefix(Keys.routes) {
            wishes.routes[String(key.dropFirst(Keys.routes.count))] = record(PublishedRoutes.self)
            wishes.revision = max(wishes.revision, kv.modRevision)
        } else if key.hasPrefix(certificates) {
            let host = String(key.dropFirst(certificates.count))
            wishes.certificates[host] = record(IngressCertificate.self).map { CertificateFile(host: host, pem: $0.pem) }
        } else if key.hasPrefix(HostKeys.gatewayKeys) {
            let address = String(key.dropFirst(HostKeys.gatewayKeys.count))
            wishes.gatewayKeys[address] = record(GatewayKeys.self)?.checked
        } else if key.hasPrefix(HostKeys.root) {
            wishes.hosts.apply(key, exists ? kv.value : nil, at: kv.modRevision)
        } else {
            wishes.cluster = record(IngressChallenge.self)
        }
    }

    // MARK: Writing

    func publish(_ status: IngressStatus) {
        if state.withLock({ exchange(&$0.status, with: status) }) != status { reports.signal() }
    }

    /// Writes each new status until the task is cancelled.
    func report() async {
        var written: (status: IngressStatus, presence: KeyValue)?
        let loop = context.controllers.loop(.doorStatus, wakeup: reports, retries: .milliseconds(500) ... .seconds(2))
        await loop.run {
            let (status, presence) = state.withLock { ($0.status, $0.presence) }
            if presence == nil { written = nil }
            guard let status, let presence, written?.status != status || written?.presence != presence else {
                return .atChange
            }
            let write = Transaction.if(.modRevision(.key(presence.key), .equal, presence.modRevision))
                .then([.put(Keys.door(node), status.json, lease: presence.lease)])
            // If the comparison fails, the watch of the presence brings the next attempt.
            if try await context.client.commit(write, mayRepeat: true).succeeded { written = (status, presence) }
            return .atChange
        }
    }
}

extension GatewayKeys {
    /// The keys as OpenSSL writes them; nil if they are damaged, because HAProxy would not start with them.
    fileprivate var checked: GatewayKeys? {
        guard let root = try? Certificate(pem: authority), let leaf = try? Certificate(pem: certificate.chain),
            let key = try? PrivateKey(pem: certificate.key), key.publicKey == leaf.publicKey
        else { return nil }
        let pair = IngressCertificate(chain: leaf.pem, key: key.pem)
        return GatewayKeys(authority: root.pem, certificate: pair, clusterAuthority: clusterAuthority)
    }
}
