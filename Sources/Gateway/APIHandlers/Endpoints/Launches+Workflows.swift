import APIRequests
import Operations
import REST

/// The routes for the workflows of TOSCA templates.
extension Launches {
    private static let workflow = Parameter.path("workflow", "The workflow.", example: "backup")

    var workflowRoutes: [Route] {
        let all = "/v2/assemblies/{name}/workflows"
        let both = [Parameters.name, Self.workflow]
        return [
            .json(
                .get, all, "Lists the workflows of an assembly, with the last run.", parameters: [Parameters.name],
                handler: listWorkflows),
            .json(
                .post, "\(all)/{workflow}/run", "Starts a run of a workflow.", access: .role(.operator),
                parameters: both, body: WorkflowInputs.self, handler: runWorkflow
            ).conditional().described("It answers at once. The list of workflows shows how the run goes on."),
            .json(
                .post, "\(all)/{workflow}/cancel", "Lets no further activity of a run begin.", access: .role(.operator),
                parameters: both, handler: cancelWorkflow
            ).conditional(),
        ]
    }

    private func listWorkflows(_ call: Call) async throws -> WorkflowList {
        let name = call[Parameters.name]
        return try await read(name, as: call.caller) { try await $0.workflows(of: name) }
    }

    private func runWorkflow(_ call: Call, _ body: WorkflowInputs) async throws -> WorkflowRun {
        let title = call[Self.workflow]
        let run = try await change(call) { try await $0.runWorkflow(title, of: $1, inputs: body.inputs ?? [:]) }
        call.audit(detail: "the workflow \(run.workflow), run \(run.number)")
        return run
    }

    private func cancelWorkflow(_ call: Call) async throws -> WorkflowRun {
        let title = call[Self.workflow]
        let run = try await change(call) { try await $0.cancelWorkflow(title, of: $1) }
        call.audit(detail: "the workflow \(run.workflow), run \(run.number)")
        return run
    }
}
