import Foundation
import TestFiles
import Testing

/// Evaluates policies that only allow, with the operators StringEquals and StringLike.
struct IAMPolicy: Sendable {
    /// One action on one resource, with its condition keys.
    struct Access {
        var action: String
        var resource = "*"
        var context: [String: String] = [:]
    }

    private struct Statement {
        var actions: [String]
        var resources = ["*"]
        var conditions: [(isLike: Bool, key: String, values: [String])] = []
    }

    private var statements: [Statement]

    init(allowing actions: [String]) { statements = [Statement(actions: actions)] }

    init(json: String) throws {
        func list(_ value: Any?) -> [String] { (value as? String).map { [$0] } ?? value as? [String] ?? [] }
        let document = try JSONSerialization.jsonObject(with: Data(json.utf8)) as? [String: Any]
        statements = try #require(document?["Statement"] as? [[String: Any]]).map { fields in
            #expect(fields["Effect"] as? String == "Allow")
            var statement = Statement(actions: list(fields["Action"]), resources: list(fields["Resource"]))
            for (name, pairs) in fields["Condition"] as? [String: [String: Any]] ?? [:] {
                #expect(["StringEquals", "StringLike"].contains(name))
                for (key, values) in pairs { statement.conditions.append((name == "StringLike", key, list(values))) }
            }
            return statement
        }
    }

    /// Reads the policy below a heading of docs/operate/clouds.md.
    init(below heading: String) throws {
        let manual = try String(contentsOfFile: TestFiles.root + "/docs/operate/clouds.md", encoding: .utf8)
        let section = try #require(manual.components(separatedBy: "# \(heading)\n").dropFirst().first)
        let block = try #require(section.components(separatedBy: "```").first { $0.hasPrefix("json") })
        try self.init(json: String(block.dropFirst(4)))
    }

    func permits(_ access: Access) -> Bool {
        func matches(_ text: String, _ patterns: [String]) -> Bool { patterns.contains { fnmatch($0, text, 0) == 0 } }
        return statements.contains { statement in
            matches(access.action, statement.actions) && matches(access.resource, statement.resources)
                && statement.conditions.allSatisfy { isLike, key, values in
                    access.context[key].map { isLike ? matches($0, values) : values.contains($0) } ?? false
                }
        }
    }
}

/// The resources of each action are those of AWS's Service Authorization Reference.
extension FakeEC2 {
    private static let creations = [
        "RunInstances": ["instance", "volume", "network-interface"], "CreateSecurityGroup": ["security-group"],
        "AllocateAddress": ["elastic-ip"],
    ]

    func permits(_ form: [String: String], of service: String = "ec2") -> Bool {
        guard let policy else { return true }
        let name = form["Action"] ?? ""
        let accesses = service == "iam" ? accessesInIAM(name, form) : accessesInEC2(name, form)
        let general = IAMPolicy.Access(action: "\(service):\(name)", context: ["aws:RequestedRegion": "us-east-1"])
        return (accesses.isEmpty ? [general] : accesses).allSatisfy(policy.permits)
    }

    private func accessesInIAM(_ name: String, _ form: [String: String]) -> [IAMPolicy.Access] {
        let role = "arn:aws:iam::42:role/\(form["RoleName"] ?? "")"
        let resource = form["InstanceProfileName"].map { "arn:aws:iam::42:instance-profile/\($0)" } ?? role
        var accesses = [IAMPolicy.Access(action: "iam:\(name)", resource: resource)]
        if form["Tags.member.1.Key"] != nil {
            accesses.append(.init(action: "iam:Tag\(name.dropFirst("Create".count))", resource: resource))
        }
        if name == "AddRoleToInstanceProfile" { accesses.append(.init(action: "iam:PassRole", resource: role)) }
        return accesses
    }

    private func accessesInEC2(_ name: String, _ form: [String: String]) -> [IAMPolicy.Access] {
        guard !name.hasPrefix("Describe") else { return [] }
        var accesses: [IAMPolicy.Access] = []
        func add(_ action: String, _ type: String, _ id: String, _ context: [String: String]) {
            let account = ["image", "snapshot"].contains(type) ? "" : "42"
            let resource = "arn:aws:ec2:us-east-1:\(account):\(type)/\(id)"
            accesses.append(.init(action: "ec2:\(action)", resource: resource, context: context))
        }
        func use(_ type: String, _ id: String, madeBy creation: [String: String]? = nil) {
            add(name, type, id, Self.tags(of: type, in: creation ?? [:], as: "aws:ResourceTag"))
        }
        for type in Self.creations[name] ?? [] {
            let tags = Self.tags(of: type, in: form, as: "aws:RequestTag")
            add(name, type, "*", tags)
            if !tags.isEmpty { add("CreateTags", type, "*", tags.merging(["ec2:CreateAction": name]) { $1 }) }
        }
        for (field, id) in form where field.contains("Id") {
            switch id.prefix(while: \.isLetter) {
            case "ami": use("image", id)
            case "snap": use("snapshot", id)
            case "subnet": use("subnet", id)
            case "vpc": use("vpc", id)
            case "sg": use("security-group", id, madeBy: groups[String(id.dropFirst(3))])
            case "eip": use("elastic-ip", id, madeBy: addresses[id]?.form)
            default:
                let creation = instances.indices.first { "i-\($0)" == id }.map { instances[$0].form }
                use("instance", id, madeBy: creation)
                if name == "AssociateAddress" { use("network-interface", id, madeBy: creation) }
            }
        }
        for role in iam.profiles[form["IamInstanceProfile.Name"] ?? ""] ?? [] {
            accesses.append(.init(action: "iam:PassRole", resource: "arn:aws:iam::42:role/\(role)"))
        }
        return accesses
    }

    private static func tags(of type: String, in form: [String: String], as family: String) -> [String: String] {
        var tags: [String: String] = [:]
        for prefix in (1...3).map({ "TagSpecification.\($0)" }) where form["\(prefix).ResourceType"] == type {
            for tag in (1...4).map({ "\(prefix).Tag.\($0)" }) {
                if let key = form["\(tag).Key"] { tags["\(family)/\(key)"] = form["\(tag).Value"] }
            }
        }
        return tags
    }
}
