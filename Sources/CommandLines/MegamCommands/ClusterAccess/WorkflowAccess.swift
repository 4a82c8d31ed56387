import APIRequests
import GatewayClient
import Operations

/// The part of a ``Cluster`` that runs the workflows of TOSCA templates.
public protocol WorkflowAccess {
    func workflows(of name: String) async throws -> WorkflowList
    func runWorkflow(_ title: String, of name: String, inputs: [String: String]) async throws -> WorkflowRun
    func cancelWorkflow(_ title: String, of name: String) async throws -> WorkflowRun
}

extension LaunchStore: WorkflowAccess {}

extension RemoteCluster: WorkflowAccess {
    func workflows(of name: String) async throws -> WorkflowList {
        try await gateway.get(["assemblies", name, "workflows"])
    }

    func runWorkflow(_ title: String, of name: String, inputs: [String: String]) async throws -> WorkflowRun {
        try await gateway.send(
            .post, ["assemblies", name, "workflows", title, "run"], body: WorkflowInputs(inputs: inputs))
    }

    func cancelWorkflow(_ title: String, of name: String) async throws -> WorkflowRun {
        try await gateway.send(.post, ["assemblies", name, "workflows", title, "cancel"])
    }
}
