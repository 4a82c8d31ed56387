import AgentClient
import EtcdClient
import Operations

extension LoadedAssembly {
    /// Makes sure that the agents have the files, and returns warnings.
    package func deliverFiles(as client: EtcdClient) async throws -> [String] {
        if let bundle = try await BundleRelay.firstMissing(of: Array(sentAhead), in: client) {
            throw OperationError(
                .refused, "no live node has the files \(bundle.digest); send them again",
                cause: .init(.notFound, .files, bundle.digest))
        }
        return try await BundleUpload(client).send(bundles)
    }
}
