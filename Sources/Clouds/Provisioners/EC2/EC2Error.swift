import CloudModel
import Foundation

extension CloudError {
    /// Maps one of the codes in AWS's "Error codes for the Amazon EC2 API", or one of IAM's.
    /// - Parameter form: the request, which names the action, the image and the size.
    static func ec2(
        code: String, message: String, status: Int = 400, form: [String: String] = [:], service: String = "ec2"
    ) -> CloudError {
        let detail = message.isEmpty ? code : "\(code): \(message)"
        func error(_ kind: Kind, _ subject: String? = nil, advice: String? = nil) -> CloudError {
            CloudError(kind, subject, detail: detail, advice: advice)
        }
        let action = form["Action"].map { "\(service):\($0)" }
        switch code {
        case "RequestLimitExceeded", "RequestResourceCountExceeded", "Throttling", "ThrottlingException",
            "EC2ThrottledException":
            return error(.throttled)
        case "PendingVerification":
            return error(.throttled, advice: "AWS verifies the first use of a region, normally within minutes")
        case "AuthFailure", "InvalidClientTokenId", "SignatureDoesNotMatch", "IncompleteSignature",
            "MissingAuthenticationToken":
            return error(.credentials, advice: "check the key, its secret and the region, and add the cloud again")
        // EC2 also calls the request expired when it is the session token that has.
        case "RequestExpired", "ExpiredToken":
            return error(
                .credentials, advice: "temporary credentials expire; add the cloud again with an IAM user's key")
        case "UnauthorizedOperation", "AccessDenied":
            return error(
                .forbidden, action,
                advice: "add it to the IAM policy of the user or role; docs/operate/clouds.md lists the rights")
        case "InvalidAMIID.NotFound", "InvalidAMIID.Malformed", "InvalidAMIID.Unavailable":
            return error(.unknownImage, form["ImageId"] ?? form["ImageId.1"])
        case "InvalidInstanceType": return error(.unknownSize, form["InstanceType"] ?? form["InstanceType.1"])
        case "InvalidSubnetID.NotFound", "InvalidSubnetID.Malformed", "InvalidSubnetId.Malformed":
            return error(.setting, "subnets")
        // A zone that does not offer the type answers Unsupported.
        case "InsufficientInstanceCapacity", "InsufficientCapacity", "InsufficientHostCapacity",
            "InsufficientVolumeCapacity", "InsufficientAddressCapacity", "InsufficientFreeAddressesInSubnet",
            "Unsupported":
            return error(.capacity)
        case "DependencyViolation", "InvalidGroup.InUse", "InvalidGroup.NotFound":
            return error(.busy, "a security group")
        case "InvalidIPAddress.InUse", "InvalidAllocationID.NotFound": return error(.busy, "the cluster's address")
        case "IncorrectInstanceState", "InvalidInstanceID": return error(.busy, form["InstanceId"])
        case "NoSuchEntity", "ConcurrentModification": return error(.busy, "the cluster's role")
        case "DeleteConflict":
            return error(.busy, "the cluster's role", advice: "if this lasts, delete that role in IAM")
        // These two have no code of their own.
        case "InvalidParameterValue" where message.contains("IAM Instance Profile"): return unknownProfile(detail)
        case "InvalidParameterCombination" where message.contains("Free Tier"):
            return error(
                .refused, form["InstanceType"], advice: "give --size c7i-flex.large, or upgrade the account's free plan"
            )
        case "AddressLimitExceeded":
            return error(
                .quota, advice: "release an Elastic IP, or raise \(AccountLimits.addressQuota) in AWS's Service Quotas")
        case "RulesPerSecurityGroupLimitExceeded":
            return error(
                .quota,
                advice:
                    "each port needs a rule for each range; name fewer ranges, or raise the rules per group in AWS's Service Quotas"
            )
        // The token has made an instance already.
        case "IdempotentParameterMismatch": return error(.noAnswer)
        case _ where code.hasSuffix("LimitExceeded"):
            return error(.quota, advice: "raise it in AWS's Service Quotas, or ask for fewer or smaller machines")
        default: return status == 429 ? error(.throttled) : error(status >= 500 ? .noAnswer : .refused, action)
        }
    }

    static func unknownProfile(_ detail: String) -> CloudError {
        CloudError(
            .setting, "instance-profile", detail: detail, advice: "aws iam list-instance-profiles shows the names")
    }

    /// The answer to a cloud without a key that is meant for a cluster.
    static func lackOfKey(_ detail: String, setting: String = "access-key-id") -> CloudError {
        CloudError(
            .setting, setting, detail: detail,
            advice: "give an IAM user's access key, as by aws configure; a session serves only "
                + "megam clusters create and megam clouds add --here")
    }
}
