import AssemblySources
import Deployments
import LaunchModel
import Operations
import REST

/// The route that lists an assembly's variables. A change of them is a deployment.
extension Launches {
    private static let settingsOwner = Parameter.text(
        "organisation", "The organisation, if the assembly is not launched yet.", maxLength: 63)

    var settingListRoute: Route {
        let parameters: [any AnyParameter] = [Parameters.name, Self.settingsOwner]
        return Route.json(
            .get, "/v2/settings/{name}", "Lists the variables, with their origins and the components that get them.",
            parameters: parameters, handler: listSettings
        ).described("It has no secret's value. Before the launch, it lists the variables that wait for it.")
    }

    /// Returns the settings that wait for a caller's launch; none if the launch will be refused anyway.
    package func waitingSettings(of name: String?, in named: String?, for caller: Caller) async throws -> SettingOrder {
        guard let name, let narrowed = try? caller.about(name),
            let organisation = try? await choose(named, for: narrowed)
        else { return SettingOrder() }
        return try await explaining {
            try await LaunchStore(client: client).waitingSettings(of: name, organisation: organisation)
        }
    }

    private func listSettings(_ call: Call) async throws -> SettingList {
        let name = call[Parameters.name]
        let caller = try call.caller.about(name)
        let snapshot = try await snapshot()
        if let owner = snapshot.organisation(of: name), caller.personMay(.viewer, in: owner) {
            var list: SettingList = try await read(name, as: call.caller) {
                try await $0.settingList(of: name, organisation: owner)
            }
            if !caller.may(.operator, in: owner) || !caller.keyMayRunCommands { list.drill?.command = nil }
            return list
        }
        var chosen: String? = call[Self.settingsOwner] ?? caller.keyOrganisation
        if chosen == nil, caller.may(.viewer, in: Ownership.standard) { chosen = Ownership.standard }
        if chosen == nil, caller.roles.count == 1 { chosen = caller.roles.keys.first }
        guard let organisation = chosen, caller.may(.viewer, in: organisation), Names.complaint(about: name) == nil
        else { throw LaunchStore.notFound(name, among: caller.visibleNames(in: snapshot)).problem }
        var list: SettingList = try await explaining {
            try await LaunchStore(client: client).settingListWithPreviews(of: name, organisation: organisation)
        }
        let keyMayDeploy = caller.limits?.verbs?.contains(where: { $0 == .launch || $0 == .update }) ?? true
        // Hide the values from callers who may not deploy, because the file of the coming launch may declare any variable
        // secret.
        if !caller.may(.operator, in: organisation) || !keyMayDeploy {
            for index in list.variables.indices { list.variables[index].value = nil }
        }
        if !caller.may(.operator, in: organisation) || caller.limits != nil {
            for index in (list.ofPreviews ?? []).indices { list.ofPreviews?[index].value = nil }
        }
        return list
    }
}
