import Foundation

/// The rights of a cluster's voters. docs/operate/clouds.md has the same policy for a role that the user makes.
///
/// IAM checks a call once for each resource that it names or makes. A new resource must get the cluster's tag, and an
/// existing one must have it. Tags are given only at a creation, so the role cannot adopt anything.
struct RolePolicy {
    var cluster: String
    var region: String
    var roleARN: String
    var vpc: String
    /// The user's own security groups, which have no tag.
    var groups: [String]
    /// The ARN of the KMS key with which the account encrypts new disks.
    var diskKey: String?

    /// Returns the document that lets EC2 give the role to instances.
    static func trust(in region: String) -> String {
        let service = region.hasPrefix("cn-") ? "ec2.amazonaws.com.cn" : "ec2.amazonaws.com"
        return document([["Effect": "Allow", "Action": "sts:AssumeRole", "Principal": ["Service": service]]])
    }

    var json: String {
        let tag = EC2Provisioner.clusterTag
        let creations = ["RunInstances", "CreateSecurityGroup", "AllocateAddress"]
        let made = ["instance/*", "volume/*", "network-interface/*", "security-group/*", "elastic-ip/*"]
        let lists = ["Addresses", "Images", "Instances", "InstanceTypes", "RouteTables", "SecurityGroups", "Subnets"]
        let changes = [
            "RunInstances", "TerminateInstances", "GetConsoleOutput", "AuthorizeSecurityGroupIngress",
            "RevokeSecurityGroupIngress", "DeleteSecurityGroup", "AssociateAddress", "ReleaseAddress",
        ]
        let getsTag = ["aws:RequestTag/\(tag)": [cluster]]
        var statements = [
            allow(lists.map { "Describe\($0)" }, on: ["*"], if: ["aws:RequestedRegion": [region]]),
            allow(["RunInstances"], on: arns(["instance/*", "volume/*", "network-interface/*"]), if: getsTag),
            allow(
                ["CreateSecurityGroup", "AllocateAddress"], on: arns(["security-group/*", "elastic-ip/*"]), if: getsTag),
            allow(["CreateTags"], on: arns(made), if: ["ec2:CreateAction": creations]),
            allow(changes, on: arns(made), if: ["aws:ResourceTag/\(tag)": [cluster]]),
            // An instance's subnet must be in the VPC of its groups.
            allow(["RunInstances"], on: arns(["image/*", "subnet/*"] + groups.map { "security-group/\($0)" })),
            allow(["CreateSecurityGroup"], on: arns(["vpc/\(vpc)"])),
            allow(["PassRole"], of: "iam", on: [roleARN]),
        ]
        if let diskKey {
            let uses = ["CreateGrant", "Decrypt", "DescribeKey", "GenerateDataKeyWithoutPlaintext", "ReEncrypt*"]
            statements.append(
                allow(uses, of: "kms", on: [diskKey], if: ["kms:ViaService": ["ec2.\(region).amazonaws.com"]]))
        }
        return Self.document(statements)
    }

    /// Returns ARNs with `*` as the account, because an image's ARN has no account, and a shared subnet belongs to another
    /// account.
    private func arns(_ resources: [String]) -> [String] {
        let partition = roleARN.split(separator: ":").dropFirst().first ?? "aws"
        return resources.map { "arn:\(partition):ec2:\(region):*:\($0)" }
    }

    private func allow(
        _ actions: [String], of service: String = "ec2", on resources: [String], if equal: [String: [String]]? = nil
    ) -> [String: Any] {
        var statement: [String: Any] = ["Effect": "Allow", "Resource": resources]
        statement["Action"] = actions.map { "\(service):\($0)" }
        if let equal { statement["Condition"] = ["StringEquals": equal] }
        return statement
    }

    private static func document(_ statements: [[String: Any]]) -> String {
        let document: [String: Any] = ["Version": "2012-10-17", "Statement": statements]
        let data = try? JSONSerialization.data(
            withJSONObject: document, options: [.sortedKeys, .withoutEscapingSlashes])
        guard let data else { preconditionFailure("a policy holds only texts, lists and objects") }
        return String(decoding: data, as: UTF8.self)
    }
}
