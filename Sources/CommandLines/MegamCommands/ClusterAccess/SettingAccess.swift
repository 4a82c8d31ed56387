import APIRequests
import AssemblySources
import Deployments
import Foundation
import GatewayClient
import LaunchModel
import Operations

/// Lists and changes an assembly's settings, with or without a gateway.
///
/// The `organisation` counts only if the assembly is not launched.
public protocol SettingAccess: Sendable {
    func settings(of name: String, organisation: String?) async throws -> SettingList

    /// Stores a deployment that applies the changes. Before the launch, it stores them to wait for that.
    func changeSettings(_ changes: SettingChanges, of name: String, organisation: String?) async throws
        -> SettingsChanged
}

extension LaunchStore {
    public func settings(of name: String, organisation: String?) async throws -> SettingList {
        try await settingListWithPreviews(of: name, organisation: organisationToDeploy(name, given: organisation))
    }

    public func changeSettings(_ changes: SettingChanges, of name: String, organisation: String?) async throws
        -> SettingsChanged
    {
        let owner = try await organisationToDeploy(name, given: organisation)
        return try await submitSettings(changes, of: name, in: owner, rights: nil, token: nil)
    }

    /// Returns the settings that wait for the launch of a file.
    func waitingSettings(of file: GivenFile, organisation: String?) async throws -> SettingOrder {
        // A file without an outline has errors, which its reading will report.
        guard let name = file.name ?? (try? file.source.outline())?.name else { return SettingOrder() }
        return try await waitingSettings(of: name, organisation: organisation ?? Ownership.standard)
    }
}

extension RemoteCluster {
    func settings(of name: String, organisation: String?) async throws -> SettingList {
        try await requiringDeployments { () async throws -> SettingList in
            try await gateway.get(["settings", name], query: ["organisation": organisation])
        }
    }

    func changeSettings(_ changes: SettingChanges, of name: String, organisation: String?) async throws
        -> SettingsChanged
    {
        try await sending(changes, orWithout: "importedFrom", changes.withoutImportPaths) { sent in
            let body = SettingsRequest(sent, organisation: organisation, token: UUID().uuidString)
            var changed = try await requiringDeployments { () async throws -> SettingsChanged in
                try await gateway.send(.post, ["settings", name], body: body, mayRepeat: true)
            }
            if sent != changes {
                let text =
                    "this gateway is too old to keep values within their env_file, so they are the whole assembly's"
                changed.notes.append(SettingNote(.stale, name: sent.set?.first?.name, text: text))
            }
            return changed
        }
    }

    /// Makes a call again without a field that megam adds by itself, if the gateway is too old to know it.
    func sending<Body, Value>(
        _ body: Body, orWithout field: String, _ plain: Body, _ call: (Body) async throws -> Value
    )
        async throws -> Value
    {
        do { return try await call(body) } catch let error as GatewayError where error.refuses(onlyFields: [field]) {
            return try await call(plain)
        }
    }

    /// Does the same for an excerpt's newer fields.
    func sending<Value>(_ excerpt: Excerpt?, _ call: (Excerpt?) async throws -> Value) async throws -> Value {
        do { return try await call(excerpt) } catch let error as GatewayError
            where error.refuses(onlyFields: Excerpt.newerFields)
        {
            guard let plain = excerpt?.withoutNewerFields else { throw GatewayLacksReading() }
            return try await call(plain)
        }
    }

    /// Reads a file for `launch`, `plan` or `update`. If that fails, and the assembly has settings, the gateway judges it.
    func excerpt(of file: GivenFile, inputs: [String: String], lacksInputs: Bool, organisation: String?) async throws
        -> Excerpt.Reading
    {
        let failure: SourceError
        var source = file.source
        do {
            return try await packing(&source, bundles: \Excerpt.Reading.bundles) {
                try $0.excerpt(name: file.name, inputs: inputs, lacksInputs: lacksInputs)
            }
        } catch let error as SourceError {
            failure = error
        }
        let reading = try? await packing(&source, bundles: \Excerpt.Reading.bundles) {
            try $0.excerptToDeploy(name: file.name, inputs: inputs)
        }
        guard let reading,
            let list = try? await settings(of: reading.name, organisation: organisation),
            list.variables.contains(where: { $0.origin == .setting })
        else { throw failure }
        return reading
    }
}
