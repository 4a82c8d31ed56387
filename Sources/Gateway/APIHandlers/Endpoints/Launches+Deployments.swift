import AssemblySources
import Deployments
import FairShares
import LaunchModel
import Operations
import REST

/// The routes that list, follow and cancel stored deployments. The assembly need not be launched.
extension Launches {
    private static let number = Parameter.path("number", "The deployment.", example: "1")
    private static let deployer = Parameter.text(
        "organisation", "The organisation, if it is not that of the assembly.", maxLength: 63)
    private static let firstLine = Parameter.integer("line", "The number of log lines to skip.", 0...1 << 31).or(0)
    private static let lastPosition = Parameter.integer(
        "after", "The `position` of the last answer. The call then waits up to 15 s for news.", 0...1 << 53)
    private static let followers = Shares(each: 1_024, assured: 16)

    var deploymentRoutes: [Route] {
        let one = "/v2/deployments/{name}/{number}"
        let naming: [any AnyParameter] = [Parameters.name, Self.number, Self.deployer]
        let following: [any AnyParameter] = [Self.firstLine, Self.lastPosition]
        let filters: [any AnyParameter] = [Parameters.assembly, Self.deployer]
        let listing = Route.json(
            .get, "/v2/deployments", "Lists the deployments, the newest first.",
            parameters: filters + Paging.parameters, handler: listDeployments)
        let showing = Route.json(
            .get, one, "Shows a deployment with its log, or waits for news.", parameters: naming + following,
            handler: followDeployment
        ).described("Go on with `line` as `offset` plus the number of `lines`, until `isComplete`.")
        let cancelling = Route.json(
            .post, "\(one)/cancel", "Cancels a deployment.", access: .role(.operator), parameters: naming,
            handler: cancelDeployment)
        let activities = Route.json(
            .get, "/v2/activities", "Lists each application's open or failed deployment, repository and previews.",
            parameters: [Parameters.assembly] + Paging.parameters, handler: listActivities)
        return deployingRoutes + [listing, showing.sharing(Self.followers), cancelling, activities]
    }

    /// Deletes the deployments and the waiting settings of an organisation that was removed.
    public func removeDeployments(of organisation: String) async throws {
        try await explaining { try await LaunchStore(client: client).removeDeployments(of: organisation) }
    }

    /// Cancels the deployments of a revoked limited key that have written no revision yet.
    public func cancelDeployments(ofKey credentialID: String, as caller: Caller) async throws {
        try await store(as: caller).cancelDeployments(ofKey: credentialID)
    }

    private func listDeployments(_ call: Call) async throws -> Listing<Deployment> {
        let (caller, name) = (call.caller, call[Parameters.assembly])
        var organisations: [String?] = caller.isAdmin ? [nil] : caller.roles.keys.map { Optional($0) }
        if let named = call[Self.deployer] {
            organisations = caller.personMay(.viewer, in: named) ? [named] : []
        } else if let name {
            let own = try await organisation(deploying: name, for: caller)
            organisations = own == nil ? [] : [own]
        }
        var found: [Deployment] = []
        for organisation in organisations {
            found += try await explaining {
                try await LaunchStore(client: client).storedDeployments(of: name, in: organisation)
            }
        }
        var page = try call.page(found.filter { caller.sees($0.assembly, in: $0.organisation) }, descending: true) {
            // The clocks of two callers may differ, so one assembly's deployments go by their numbers.
            name == nil ? "\($0.time) \($0.id.key)" : $0.id.key
        }
        let snapshot = try await snapshot()
        page.items = try page.items.map { try snapshot.redaction(ofDeployment: $0.id).hide(in: $0) }
        return page
    }

    private func listActivities(_ call: Call) async throws -> Listing<Activity> {
        let (caller, name) = (call.caller, call[Parameters.assembly])
        let found: [Activity] = try await snapshot().activities(in: caller.personScope).filter {
            (name == nil || $0.assembly == name) && caller.sees($0.assembly, in: $0.organisation)
        }
        return try call.page(found) { (activity: Activity) -> String in
            "\(activity.assembly) \(activity.organisation)"
        }
    }

