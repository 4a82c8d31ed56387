import Glibc

/// The runs whose directories are in one folder.
public struct RunListing: Sendable {
    /// The runs that can be adopted, sorted by path.
    public var runs: [RunDirectory] = []
    /// The other directories, sorted by path. The caller should report and remove them.
    public var damaged: [DamagedRun] = []
}

/// A directory that is not a run's, or whose files cannot be read.
public struct DamagedRun: Sendable {
    /// The absolute path.
    public let path: String
    /// Why it cannot be adopted.
    public let reason: GuardError

    /// Removes the directory. If the file `guard` names a live guard, this first kills it and the processes with its
    /// marker. A caller that knows the run's ID should call `RunDirectory.sweep(runID:)` before.
    public func remove() throws(GuardError) {
        if let record = try? RunDirectory.record("guard", in: path), let identity = try? ProcessIdentity(record),
            let descriptor = identity.open()
        {
            close(descriptor)
            let marker = Array("\(RunSpecification.marker)=".utf8)
            let environment = try readFile("/proc/\(identity.pid)/environ") ?? []
            identity.signal(SIGKILL)
            if let variable = environment.split(separator: 0).first(where: { $0.starts(with: marker) }) {
                try RunDirectory.sweep(runID: String(decoding: variable.dropFirst(marker.count), as: UTF8.self))
            }
        }
        try RunDirectory.removeFiles(path)
    }
}

extension RunDirectory {
    /// Lists the runs in `folder`, which should contain nothing else. Throws only if the folder cannot be listed.
    public static func list(in folder: String) throws(GuardError) -> RunListing {
        let folder = absolute(folder)
        var listing = RunListing()
        for name in try names(in: folder).sorted() {
            let path = "\(folder)/\(name)"
            do throws(GuardError) {
                listing.runs.append(try RunDirectory(adopting: path))
            } catch {
                listing.damaged.append(DamagedRun(path: path, reason: error))
            }
        }
        return listing
    }
}
