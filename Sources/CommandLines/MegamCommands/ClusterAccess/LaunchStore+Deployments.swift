import AgentClient
import AssemblySources
import Deployments
import EtcdClient
import LaunchModel
import Operations
import Waiting

/// Deployments without a gateway.
extension LaunchStore {
    public func planDeployment(_ order: DeploymentOrder, of name: String, organisation: String?) async throws
        -> DeploymentPlan
    {
        try await planDeployment(order, of: name, in: organisationToDeploy(name, given: organisation))
    }

    public func deploy(
        _ order: DeploymentOrder, reading: Excerpt.Reading, organisation: String?, warn: @Sendable (String) -> Void
    ) async throws -> Deployment {
        let owner = try await organisationToDeploy(reading.name, given: organisation)
        let source = Deployment.Source(.folder, fileName: reading.excerpt.fileName)
        return try await submitDeployment(
            order, of: reading.name, in: owner, source: source, token: nil
        ) {
            for warning in try await BundleUpload(client).send(reading.bundles) { warn(warning) }
        }
    }

    public func deployments(of name: String?, organisation given: String?) async throws -> [Deployment] {
        guard let name, given == nil else { return try await storedDeployments(of: name, in: given) }
        guard let owner = try await organisation(deploying: name, isVisible: { _ in true }) else { return [] }
        return try await storedDeployments(of: name, in: owner)
    }

    public func progress(of id: DeploymentID, fromLine line: Int, after position: Int64?) async throws
        -> DeploymentProgress
    {
        try await pollForValue(every: .milliseconds(200)) { () async throws -> DeploymentProgress? in
            do {
                return try await deploymentProgress(id, fromLine: line, after: position, wait: .seconds(15))
            } catch let error as EtcdError where position != nil && (error.isOutage || error.reason == .compacted) {
                return nil
            }
        }
    }

    public func cancelDeployment(_ id: DeploymentID) async throws -> Deployment { try await orderCancellation(of: id) }

    /// Returns the given organisation, or else the assembly's, or else `default`.
    func organisationToDeploy(_ name: String, given: String?) async throws -> String {
        if let given { return given }
        let assembly = Assembly(name, in: try await inventory(Assembly.ranges(name)))
        return assembly?.organisation ?? Ownership.standard
    }
}
