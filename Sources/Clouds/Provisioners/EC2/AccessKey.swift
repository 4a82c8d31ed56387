import CloudModel
import Foundation
import TextParsing

/// A key that signs calls: an IAM user's, or that of a session.
struct AccessKey: Equatable, Sendable {
    /// The three parts of a key, as settings and in a profile. A variable has the profile's name in upper case.
    static let names = [
        "access-key-id": "aws_access_key_id", "secret-access-key": "aws_secret_access_key",
        "session-token": "aws_session_token",
    ]

    let id: String
    let secret: String
    let sessionToken: String?
    /// The seconds since 1970, if the key's source names them.
    let expiry: Int?

    static func isGiven(in settings: DriverSettings) -> Bool { names.keys.contains { settings[$0] != nil } }

    init(_ settings: DriverSettings, expiry: String? = nil) throws(CloudError) {
        func word(_ name: String) throws(CloudError) -> String {
            guard let value = settings[name] else {
                throw CloudError(
                    .setting, name, detail: "it has no value",
                    advice: "give a key's id and its secret together, in the same place")
            }
            guard value.utf8.allSatisfy({ (0x21...0x7e).contains($0) }), value.first != "\"", value.first != "'" else {
                throw CloudError(
                    .setting, name, detail: "it has a space, a quote or a character that is not ASCII",
                    advice: "write the value alone, without quotes or a comment")
            }
            return value
        }
        id = try word("access-key-id")
        secret = try word("secret-access-key")
        sessionToken = settings["session-token"] == nil ? nil : try word("session-token")
        self.expiry = expiry.flatMap { try? TimeText.date($0) }.map { Int($0.span.lowerBound / 1000) }
    }

    /// Reads the answer of `aws` or of the metadata service. It gives no reason for nil, which might quote a secret.
    init?(json: [UInt8]) {
        guard let fields = (try? JSONSerialization.jsonObject(with: Data(json))) as? [String: Any] else { return nil }
        var parts = DriverSettings([:])
        parts["access-key-id"] = fields["AccessKeyId"] as? String
        parts["secret-access-key"] = fields["SecretAccessKey"] as? String
        parts["session-token"] = (fields["SessionToken"] ?? fields["Token"]) as? String
        try? self.init(parts, expiry: fields["Expiration"] as? String)
    }
}
