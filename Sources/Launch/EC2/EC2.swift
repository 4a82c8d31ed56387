import CloudCalls
import CloudModel

/// # EC2: machines on Amazon EC2
///
/// `AWSProfile` finds the keys as the AWS CLI does. `EC2Client` signs calls, follows pages and repeats what may be
/// repeated. `EC2Provisioner` makes instances and security groups, each with the cluster's tag from its first moment.
///
/// The driver never asks a metadata service for credentials. docs/clouds.md is the manual.
package enum EC2: ProvisionerKind {
    package static let settings: [CloudSetting] =
        [
            CloudSetting("region", "the region, such as eu-central-1; by default AWS_REGION or the profile's"),
            CloudSetting("profile", "the profile in ~/.aws; by default AWS_PROFILE or default"),
            CloudSetting("subnets", "the ids of subnets of one VPC, with commas; by default those of the default VPC"),
            CloudSetting(
                "security-groups", "the ids of your own groups, with commas; by default the driver makes some"),
            CloudSetting("public-addresses", "whether machines get a public address; by default the subnet decides"),
            CloudSetting("endpoint", "the URL of the API; by default AWS_ENDPOINT_URL or the region's"),
            CloudSetting("access-key-id", "the id of the access key", isSecret: true),
            CloudSetting("secret-access-key", "the secret of the access key", isSecret: true),
            CloudSetting("session-token", "the token of temporary credentials", isSecret: true),
        ] + DriverSettings.common

    package static func discover(given: [String: String], environment: [String: String]) throws(CloudError)
        -> (settings: [String: String], credentials: CloudCredentials)
    {
        try AWSProfile.complete(DriverSettings(given), environment: environment).divided(by: settings)
    }

    package static func provisioner(
        settings: [String: String], credentials: CloudCredentials, owner: CloudOwner, environment: [String: String]
    ) throws(CloudError) -> any Provisioner {
        let all = DriverSettings(settings.merging(credentials.values) { $1 })
        return try EC2Provisioner(all, owner: owner, link: CloudLink(settings: all, environment: environment))
    }
}
