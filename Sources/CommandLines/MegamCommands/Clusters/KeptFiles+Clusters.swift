import ClusterPlanning
import Foundation

extension KeptFiles<ClusterRecord> {
    /// Runs `work` unless another megam works on the cluster.
    func locking(_ name: String, _ work: () async throws -> Void) async throws {
        let path = try self.path(name, "lock")
        makeFolder()
        let file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else {
            throw CommandFailure(
                .failed,
                "\(path) cannot be written: \(String(cString: strerror(errno))); XDG_CONFIG_HOME names another place")
        }
        defer { close(file) }
        var status = stat()
        // The last holder may have deleted the file since it was opened.
        guard lockf(file, F_TLOCK, 0) == 0, fstat(file, &status) == 0, status.st_nlink > 0 else {
            throw CommandFailure(.failed, "another megam works on the cluster \(name); wait for it, or interrupt it")
        }
        defer { unlink(path) }
        try await work()
    }
}

extension Session {
    /// Notes a forgotten or retired node in this computer's record of its cluster of servers, if there is one.
    ///
    /// A failure does no harm: `megam nodes add` learns the same from the cluster.
    func noteDeparture(of node: String) async {
        guard let files = try? KeptFiles<ClusterRecord>("clusters", environment),
            let login = try? LoginFile(environment)?.read(), login.gateway == gateway?.address.description,
            let name = try? files.list().first(where: {
                $0.servers != nil && (try? files.path($0.name, "crt")) == login.cacert
            })?.name
        else { return }
        try? await files.locking(name) {
            guard var record = try files.read(name) else { return }
            record.noteDeparture(of: node)
            try files.write(record.json, to: files.path(name))
        }
    }
}
