import EtcdAPI
import GRPC
import Replica

/// The one table of all methods. The gRPC server, the JSON paths, `/metrics` and ``Admission`` read it.
///
/// To add a method, add a line to its service's `methods`. To add a service, name it here.
package enum APITable {
    static var services: [any APIService.Type] {
        [
            KVService.self, RangeStreamService.self, WatchService.self, LeaseService.self, ClusterService.self,
            MaintenanceService.self, AuthService.self, LoginService.self, LockService.self, GRPCHealthService.self,
            SnapshotService.self, AuthorityService.self,
        ]
    }

    /// All methods, in the order of `services`. `RPCCall.method` is an index into this list.
    package static let methods: [APIMethod] = services.flatMap { $0.descriptions }
}

/// Describes a method of the API. It is a class so that passing it along with a call copies nothing.
package final class APIMethod: Sendable {
    enum Shape {
        case unary
        /// The client sends one request and gets any number of answers.
        case serverStream
        /// Both sides send any number of messages.
        case bidirectional
    }

    /// The right that a caller needs while logins are on.
    enum Need {
        /// Anybody may call.
        case nothing
        /// ``Admission`` asks the access function for this right.
        case right(AccessRequest)
        /// The keys, leases or names in the request decide. The service may answer only from proposals, reads and
        /// watches, which all carry their caller to the access function.
        case rightsOfRequest

        /// All changes of users and roles need the same right.
        static var authChange: Need { .right(.auth(.enable)) }
    }

    /// The method's JSON paths, after `/v3/`, and the types of its messages.
    typealias JSONForm = (
        paths: [String], request: any SwiftProtobuf.Message.Type, answer: any SwiftProtobuf.Message.Type
    )

    /// The gRPC path, `/package.Service/Method`.
    let path: String
    let shape: Shape
    let need: Need
    let json: JSONForm?

    init(path: String, shape: Shape, need: Need, json: JSONForm?) {
        self.path = path
        self.shape = shape
        self.need = need
        self.json = json
    }

    var isClientStream: Bool { shape == .bidirectional }
    var isServerStream: Bool { shape != .unary }
    package var rpc: RPCMethod {
        RPCMethod(path: path, clientStreaming: isClientStream, serverStreaming: isServerStream)
    }
}
