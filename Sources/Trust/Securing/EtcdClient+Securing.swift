import EtcdClient
import Waiting

extension EtcdClient {
    /// Tells `gulpctl secure` that this engine outlasts the closing of the ports. It tries until the store has answered.
    package func reportCredentials(ofEngine name: String) async {
        _ = try? await poll(every: .seconds(1)) {
            (try? await putWhileSecuring(SecuringKeys.engines + name, [])) != nil
        }
    }

    /// Writes a key unless the order is gone, so that nothing is left behind after the command's end.
    ///
    /// - Returns: the store's revision.
    @discardableResult
    package func putWhileSecuring(_ key: String, _ value: [UInt8], lease: LeaseID? = nil) async throws -> Int64 {
        let write = Transaction.if(.exists(SecuringKeys.order)).then(.put(key, value, lease: lease))
        return try await commit(write, mayRepeat: true).header.revision
    }
}

extension EtcdEndpoint {
    /// Returns the same address with or without TLS. A port serves both until the cluster is closed.
    package func withTLS(_ usesTLS: Bool) -> EtcdEndpoint {
        socketPath.map { EtcdEndpoint(socketPath: $0, usesTLS: usesTLS) }
            ?? EtcdEndpoint(host: host, port: port, usesTLS: usesTLS)
    }
}
