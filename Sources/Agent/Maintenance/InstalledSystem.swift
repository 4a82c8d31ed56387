import Foundation
import LaunchModel

/// Reads the state of the machine's packages.
enum InstalledSystem {
    private static let rebootMark = "/run/reboot-required"

    /// The modification times of dpkg's status, the reboot mark and /boot. While they stay the same, another survey would
    /// find nothing new.
    static var fingerprint: [Int] {
        ["/var/lib/dpkg/status", rebootMark, "/boot"].flatMap { path in
            var status = stat()
            return stat(path, &status) == 0 ? [status.st_mtim.tv_sec, status.st_mtim.tv_nsec] : [0, 0]
        }
    }

    /// Returns the versions of the project's packages that have their files on the disk.
    static func versions() async -> [String: String] {
        let format = "--showformat=${Package} ${db:Status-Status} ${Version}\\n"
        // With a name that it does not know, dpkg-query would fail. A pattern needs only one match.
        let output = (try? await Tool(words: ["dpkg-query", "--show", format, "[gm][ue][lg]*"]).run()) ?? []
        var versions: [String: String] = [:]
        for line in String(decoding: output, as: UTF8.self).split(separator: "\n") {
            let words = line.split(separator: " ").map(String.init)
            guard words.count == 3, !["not-installed", "config-files"].contains(words[1]) else { continue }
            if words[0] == PackageSet.agent || PackageSet.services.contains(words[0]) { versions[words[0]] = words[2] }
        }
        return versions
    }

    static func survey(runningBuild: String) async -> NodeSystem {
        var system = NodeSystem(build: runningBuild)
        system.services = await versions().filter { $0.key != PackageSet.agent }
        let kernels = (try? FileManager.default.contentsOfDirectory(atPath: "/boot")) ?? []
        let running = (try? String(contentsOfFile: "/proc/sys/kernel/osrelease", encoding: .utf8)) ?? ""
        if access(rebootMark, F_OK) == 0 || hasNewerKernel(than: running, among: kernels) { system.needsReboot = true }
        return system
    }

    /// Debian writes its mark only with unattended-upgrades, so a kernel that waits in /boot counts too.
    static func hasNewerKernel(than release: String, among files: [String]) -> Bool {
        let running = "vmlinuz-" + release.trimmingCharacters(in: .whitespacesAndNewlines)
        // Another flavour, such as cloud-amd64 beside amd64, is not what the machine boots.
        func flavour(_ name: String) -> [Substring] {
            name.split(separator: "-").filter { $0.first?.isNumber == false }
        }
        return files.contains(running)
            && files.contains {
                flavour($0) == flavour(running) && $0.compare(running, options: .numeric) == .orderedDescending
            }
    }
}
