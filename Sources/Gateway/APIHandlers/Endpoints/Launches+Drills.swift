import APIRequests
import LaunchModel
import Operations
import REST

/// The routes for drills, and for the trials that carry them and the rehearsals out.
extension Launches {
    private static let trialID = Parameter.path("id", "The trial.", example: "0123abcd")

    var drillRoutes: [Route] {
        let named: [any AnyParameter] = [Parameters.name]
        let one: [any AnyParameter] = [Parameters.name, Self.trialID]
        let order = Route.json(
            .post, "/v2/assemblies/{name}/drills", "Restores the newest backups into a trial copy, and checks it.",
            access: .role(.operator), parameters: named, body: DrillOrder.self, status: 202, handler: beginDrill
        ).described("It has ended when its entry in the list of trials has a `result`.")
        let list = Route.json(
            .get, "/v2/assemblies/{name}/trials", "Lists the recent drills and rehearsals, the newest first.",
            parameters: named, handler: listTrials)
        let cancel = Route.json(
            .delete, "/v2/assemblies/{name}/trials/{id}", "Ends a trial, and removes its copies.",
            access: .role(.operator), parameters: one, handler: endTrial)
        return [order, list, cancel]
    }

    private func beginDrill(_ call: Call, _ order: DrillOrder) async throws -> Trial {
        let grant = try await grantChange(of: call[Parameters.name], call)
        if order.command != nil { try call.caller.requireKeyVerb(.exec, for: "a drill's command") }
        let trial: Trial = try await perform(grant) {
            try await $0.orderDrill(of: grant.name, command: order.command, keepsFailed: order.keep == true)
        }
        let words: [String] = trial.command?.words ?? []
        call.audit(detail: (["trial", "\(trial.id)"] + words).joined(separator: " "))
        return trial.shown(withDetails: call.caller.seesTrialDetails(grant))
    }

    private func listTrials(_ call: Call) async throws -> TrialList {
        let grant = try await grant(.viewer, on: call[Parameters.name], to: call.caller)
        var list: TrialList = try await perform(grant) { (store: LaunchStore) async throws -> TrialList in
            let items = try await store.trials(of: grant.name)
            return TrialList(items: items, status: try await store.drillStatus(of: grant.name))
        }
        let hasDetails = call.caller.seesTrialDetails(grant)
        list.items = list.items.map { $0.shown(withDetails: hasDetails) }
        if let status = list.status, !hasDetails {
            list.status = DrillStatus(last: status.last.withoutLines, verdict: status.verdict?.withoutLines)
        }
        return list
    }

    private func endTrial(_ call: Call) async throws -> Trial {
        let grant = try await grantChange(of: call[Parameters.name], call)
        guard let id = TrialID(call[Self.trialID]) else {
            throw Problem.invalid("id", "must be the eight hexadecimal digits of a trial")
        }
        call.audit(detail: "trial \(id)")
        let all: [Trial] = try await perform(grant) { try await $0.trials(of: grant.name) }
        // The end of a rehearsal fails its deployment.
        if all.contains(where: { $0.id == id && $0.purpose != .drill }) {
            try call.caller.requireKeyVerb(.update, for: "the end of a rehearsal")
        }
        let trial: Trial = try await perform(grant) { try await $0.cancelTrial(id, of: grant.name) }
        return trial.shown(withDetails: call.caller.seesTrialDetails(grant))
    }
}

extension Caller {
    fileprivate func requireKeyVerb(_ verb: KeyLimits.Verb, for subject: String) throws {
        guard let verbs = limits?.verbs, !verbs.contains(verb) else { return }
        throw Problem.forbidden("\(subject) needs a key with the verb \(verb.rawValue); make one with megam keys add")
    }

    /// Whether it gets commands and their output.
    fileprivate func seesTrialDetails(_ grant: Grant) -> Bool {
        personMay(.operator, in: grant.organisation) && keyMayRunCommands
    }
}

extension Trial {
    /// Leaves out the copies of other organisations' providers.
    fileprivate func shown(withDetails hasDetails: Bool) -> Trial {
        var shown = self
        shown.copies = copies.filter { $0.organisation == organisation }
        if hasDetails { return shown }
        shown.command = nil
        shown.findings = findings?.withoutLines
        shown.result = result?.withoutLines
        return shown
    }
}
