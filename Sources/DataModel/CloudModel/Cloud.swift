import LaunchRecords

/// A place where machines can be made. It holds nothing secret.
package struct Cloud: Record {
    package enum Kind: String, Codable, Sendable, CaseIterable {
        case libvirt, ec2, openstack, command, local
    }

    package var name: String
    package var kind: Kind
    /// The driver's settings, such as `region`. Each driver's ``ProvisionerKind/settings`` lists them.
    package var settings: [String: String]
    /// ``CloudFacts/account`` when the cloud was added.
    package var account: String?

    package init(name: String, kind: Kind, settings: [String: String] = [:]) {
        self.name = name
        self.kind = kind
        self.settings = settings
    }
}

/// The secrets with which a driver calls its cloud. Its description hides them.
package struct CloudCredentials: Record, CustomStringConvertible {
    package var values: [String: String]

    package init(_ values: [String: String] = [:]) { self.values = values }

    package var description: String { "credentials with \(values.keys.sorted())" }
}
