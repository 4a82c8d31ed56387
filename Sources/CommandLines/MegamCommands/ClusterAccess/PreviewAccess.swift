import APIRequests
import AssemblySources
import Deployments
import Foundation
import GatewayClient
import Operations

/// Manages an assembly's previews, with or without a gateway. `name` is production's.
public protocol PreviewAccess: Sendable {
    func previews(of name: String) async throws -> PreviewOverview
    func changePreviews(of name: String, _ change: PreviewChange) async throws -> PreviewOverview
    func previewLogin(of name: String) async throws -> PreviewLogin
    /// Stores a deployment of the preview's copy. The cluster carries it out from then on.
    ///
    /// - Parameter entry: the file to read within the archive; nil for the usual one.
    func deployPreview(_ key: String, of name: String, archive: [UInt8], entry: String?) async throws -> Deployment
    /// Orders the removal, and does not wait for it.
    func removePreview(_ key: String, of name: String) async throws -> PreviewSummary
}

extension LaunchStore {
    public func deployPreview(_ key: String, of name: String, archive: [UInt8], entry: String?) async throws
        -> Deployment
    {
        let upload = Upload(bytes: archive, entry: entry)
        return try await deployPreview(key, of: name, from: upload, token: nil, credentialID: nil)
    }

    public func removePreview(_ key: String, of name: String) async throws -> PreviewSummary {
        try await removePreview(key, of: name, sparingPullRequests: false)
    }
}

extension RemoteCluster {
    func previews(of name: String) async throws -> PreviewOverview {
        try await requiringGit { () async throws -> PreviewOverview in
            try await gateway.get(["assemblies", name, "previews"])
        }
    }

    func changePreviews(of name: String, _ change: PreviewChange) async throws -> PreviewOverview {
        try await requiringGit { () async throws -> PreviewOverview in
            try await gateway.send(.patch, ["assemblies", name, "previews"], body: change)
        }
    }

    func previewLogin(of name: String) async throws -> PreviewLogin {
        try await requiringGit { () async throws -> PreviewLogin in
            try await gateway.send(.post, ["assemblies", name, "preview-password"], mayRepeat: true)
        }
    }

    func deployPreview(_ key: String, of name: String, archive: [UInt8], entry: String?) async throws -> Deployment {
        let body = PreviewRequest(base64: Data(archive).base64EncodedString(), entry: entry, token: UUID().uuidString)
        return try await requiringGit { () async throws -> Deployment in
            try await gateway.send(.put, ["assemblies", name, "previews", key], body: body, mayRepeat: true)
        }
    }

    func removePreview(_ key: String, of name: String) async throws -> PreviewSummary {
        try await requiringGit { () async throws -> PreviewSummary in
            try await gateway.send(.delete, ["assemblies", name, "previews", key], mayRepeat: true)
        }
    }
}
