import ChildProcess
import CloudModel
import Foundation

/// The kind `local`: containers with systemd on this host. The program in cluster/megam-local makes them.
package enum LocalCloud: ProvisionerKind {
    package static let settings = [
        CloudSetting("directory", "The folder of the machines' disks. Default: /var/lib/megam-local."),
        CloudSetting("image-directory", "The folder in which the image is built. Default: /var/cache/megam-local."),
        CloudSetting("default-image", "debian-12 (the default) or debian-13; with -bare it lacks gulp's dependencies."),
        CloudSetting("files", "A folder whose files are copied into the root of each new machine."),
        CloudSetting("allow-from", "The IPv4 ranges that reach SSH and the page. Default: all."),
        CloudSetting("routes-from", "The IPv4 ranges that reach the ingress nodes. Default: all."),
        CloudSetting("subnet", "The machines' private IPv4 network. Default: 10.213.0.0/24."),
        CloudSetting("internet", "With true, the machines reach other networks by NAT. Default: false."),
        CloudSetting("token", "The secret with which a machine creates others. Default: a random one.", isSecret: true),
    ]

    package static func discover(given: [String: String], environment: [String: String]) throws(CloudError)
        -> (settings: [String: String], credentials: CloudCredentials)
    {
        var settings = given
        // Root on the host needs no token. The host accepts it from inside once root has created a machine with it.
        let random = (0..<4).map { _ in String(UInt64.random(in: .min ... .max), radix: 36) }.joined()
        let token = settings.removeValue(forKey: "token") ?? random
        return (settings, CloudCredentials(["token": token]))
    }

    package static func provisioner(
        settings: [String: String], credentials: CloudCredentials, owner: CloudOwner, environment: [String: String]
    ) throws(CloudError) -> any Provisioner {
        let habits = CloudTiming(listingDelaySeconds: 0, pollSeconds: 1, burst: 4, changesPerMinute: 60)
        var driver = CommandProvisioner(
            program: program, habits: habits, settings: settings, credentials: credentials, owner: owner,
            environment: environment)
        // The first use builds the image, which takes minutes and is announced on standard error.
        driver.process.timeout = .seconds(1_800)
        driver.process.sharesStandardError = true
        return driver
    }

    /// The program of the checkout in which this executable was built, or else that of its installation.
    private static var program: String {
        let executable = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
        let folders = executable.split(separator: "/").dropLast()
        var candidates = [folders.dropLast() + ["share", "megam", "local"]]
        if let build = folders.lastIndex(where: { $0.hasPrefix(".build") }) {
            candidates.insert(folders[..<build] + ["cluster", "megam-local"], at: 0)
        }
        let paths = candidates.map { "/" + $0.joined(separator: "/") + "/megam-local" }
        return paths.first(where: FileManager.default.isExecutableFile) ?? "/usr/share/megam/local/megam-local"
    }
}
