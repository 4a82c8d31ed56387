import AssemblySources
import Deployments
import LaunchModel

/// Deploys, and follows deployments, with or without a gateway.
///
/// An `organisation` of nil means the assembly's own. For a name that is not launched, it means the one that a launch would get.
public protocol DeploymentAccess: Sendable {
    /// - Parameter name: nil for all applications.
    func activities(of name: String?) async throws -> [Activity]
    /// Foresees a deployment, and throws what would refuse it. It sends no bundles, and writes nothing.
    func planDeployment(_ order: DeploymentOrder, of name: String, organisation: String?) async throws -> DeploymentPlan

    /// Sends the bundles, and stores the deployment. The cluster carries it out from then on.
    ///
    /// - Parameter reading: the reading whose excerpt the order has.
    func deploy(
        _ order: DeploymentOrder, reading: Excerpt.Reading, organisation: String?, warn: @Sendable (String) -> Void
    ) async throws -> Deployment

    /// Lists the deployments of one assembly or of all, the newest first.
    func deployments(of name: String?, organisation: String?) async throws -> [Deployment]

    /// Returns a deployment, and its log from a line on.
    ///
    /// - Parameter position: that of the last answer. If given, it waits a while for a change, also through outages.
    func progress(of id: DeploymentID, fromLine line: Int, after position: Int64?) async throws -> DeploymentProgress

    /// Orders the end of a deployment, and does not wait for it.
    func cancelDeployment(_ id: DeploymentID) async throws -> Deployment
}
