import APIRequests
import AssemblySources
import Deployments
import Foundation
import GatewayClient
import LaunchModel
import Operations

/// Deployments through a gateway.
extension RemoteCluster {
    /// A gateway of release 0.5 has none to list.
    func activities(of name: String?) async throws -> [Activity] {
        do { return try await gateway.list(["activities"], query: ["assembly": name]) } catch let error as GatewayError
            where error.status == 404 && error.cause?.subject == .path
        {
            return []
        }
    }

    func planDeployment(_ order: DeploymentOrder, of name: String, organisation: String?) async throws -> DeploymentPlan
    {
        try await sending(order.revision.excerpt) { excerpt in
            let body = DeployRequest(order, excerpt: excerpt, name: name, organisation: organisation, token: nil)
            return try await requiringDeployments { () async throws -> DeploymentPlan in
                try await gateway.send(.post, ["deployments", "plan"], body: body, mayRepeat: true)
            }
        }
    }

    func deploy(
        _ order: DeploymentOrder, reading: Excerpt.Reading, organisation: String?, warn: @Sendable (String) -> Void
    ) async throws -> Deployment {
        try await send(reading.bundles, warn)
        return try await sending(order.revision.excerpt) { excerpt in
            let body = DeployRequest(
                order, excerpt: excerpt, name: reading.name, organisation: organisation, token: UUID().uuidString)
            return try await requiringDeployments { () async throws -> Deployment in
                try await gateway.send(.post, ["deployments"], body: body, mayRepeat: true)
            }
        }
    }

    func deployments(of name: String?, organisation: String?) async throws -> [Deployment] {
        try await requiringDeployments { () async throws -> [Deployment] in
            try await gateway.list(["deployments"], query: ["assembly": name, "organisation": organisation])
        }
    }

    func progress(of id: DeploymentID, fromLine line: Int, after position: Int64?) async throws -> DeploymentProgress {
        let after: String? = position.map { "\($0)" }
        let path = ["deployments", id.assembly, "\(id.number)"]
        return try await persisting(while: position != nil) { () async throws -> DeploymentProgress? in
            let progress = try await requiringDeployments { () async throws -> DeploymentProgress in
                try await gateway.get(
                    path, query: ["organisation": id.organisation, "line": "\(line)", "after": after])
            }
            return progress
        }
    }

    func cancelDeployment(_ id: DeploymentID) async throws -> Deployment {
        let path = ["deployments", id.assembly, "\(id.number)", "cancel"]
        return try await requiringDeployments { () async throws -> Deployment in
            try await gateway.send(.post, path, query: ["organisation": id.organisation])
        }
    }

    /// Calls a route for deployments or settings, which release 0.4 lacks.
    func requiringDeployments<Value>(_ call: () async throws -> Value) async throws -> Value {
        let advice = "upgrade the cluster (megam upgrade), or use megam launch and megam update"
        return try await requiringRoute(for: "deployments and settings; \(advice)", call)
    }

    /// During an upgrade old and new gateways take turns, so it tries several times.
    ///
    /// - Parameter purpose: completes "too old for", with the advice.
    func requiringRoute<Value>(for purpose: String, _ call: () async throws -> Value) async throws -> Value {
        for _ in 0..<6 {
            do { return try await call() } catch let error as GatewayError
                where error.status == 404 && error.cause?.subject == .path
            {
                continue
            }
        }
        throw OperationError(
            .refused, "the gateway \(gateway.address) is too old for \(purpose)", cause: .init(.upgradeNeeded))
    }
}

extension DeployRequest {
    fileprivate init(_ whole: DeploymentOrder, excerpt: Excerpt?, name: String, organisation: String?, token: String?) {
        let order = whole.revision
        var upload = Upload(inputs: order.inputs, name: name, organisation: organisation)
        upload.excerpt = excerpt
        upload.ownMachines = order.ownMachines
        self.init(NextFile(upload, resetInputs: order.resetInputs), settings: order.settings, token: token)
        rehearse = whole.rehearses
        keep = whole.keepsFailedCopy
    }
}
