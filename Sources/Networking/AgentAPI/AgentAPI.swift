/// The messages of the services that every agent offers beside the store, such as its components' logs, metrics and files.
///
/// The store holds only small records. Bulk data, such as logs, is fetched from the node that has it, at
/// ``NodeRecord/agentAddress``. The messages are generated from `Protos/agent.proto` by swift-protobuf and committed;
/// `Protos/generate.sh` makes them again.
@_exported import SwiftProtobuf

/// Paths of the service's methods, for the gRPC layer.
public enum AgentMethod {
    /// ``Megam_LogsRequest`` → stream of ``Megam_LogsResponse``.
    public static let logs = "/megam.Agent/Logs"
    /// Stream of ``Megam_CollectRequest`` → stream of ``Megam_CollectResponse``.
    public static let collect = "/megam.Collection/Collect"
}
