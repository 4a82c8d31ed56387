import EtcdClient
import Trust

/// Makes the calls that carry their own proof, `Join` and `Renew`, at addresses that nothing vouches for.
///
/// The connections verify no server and show no certificate, because this machine's may have expired.
enum AuthorityCalls {
    private static let mostEndpoints = 64
    private static let probeTimeout = Duration.seconds(3)

    /// An empty request, which every member of a secure cluster refuses at once.
    private struct Probe: TrustCall {
        typealias Answer = Bool
        static var method: TrustMethod { .join }
    }

    struct NoAnswer: Error, CustomStringConvertible {
        let description: String
    }

    /// Runs `call` at one server after the other, in the order in which they answer, until it succeeds. A server that
    /// lies or hangs therefore keeps no other from being asked.
    /// - Throws: the failure that says most.
    static func atAny<Value: Sendable>(of endpoints: [EtcdEndpoint], _ call: (EtcdClient) async throws -> Value)
        async throws -> Value
    {
        var seen: Set<String> = []
        let clients = try endpoints.filter { seen.insert($0.url).inserted }.prefix(mostEndpoints).map(client)
        defer { Task { for client in clients { await client.close() } } }
        var failures: [any Error] = []
        let result = await withTaskGroup(of: Result<EtcdClient, any Error>.self, returning: Value?.self) { group in
            for client in clients { group.addTask { await probe(client) } }
            defer { group.cancelAll() }
            for await probed in group {
                do { return try await call(probed.get()) } catch { failures.append(error) }
            }
            return nil
        }
        if let result { return result }
        try Task.checkCancellation()
        throw failures.max { weight(of: $0) < weight(of: $1) } ?? NoAnswer(description: "no member's address is known")
    }

    private static func client(of endpoint: EtcdEndpoint) throws -> EtcdClient {
        var options = EtcdClientOptions()
        options.tls = endpoint.usesTLS ? EtcdTLS(verifiesServer: false) : nil
        // A voter without a quorum waits for one before it answers.
        options.attemptTimeout = options.requestTimeout
        return try EtcdClient(endpoints: [endpoint], options: options)
    }

    private static func probe(_ client: EtcdClient) async -> Result<EtcdClient, any Error> {
        do {
            _ = try await client.ask(Probe(), timeout: probeTimeout)
        } catch let refusal as TrustRefusal where refusal != .notSecure {
            // This is the expected answer.
        } catch {
            return .failure(error)
        }
        return .success(client)
    }

    private static func weight(of failure: any Error) -> Int {
        switch failure {
        case TrustRefusal.notSecure, TrustRefusal.wrongCluster: 1
        case TrustRefusal.notReady: 2
        case is EtcdError: 0
        default: 3
        }
    }
}

extension [String] {
    /// Returns the URLs that can be read, with TLS if that is all that may be dialled.
    func endpoints(onlyTLS: Bool) -> [EtcdEndpoint] {
        compactMap { try? EtcdEndpoint(onlyTLS ? $0.overTLS : $0) }
    }
}

extension String {
    /// This URL with `https` in place of `http`.
    var overTLS: String { hasPrefix("http://") ? "https" + dropFirst("http".count) : self }
}
