import CloudModel
import TextParsing

/// # Provisioners: the driver of each kind of cloud
///
/// Programs reach the drivers only through this module. A new driver needs a line in `drivers`.
package enum Provisioners {
    private static var drivers: [Cloud.Kind: any ProvisionerKind.Type] {
        [
            .command: CommandCloud.self, .local: LocalCloud.self, .ec2: EC2.self, .openstack: OpenStack.self,
            .libvirt: Libvirt.self,
        ]
    }

    /// A cloud that is added again keeps these unless they are given, so a new key opens no port of running machines.
    private static let lastingSettings = ["allow-from", "routes-from", "public-addresses"]

    /// Returns the driver's type, which also lists its settings.
    package static func kind(_ kind: Cloud.Kind) throws(CloudError) -> any ProvisionerKind.Type {
        guard let driver = drivers[kind] else {
            throw CloudError(.setting, "kind", detail: "no driver for \(kind.rawValue)", advice: "choose another kind")
        }
        return driver
    }

    /// Completes the settings that a person has given, and finds the credentials. It calls no cloud.
    ///
    /// - Parameters:
    ///   - given: settings and secrets. An unknown name is refused.
    ///   - environment: that person's variables. A server passes none, so that it never lends its own credentials.
    package static func discover(
        _ name: String, kind: Cloud.Kind, given: [String: String], environment: [String: String]
    ) throws(CloudError) -> (cloud: Cloud, credentials: CloudCredentials) {
        let driver = try self.kind(kind)
        let known = driver.settings.map(\.name)
        // The settings of a command are its own affair.
        if kind != .command, let unknown = given.keys.sorted().first(where: { !known.contains($0) }) {
            let nearest = Spelling.nearest(to: unknown, among: known).map { "did you mean \($0)?" }
            throw CloudError(
                .setting, unknown, detail: "\(kind.rawValue) has no such setting",
                advice: nearest ?? "its settings are \(known.joined(separator: ", "))")
        }
        var found = try driver.discover(given: given, environment: environment)
        for name in lastingSettings where given[name] == "" { found.settings[name] = "" }
        return (Cloud(name: name, kind: kind, settings: found.settings), found.credentials)
    }

    /// Marks a person's own variables, with which a driver may run `aws` for credentials. A server must never call this.
    package static func personal(_ environment: [String: String]) -> [String: String] {
        environment.merging([EC2.personVariable: "true"]) { $1 }
    }

    /// Whether a cluster's cloud stays on its role when it is added again. It then needs no discovery.
    ///
    /// - Parameter given: settings and secrets.
    package static func keepsRole(of former: Cloud, given: [String: String]) -> Bool {
        former.kind == .ec2 && EC2.keepsRole(of: former.settings, given: given)
    }

    /// Returns the cloud that a cluster stores for a given one. It keeps its ranges, and on a role all its settings.
    ///
    /// - Parameter isServer: refuses a request that would borrow this machine's role.
    package static func replacing(_ former: Cloud?, by given: Cloud, credentials: CloudCredentials, isServer: Bool)
        throws(CloudError) -> Cloud
    {
        let stored = (former?.kind == given.kind ? former?.settings : nil) ?? [:]
        var cloud = given
        if given.kind == .ec2 {
            cloud.settings = try EC2.replacing(stored, by: given.settings, credentials: credentials, isServer: isServer)
        }
        for name in lastingSettings {
            let value = given.settings[name] ?? stored[name]
            cloud.settings[name] = value == "" ? nil : value
        }
        // The user's own groups take the place of the ingress nodes' rules.
        if given.settings["security-groups"]?.isEmpty == false {
            cloud.settings["routes-from"] = given.settings["routes-from"]
        }
        return cloud
    }

    /// Makes a cloud's driver. It calls no cloud. Keep the driver, because it caches tokens and lookups.
    ///
    /// - Parameter credentials: the stored ones. With nil, as in an open cluster, they are found in `environment`.
    package static func provisioner(
        for cloud: Cloud, credentials: CloudCredentials?, owner: CloudOwner, environment: [String: String]
    ) throws(CloudError) -> any Provisioner {
        let driver = try kind(cloud.kind)
        var found = (settings: cloud.settings, credentials: credentials ?? CloudCredentials())
        if credentials == nil { found = try driver.discover(given: cloud.settings, environment: environment) }
        return try driver.provisioner(
            settings: found.settings, credentials: found.credentials, owner: owner, environment: environment)
    }
}