    private func followDeployment(_ call: Call) async throws -> DeploymentProgress {
        let (id, isOwnPreview) = try await addressedDeployment(call)
        let line = call[Self.firstLine]
        let position = call[Self.lastPosition].map { Int64($0) }
        // A key that may not read the log gets the record alone.
        let first = isOwnPreview || call.caller.mayReadDeploymentLogs ? line : Int(Int32.max)
        var progress: DeploymentProgress = try await explaining {
            try await LaunchStore(client: client).deploymentProgress(
                id, fromLine: first, after: position, wait: .seconds(15))
        }
        if first != line { progress.offset = line }
        return try await snapshot().redaction(ofDeployment: id).hide(in: progress)
    }

    private func cancelDeployment(_ call: Call) async throws -> Deployment {
        call.audit(subject: call[Parameters.name])
        let (id, isOwnPreview) = try await addressedDeployment(call)
        call.audit(organisation: id.organisation, detail: "deployment \(id.number)")
        try call.caller.requireUnreserved(id.assembly)
        let original: String = try await previewTrial(ofCopy: id.assembly)?.assembly ?? id.assembly
        try call.caller.about(original).require(.operator, in: id.organisation)
        let rights: DeploymentOrder.Rights? = isOwnPreview ? nil : call.caller.deploymentRights
        if let rights, !rights.mayLaunch, !rights.mayUpdate {
            throw Problem.forbidden(
                "this key cancels only previews; make one that has the verb update with megam keys add")
        }
        let redaction = try await snapshot().redaction(ofDeployment: id)
        let deployment: Deployment = try await explaining {
            try await forbidding {
                try await store(as: call.caller).orderCancellation(of: id, rights: rights)
            }
        }
        return try redaction.hide(in: deployment)
    }

    /// Returns the deployment that the path names. One of another organisation looks like one that does not exist.
    ///
    /// - Returns: also whether it is a preview's, and the caller's key has the verb for those.
    private func addressedDeployment(_ call: Call) async throws -> (id: DeploymentID, isOwnPreview: Bool) {
        let name = call[Parameters.name]
        guard let number = Int(call[Self.number]), number > 0 else {
            throw Problem.invalid("number", "must be the number of a deployment, such as 1")
        }
        let trial: Trial? = try await previewTrial(ofCopy: name)
        if trial == nil, call.caller.limits?.onlyPreviews == true {
            throw Problem.forbidden("this key sees only previews; make one that has the verb read with megam keys add")
        }
        var chosen: String? = call[Self.deployer] ?? trial?.organisation
        if chosen == nil { chosen = try await organisation(deploying: name, for: call.caller) }
        let id = DeploymentID(organisation: chosen ?? "", assembly: name, number: number)
        guard chosen != nil, call.caller.sees(trial?.assembly ?? name, in: id.organisation) else {
            throw id.notFound.problem
        }
        let hasVerb: Bool = call.caller.limits?.verbs?.contains(.preview) ?? false
        return (id, trial != nil && hasVerb)
    }

    private func organisation(deploying name: String, for caller: Caller) async throws -> String? {
        try await explaining {
            try await LaunchStore(client: client).organisation(deploying: name) { caller.sees(name, in: $0) }
        }
    }
}

extension Caller {
    fileprivate func sees(_ assembly: String, in organisation: String) -> Bool {
        personMay(.viewer, in: organisation) && keyCovers(assembly, in: organisation)
    }

    fileprivate var mayReadDeploymentLogs: Bool {
        guard let verbs = limits?.verbs else { return true }
        return verbs.contains(.logs) || verbs.contains(.launch) || verbs.contains(.update)
    }
}

extension ClusterSnapshot {
    fileprivate func redaction(ofDeployment id: DeploymentID) -> Redaction {
        redaction(ofDeployed: id.assembly, in: id.organisation)
    }
}
