import GRPC
import NIOCore

/// gRPC's own health service, `grpc.health.v1.Health`, with which Kubernetes, Envoy and others probe a server.
///
/// As in etcd, the empty service name means the whole server, which is SERVING as long as it answers.
/// `/health` and `/readyz` say whether the member can read and write.
final class GRPCHealthService: APIService {
    static var methods: [ServiceMethod<GRPCHealthService>] {
        [
            .init("/grpc.health.v1.Health/Check", healthCheck, needs: .nothing),
            .init("/grpc.health.v1.Health/Watch", healthWatch, .serverStream, needs: .nothing),
        ]
    }

    private var watches: Set<RPCCall> = []

    init(_ calls: PendingCalls) {}

    private enum HealthStatus: UInt64 {
        case serving = 1
        case serviceUnknown = 3
    }

    private func healthCheck(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        guard try healthStatus(message) == .serving else { throw GRPCStatus(.notFound, "unknown service") }
        call.respond { $0.writeVarintField(1, HealthStatus.serving.rawValue) }
    }

    /// Sends the current status and keeps the stream open. The status never changes while the server runs.
    private func healthWatch(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let status = try healthStatus(message)
        watches.insert(call)
        call.send { $0.writeVarintField(1, status.rawValue) }
    }

    func end(_ call: RPCCall, _ status: GRPCStatus?) {
        watches.remove(call)
        if let status { call.finish(status) }
    }

    func endAll(_ status: GRPCStatus) { for call in watches { end(call, status) } }

    private func healthStatus(_ message: ByteBuffer) throws(GRPCStatus) -> HealthStatus {
        try message.withProtoReader { reader throws(GRPCStatus) in
            var status = HealthStatus.serving
            while let (field, value) = try reader.next() {
                guard field == 1, case .bytes(let name) = value else { continue }
                let isKnown = name.isEmpty || name.elementsEqual(APITable.healthServiceName.utf8)
                status = isKnown ? .serving : .serviceUnknown
            }
            return status
        }
    }
}

extension APITable {
    /// A second name for the whole server, which etcd does not know. A proxy tells gulpd from etcd by it.
    package static let healthServiceName = "gulpd"
}
