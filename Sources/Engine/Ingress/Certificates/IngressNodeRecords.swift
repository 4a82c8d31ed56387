import EtcdClient
import IngressModel
import LaunchModel

/// The certificates, the thumbprint and the trusted proxies under the nodes' own prefixes. Only the leading engine writes them.
struct IngressNodeRecords {
    private struct LeadershipLost: Error {}

    /// With the longest chains, a transaction stays below a mebibyte.
    private static let batch = 48

    /// The ingress nodes for which ``stored`` was read; nil before that.
    private var doors: [String: Int64]?
    private var stored: [String: [UInt8]] = [:]
    private(set) var mayExist: Bool
    /// Whether the copies follow from the present records.
    var isCurrent = false

    init(mayExist: Bool) { self.mayExist = mayExist }

    /// Gives each ingress node the served certificates, and deletes all other copies. A worker gets none that could pose as
    /// the web UI, such as a wildcard's.
    func updated(from state: HostState, survey: RouteSurvey, by leading: Leading) async throws -> IngressNodeRecords {
        let doors = survey.ingressNodes
        if isCurrent, doors == self.doors { return self }
        let present = doors == self.doors ? stored : try await Self.read(doors.keys.sorted(), by: leading.client)
        var next = IngressNodeRecords(mayExist: false)
        let namesOfPage = state.pageName.map(CertificateFacts.names(covering:)) ?? []
        for node in doors.keys {
            next.stored[Keys.doorChallenge(node)] = state.ingressSettings?.json
            for (host, record) in state.hosts {
                let coversPage = record.served?.hosts.contains(where: namesOfPage.contains) == true
                if coversPage, survey.workers.contains(node) { continue }
                next.stored[Keys.doorCertificate(node, host)] = record.servedKey(of: host).flatMap { state.secrets[$0] }
            }
        }
        var changes: [Transaction.Operation] = next.stored.filter { present[$0.key] != $0.value }.map { .put($0, $1) }
        changes += present.keys.filter { next.stored[$0] == nil }.map { .delete(.key($0)) }
        for start in stride(from: 0, to: changes.count, by: Self.batch) {
            let some = Transaction.if(leading.condition).then(Array(changes[start...].prefix(Self.batch)))
            guard try await leading.client.commit(some, mayRepeat: true).succeeded else { throw LeadershipLost() }
        }
        next.doors = doors
        next.mayExist = !next.stored.isEmpty
        next.isCurrent = true
        return next
    }

    /// Returns the copies of all nodes. The copies of a node that is no ingress node have no value.
    private static func read(_ ingressNodes: [String], by client: EtcdClient) async throws -> [String: [UInt8]] {
        var found: [String: [UInt8]] = [:]
        for try await page in client.pages(of: .prefix(Keys.agents), keysOnly: true) {
            for key in page.kvs.map(\.keyText) {
                let node = String(key.dropFirst(Keys.agents.count).prefix { $0 != "/" })
                if key == Keys.doorChallenge(node) || key.hasPrefix(Keys.doorCertificates(node)) { found[key] = [] }
            }
        }
        for range in ingressNodes.flatMap({
            [KeyRange.key(Keys.doorChallenge($0)), .prefix(Keys.doorCertificates($0))]
        }) {
            for try await page in client.pages(of: range, size: 200) {
                for kv in page.kvs { found[kv.keyText] = kv.value }
            }
        }
        return found
    }
}

extension HostState {
    /// nil if there is nothing to tell the ingress nodes.
    fileprivate var ingressSettings: IngressChallenge? {
        var settings = IngressChallenge(thumbprint: account?.thumbprint ?? "")
        settings.ipv6 = domain.ipv6 == true ? true : nil
        guard let proxies = domain.trustedProxies, !proxies.isEmpty else {
            return account == nil && settings.ipv6 == nil ? nil : settings
        }
        settings.trustedProxies = proxies
        settings.proxyProtocol = domain.proxyProtocol
        return settings
    }
}
