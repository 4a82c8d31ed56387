import ChildProcess
import CloudModel

/// The kind `command`: any executable that speaks the protocol. Settings that are not listed here are its own.
package enum CommandCloud: ProvisionerKind {
    package static let settings = [
        CloudSetting("program", "The absolute path of the executable, on every host that runs an engine or a gateway."),
        CloudSetting("secrets", "The names of the variables or settings that are credentials, separated by commas."),
        CloudSetting("timeout-seconds", "The program is killed after this time. Default: 120."),
        CloudSetting("listing-delay-seconds", "The longest time for which a new machine is not listed. Default: 60."),
        CloudSetting("poll-seconds", "The pause between two lists while a machine comes or goes. Default: 5."),
        CloudSetting("burst", "The number of machines that may be created at once. Default: 5."),
        CloudSetting("changes-per-minute", "The rate of creations after such a burst. Default: 60."),
    ]

    package static func discover(given: [String: String], environment: [String: String]) throws(CloudError)
        -> (settings: [String: String], credentials: CloudCredentials)
    {
        var settings = given
        var credentials = CloudCredentials()
        for name in Set((given["secrets"] ?? "").split { $0 == "," || $0 == " " }.map(String.init)).sorted() {
            guard let value = settings.removeValue(forKey: name) ?? environment[name] else {
                throw CloudError(
                    .setting, name, detail: "the setting secrets names it", advice: "export the variable \(name)")
            }
            credentials.values[name] = value
        }
        return (settings, credentials)
    }

    package static func provisioner(
        settings: [String: String], credentials: CloudCredentials, owner: CloudOwner, environment: [String: String]
    ) throws(CloudError) -> any Provisioner {
        guard let program = settings["program"], program.hasPrefix("/"), !program.utf8.contains(0) else {
            throw CloudError(.setting, "program", advice: "give an absolute path by --set program=/PATH")
        }
        func number(_ name: String, _ standard: Int, least: Int = 1) throws(CloudError) -> Int {
            guard let text = settings[name] else { return standard }
            guard let number = Int(text), (least...86_400).contains(number) else {
                throw CloudError(.setting, name, advice: "write a whole number from \(least) to 86400")
            }
            return number
        }
        let habits = try CloudTiming(
            listingDelaySeconds: number("listing-delay-seconds", 60, least: 0), pollSeconds: number("poll-seconds", 5),
            burst: number("burst", 5), changesPerMinute: number("changes-per-minute", 60))
        var driver = CommandProvisioner(
            program: program, habits: habits, settings: settings, credentials: credentials, owner: owner,
            environment: environment)
        driver.process.timeout = .seconds(try number("timeout-seconds", 120))
        return driver
    }
}
