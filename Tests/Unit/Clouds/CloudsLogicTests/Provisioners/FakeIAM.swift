import Provisioners

/// IAM's roles and instance profiles. It refuses to delete one that still has parts.
struct FakeIAM {
    struct Role {
        var form: [String: String]
        var policy: String?
    }

    var roles: [String: Role] = [:]
    /// The roles of each profile.
    var profiles: [String: [String]] = [:]
    var partition = "aws"
    /// EC2 does not know the profiles yet.
    var isLate = false

    mutating func answer(_ action: String, _ form: [String: String]) -> CloudLink.Answer {
        let role = form["RoleName"] ?? ""
        let profile = form["InstanceProfileName"] ?? ""
        let exists = (role.isEmpty || roles[role] != nil) && (profile.isEmpty || profiles[profile] != nil)
        guard exists != action.hasPrefix("Create") else {
            return FakeEC2.error(exists ? "EntityAlreadyExists" : "NoSuchEntity")
        }
        var body = ""
        switch action {
        case "CreateRole", "GetRole":
            if !exists { roles[role] = Role(form: form) }
            let tag = ["Key", "Value"].map { "<\($0)>\(roles[role]?.form["Tags.member.1.\($0)"] ?? "")</\($0)>" }
            body =
                "<Role><Arn>arn:\(partition):iam::42:role/\(role)</Arn><Tags><member>\(tag.joined())</member></Tags></Role>"
        case "PutRolePolicy", "DeleteRolePolicy": roles[role]?.policy = form["PolicyDocument"]
        case "CreateInstanceProfile", "RemoveRoleFromInstanceProfile": profiles[profile] = []
        case "GetInstanceProfile":
            body = "<InstanceProfile><Roles>\(profiles[profile] == [] ? "" : "<member/>")</Roles></InstanceProfile>"
        case "AddRoleToInstanceProfile":
            guard profiles[profile] == [] else { return FakeEC2.error("LimitExceeded") }
            profiles[profile] = [role]
        case "DeleteInstanceProfile":
            guard profiles[profile] == [] else { return FakeEC2.error("DeleteConflict") }
            profiles[profile] = nil
        case "DeleteRole":
            guard roles[role]?.policy == nil, !profiles.values.contains([role]) else {
                return FakeEC2.error("DeleteConflict")
            }
            roles[role] = nil
        default: return FakeEC2.error("InvalidAction")
        }
        return FakeEC2.success(action, "<\(action)Result>\(body)</\(action)Result>")
    }
}
