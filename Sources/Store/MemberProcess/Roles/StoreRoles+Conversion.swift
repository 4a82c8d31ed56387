import Dispatch
import Snapshots
import Synchronization

import struct MemberIdentity.ClusterID

private final class Cancellation: Sendable {
    let isSet = Atomic(false)
}

extension StoreRoles {
    /// Converts a directory that `etcdutl snapshot restore` has made. Any other directory of etcd is refused.
    func convertEtcdData() async throws {
        let outcome = try await onOwnThread { checkCancellation in
            try EtcdConversion.run(
                dataDirectory: configuration.dataDirectory, walDirectory: configuration.logDirectory,
                onBegin: { logger.info("converting the data that etcdutl has restored") },
                checkCancellation: checkCancellation)
        }
        guard let outcome else { return }
        logger.info(
            "converted etcd's data; the original is kept",
            metadata: [
                "member": "\(outcome.member.hexText)", "cluster": "\(ClusterID(outcome.clusterID))",
                "revision": "\(outcome.revision)", "original": "\(outcome.original)",
            ])
        if outcome.alarms > 0 { logger.warning("the old cluster had active alarms, which were not taken") }
    }

    /// A large database takes minutes. Signals and the service manager's watchdog need the cooperative threads meanwhile.
    private func onOwnThread<Value: Sendable>(
        _ work: @escaping @Sendable (_ checkCancellation: @escaping () throws -> Void) throws -> Value
    ) async throws -> Value {
        let cancellation = Cancellation()
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                DispatchQueue.global().async {
                    continuation.resume(
                        with: Result {
                            try work { if cancellation.isSet.load(ordering: .relaxed) { throw CancellationError() } }
                        })
                }
            }
        } onCancel: {
            cancellation.isSet.store(true, ordering: .relaxed)
        }
    }
}
