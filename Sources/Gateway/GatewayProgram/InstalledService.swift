import Foundation
import StandardLog
import Waiting

/// The gateway that systemd runs on this machine, as cluster/megam-gateway.service describes it.
///
/// Tests/Layout/test_installed_service.py compares the user and the paths with that unit.
enum InstalledService {
    private static let settingsFile = "/etc/default/megam-gateway"

    /// The shell reads the settings, because only root may. The service's user opens the database, because the service
    /// could not write to files that root has created beside it.
    private static let script = """
        set -af
        MEGAM_GATEWAY_DATABASE=/var/lib/megam-gateway/gateway.db
        . \(settingsFile)
        cd /
        PATH=$PATH:/usr/sbin:/sbin
        exec runuser -u megam-gateway -- "$0" login-link --as-service $MEGAM_GATEWAY_FLAGS "$@"
        """

    /// The path of this program if it is the installed one, and nil for a developer's build.
    static var program: String? {
        let files = FileManager.default
        guard files.fileExists(atPath: settingsFile),
            let path = try? files.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        else { return nil }
        return ["/usr/bin/megam-gateway", "/usr/local/bin/megam-gateway"].contains(path) ? path : nil
    }

    /// Runs this `login-link` again, as the service's user and with its settings. Returns only by an error.
    static func repeatLoginLink(by program: String) throws {
        guard geteuid() == 0 else {
            throw Failure(
                description: "only root can read \(settingsFile); run sudo megam-gateway login-link, or give --database"
            )
        }
        var typed = Array(CommandLine.arguments.dropFirst())
        if let index = typed.firstIndex(of: "login-link") { typed.remove(at: index) }
        let words: [String] = ["sh", "-c", script, program] + typed
        var arguments: [UnsafeMutablePointer<CChar>?] = []
        for word in words { arguments.append(strdup(word)) }
        arguments.append(nil)
        StandardLog.flush()
        // The threads of Swift's tasks block signals, so Ctrl-C would not reach the new program.
        var none = sigset_t()
        sigemptyset(&none)
        pthread_sigmask(SIG_SETMASK, &none, nil)
        execv("/bin/sh", arguments)
        throw Failure(description: "cannot run /bin/sh: \(String(cString: strerror(errno)))")
    }

    /// Throws unless the service has created its database. It may have been started just now.
    static func requireDatabase(at path: String) async throws {
        let isFound: Bool = try await poll(every: .milliseconds(200), atMost: .seconds(10)) {
            FileManager.default.fileExists(atPath: path)
        }
        guard isFound else {
            throw Failure(
                description: "the gateway of this machine has no database \(path) yet; start it by "
                    + "systemctl enable --now megam-gateway, or read journalctl -u megam-gateway")
        }
    }
}
