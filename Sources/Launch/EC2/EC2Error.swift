import CloudModel

extension CloudError {
    /// Maps one of the codes in AWS's "Error codes for the Amazon EC2 API".
    /// - Parameter form: the request, which names the action, the image and the size.
    static func ec2(code: String, message: String, status: Int = 400, form: [String: String] = [:]) -> CloudError {
        let detail = message.isEmpty ? code : "\(code): \(message)"
        func error(_ kind: Kind, _ subject: String? = nil, advice: String? = nil) -> CloudError {
            CloudError(kind, subject, detail: detail, advice: advice)
        }
        let action = form["Action"].map { "ec2:\($0)" }
        switch code {
        case "RequestLimitExceeded", "RequestResourceCountExceeded", "Throttling", "ThrottlingException",
            "EC2ThrottledException":
            return error(.throttled)
        case "AuthFailure", "InvalidClientTokenId", "SignatureDoesNotMatch", "IncompleteSignature",
            "MissingAuthenticationToken":
            return error(.credentials, advice: "check the key, its secret and the region, and add the cloud again")
        // EC2 also calls the request expired when it is the session token that has.
        case "RequestExpired", "ExpiredToken":
            return error(
                .credentials, advice: "temporary credentials expire; add the cloud again with an IAM user's key")
        case "UnauthorizedOperation", "AccessDenied":
            return error(.forbidden, action, advice: "add it to the IAM policy of the key's user")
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
        // The token has made an instance already.
        case "IdempotentParameterMismatch": return error(.noAnswer)
        case _ where code.hasSuffix("LimitExceeded"):
            return error(.quota, advice: "raise it in AWS's Service Quotas, or ask for fewer or smaller machines")
        default: return status == 429 ? error(.throttled) : error(status >= 500 ? .noAnswer : .refused, action)
        }
    }
}
