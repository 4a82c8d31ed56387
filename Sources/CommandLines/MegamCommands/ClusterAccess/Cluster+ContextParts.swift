import AgentClient
import AssemblySources
import Bundles
import GatewayClient
import Operations

extension Cluster {
    /// Reads a file. If a large context is split and the cluster is too old for that, it reads the file again without splitting.
    ///
    /// Most contexts are small, so the cluster is asked only afterwards.
    func packing<Reading>(
        _ source: inout SourceFile, bundles: (Reading) -> [PackedBundle], by read: (SourceFile) throws -> Reading
    ) async throws -> Reading {
        let reading = try read(source)
        guard let list = bundles(reading).first(where: { !$0.parts.isEmpty }), try await !takesParts(of: list) else {
            return reading
        }
        source.splitsContexts = false
        return try read(source)
    }
}

extension LaunchStore {
    public func takesParts(of list: PackedBundle) async throws -> Bool { try await BundleUpload(client).takesParts() }
}

extension RemoteCluster {
    func takesParts(of list: PackedBundle) async throws -> Bool {
        let step = BundleRelay.Step(list.bundle, askingFor: [])
        do {
            let outcome: BundleRelay.Outcome = try await gateway.send(.post, ["bundles"], body: step, mayRepeat: true)
            return outcome.keptParts != nil
        } catch let error as GatewayError where error.status == 400 {
            // A gateway of release 0.5 does not know the step's field.
            return false
        }
    }
}
