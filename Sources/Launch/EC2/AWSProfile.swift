import CloudCalls
import CloudModel
import Foundation

/// Finds keys and settings in the AWS CLI's order: given values, variables, ~/.aws/credentials, ~/.aws/config.
/// A profile that is given as a setting beats the keys in the variables, as `aws --profile` does.
enum AWSProfile {
    /// The three parts of a key, as settings and in a profile. A variable has the profile's name in upper case.
    private static let keyNames = [
        "access-key-id": "aws_access_key_id", "secret-access-key": "aws_secret_access_key",
        "session-token": "aws_session_token",
    ]
    private static let unsupported = [
        "role_arn", "sso_session", "sso_start_url", "login_session", "web_identity_token_file",
    ]

    static func complete(_ given: DriverSettings, environment: [String: String]) throws(CloudError) -> DriverSettings {
        let variables = DriverSettings(environment.mapValues { $0.trimmingCharacters(in: .whitespacesAndNewlines) })
        let chosen = given["profile"] ?? variables["AWS_PROFILE"] ?? variables["AWS_DEFAULT_PROFILE"]
        let name = chosen ?? "default"
        let config = try sections(variables["AWS_CONFIG_FILE"] ?? "~/.aws/config", home: variables["HOME"])
        let credentials = try sections(
            variables["AWS_SHARED_CREDENTIALS_FILE"] ?? "~/.aws/credentials", home: variables["HOME"])
        let configured = config["profile \(name)"] ?? (name == "default" ? config[name] : nil)
        let profile = DriverSettings((configured ?? [:]).merging(credentials[name] ?? [:]) { $1 })

        var settings = given
        if !keyNames.keys.contains(where: { given[$0] != nil }) {
            guard chosen == nil || configured != nil || credentials[name] != nil else {
                throw CloudError(
                    .setting, "profile", detail: "neither ~/.aws/config nor ~/.aws/credentials has the profile \(name)",
                    advice: "aws configure list-profiles shows the names")
            }
            var source = Dictionary(
                uniqueKeysWithValues: keyNames.values.map { ($0, variables[$0.uppercased()] ?? "") })
            if given["profile"] != nil || variables["AWS_ACCESS_KEY_ID"] == nil {
                // The parts of a key never come from two places.
                source = (credentials[name]?["aws_access_key_id"] != nil ? credentials[name] : configured) ?? [:]
                try requireKey(in: DriverSettings(source), of: profile, named: name)
            }
            for (setting, field) in keyNames { settings[setting] = source[field] }
        }
        settings.complete("region", with: variables["AWS_REGION"] ?? variables["AWS_DEFAULT_REGION"])
        settings.complete("region", with: profile["region"])
        let ignoresURLs = variables["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"] ?? profile["ignore_configured_endpoint_urls"]
        if ignoresURLs?.lowercased() != "true" {
            let services = profile["services"].flatMap { config["services \($0)"] }
            settings.complete("endpoint", with: variables["AWS_ENDPOINT_URL_EC2"] ?? variables["AWS_ENDPOINT_URL"])
            settings.complete("endpoint", with: services?["ec2.endpoint_url"] ?? profile["endpoint_url"])
        }
        settings.complete("ca-certificates", with: variables["AWS_CA_BUNDLE"] ?? profile["ca_bundle"])
        try settings.embedCertificates(home: variables["HOME"])
        return settings
    }

    /// A profile with a role may also hold a key, which would act as somebody else.
    private static func requireKey(
        in source: DriverSettings, of profile: DriverSettings, named name: String
    ) throws(CloudError) {
        let hasKey = source["aws_access_key_id"] != nil
        if let field = (unsupported + (hasKey ? [] : ["credential_process"])).first(where: { profile[$0] != nil }) {
            throw CloudError(
                .setting, "profile", detail: "the profile \(name) uses \(field), which the engine cannot renew",
                advice: "use an IAM user's access key; for a trial, set the variables that "
                    + "aws configure export-credentials --format env prints")
        }
        guard hasKey else {
            throw CloudError(
                .setting, "access-key-id",
                detail:
                    "neither the variables nor the profile \(name) have a key, and instance roles are not supported",
                advice: "run aws configure, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
        }
    }

    private static func sections(_ path: String, home: String?) throws(CloudError) -> [String: [String: String]] {
        try AWSFile(DriverSettings.text(ofFile: path, home: home, setting: "profile") ?? "", path: path).sections
    }
}
