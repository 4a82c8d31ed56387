import AWSProtocol
import CloudModel

extension EC2Provisioner {
    private static let policyName = "megam"

    /// The name of the role and of its instance profile. IAM is global, so without the region the removal of a
    /// cluster's cloud in another region would delete the role.
    var roleName: String { "megam-\(owner.id)-\(region)" }

    func delegate() async throws(CloudError) -> Delegation? {
        var inside = settings.divided(by: EC2.settings).settings
        inside["profile"] = nil
        if hasPublicAddresses == nil, try await subnets().contains(where: \.needsPublicAddresses) {
            inside["public-addresses"] = "true"
        }
        if let named = settings["instance-profile"] {
            try await requireProfile(named)
        } else if let refusal = try await provideRole() {
            return Delegation(settings: inside, warning: try warningOfCopy(after: refusal))
        } else {
            inside["instance-profile"] = roleName
        }
        inside["instance-role"] = "true"
        return Delegation(settings: inside, role: inside["instance-profile"])
    }

    /// Deletes the role last, because a repeated call finds the rest by it. A key that may not see it has made none.
    func deleteRole() async throws(CloudError) {
        guard settings["instance-profile"] == nil, let iam else { return }
        var role: XMLTree?
        do throws(CloudError) { role = try await ifPermitted { try await findRole(iam) } } catch {
            guard error.kind == .credentials else { throw error }
            // IAM may not know a key that EC2 takes. If the session has ended instead, this throws.
            _ = try await list()
        }
        guard let role, isOurRole(role) else { return }
        let steps: KeyValuePairs = [
            "RemoveRoleFromInstanceProfile": ["InstanceProfileName": roleName, "RoleName": roleName],
            "DeleteInstanceProfile": ["InstanceProfileName": roleName],
            "DeleteRolePolicy": ["RoleName": roleName, "PolicyName": Self.policyName],
        ]
        // A key without a right to one of these parts has not made that part either.
        for (action, fields) in steps {
            _ = try await iam.call(action, fields, tolerating: ["NoSuchEntity", "AccessDenied"])
        }
        _ = try await iam.call("DeleteRole", ["RoleName": roleName], tolerating: ["NoSuchEntity"])
    }

    /// Returns IAM's refusal, or nil when the role is ready. A passing failure is thrown: it is no reason to copy a key.
    private func provideRole() async throws(CloudError) -> CloudError? {
        guard let iam else { return CloudError(.setting, "iam-endpoint", detail: "this cloud has no iam-endpoint") }
        do { try await makeRole(iam) } catch {
            if error.isPassing { throw error }
            try? await deleteRole()
            return error
        }
        return nil
    }

    /// Each step can be repeated, so it completes the work of a creator that died halfway.
    private func makeRole(_ iam: QueryClient) async throws(CloudError) {
        func create(_ action: String, _ fields: [String: String]) async throws(CloudError) -> XMLTree {
            let tag = ["Tags.member.1.Key": Self.clusterTag, "Tags.member.1.Value": owner.id]
            return try await iam.call(action, fields.merging(tag) { $1 }, tolerating: ["EntityAlreadyExists"])
        }
        var role = try await findRole(iam)
        if let role, !isOurRole(role) {
            throw CloudError(.refused, roleName, detail: "the role \(roleName) lacks this cluster's tag")
        }
        if role == nil {
            let fields = ["RoleName": roleName, "AssumeRolePolicyDocument": RolePolicy.trust(in: region)]
            role = try await create("CreateRole", fields).element(at: ["CreateRoleResult", "Role"])
        }
        guard let arn = role?["Arn"] else { throw CloudError(.busy, roleName, detail: "the role is not listed yet") }
        let diskKey = try? await client.call("GetEbsDefaultKmsKeyId", [:])["kmsKeyId"]
        let policy = RolePolicy(
            cluster: owner.id, region: region, roleARN: arn, vpc: try await subnets()[0].vpc, groups: usersGroups,
            diskKey: diskKey?.hasPrefix("arn:") == true ? diskKey : nil)
        _ = try await iam.call(
            "PutRolePolicy", ["RoleName": roleName, "PolicyName": Self.policyName, "PolicyDocument": policy.json])
        _ = try await create("CreateInstanceProfile", ["InstanceProfileName": roleName])
        // A profile holds one role, so a repetition exceeds that limit.
        _ = try await iam.call(
            "AddRoleToInstanceProfile", ["InstanceProfileName": roleName, "RoleName": roleName],
            tolerating: ["LimitExceeded", "EntityAlreadyExists"])
    }

    private func findRole(_ iam: QueryClient) async throws(CloudError) -> XMLTree? {
        try await iam.call("GetRole", ["RoleName": roleName], tolerating: ["NoSuchEntity"])
            .element(at: ["GetRoleResult", "Role"])
    }

    private func isOurRole(_ role: XMLTree) -> Bool {
        role.items("Tags").contains { $0["Key"] == Self.clusterTag && $0["Value"] == owner.id }
    }

    /// If IAM does not say, RunInstances refuses a wrong name.
    private func requireProfile(_ name: String) async throws(CloudError) {
        let answer = try? await iam?.call(
            "GetInstanceProfile", ["InstanceProfileName": name], tolerating: ["NoSuchEntity"])
        guard answer?.items("GetInstanceProfileResult", "InstanceProfile", "Roles").isEmpty == true else { return }
        throw .unknownProfile("the account has no instance profile \(name) with a role")
    }

    /// Only a stored key that lasts can be copied.
    private func warningOfCopy(after refusal: CloudError) throws(CloudError) -> String {
        let fix =
            "get the rights in IAM that docs/operate/clouds.md lists, or name an existing profile by "
            + "megam clouds add NAME --kind ec2 --here --set instance-profile=PROFILE"
        guard case .stored(let key) = session.source, key.sessionToken == nil else {
            throw CloudError(
                refusal.kind, refusal.subject, detail: refusal.detail,
                advice: "the cluster needs a role, because it cannot renew your session: \(fix)")
        }
        let reason = refusal.kind == .forbidden ? "\(refusal.subject ?? "IAM") is not permitted" : refusal.detail
        return "no role can be made (\(reason)), so the cluster gets a copy of your access key "
            + "…\(key.id.suffix(4)) with all its rights; to avoid that, \(fix)"
    }
}
