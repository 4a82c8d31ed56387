import Glibc
import LocalCredentials
import Synchronization

/// Starts gulpd again in the same process, as it was started at first. Its components run on under their guards.
package enum SelfRestart {
    private static let given = Mutex<(openFiles: rlimit, environment: [String: String])?>(nil)

    /// Notes the limit of open files and the environment. Call it before gulpd changes them.
    package static func prepare() {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return }
        given.withLock { $0 = (limit, SystemText.environment) }
    }

    /// Returns only by an error.
    static func perform() throws {
        if let (openFiles, environment) = given.withLock({ $0 }) {
            for (name, value) in environment where getenv(name) == nil { setenv(name, value, 0) }
            // Components get the limit with which gulpd was started.
            var limit = openFiles
            setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
        }
        try ProgramRestart.perform()
    }
}
