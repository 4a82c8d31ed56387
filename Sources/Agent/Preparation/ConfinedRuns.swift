import Glibc
import Guard
import LaunchModel
import LocalNode

extension DataDirectory {
    /// Whether another instance of the assembly runs here as this user.
    func hasRun(as user: uid_t, beside instance: InstanceID) -> Bool {
        let others = tokens().keys.filter { $0.assembly == instance.assembly && $0 != instance }
        return others.flatMap(runs(of:)).contains { key in
            guard case .running(let pid, _, _)? = try? RunDirectory(adopting: run(key)).status() else { return false }
            var status = stat()
            return stat("/proc/\(pid)", &status) == 0 && status.st_uid == user
        }
    }
}
