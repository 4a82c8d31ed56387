import Foundation
import LaunchModel
import LocalNode
import TOSCALifecycle

/// The instance that a runner works for: its variables and its working directory.
struct Surroundings {
    let variables: [String: String]
    let instance: InstanceID
    let directory: String
    /// See `PlanInputs`. They are not among ``variables``, which every script inherits.
    private var scriptInputs: [String] = []

    init(_ variables: [String: String]) throws(AgentError) {
        guard let instance = variables["MEGAM_INSTANCE"].flatMap({ InstanceID($0) }),
            let files = variables["MEGAM_FILES"]
        else { throw AgentError("only an agent starts this command; launch a template with `megam launch`") }
        self.variables = variables.filter { !$0.key.hasPrefix(PlanInputs.variablePrefix) }
        (self.instance, directory) = (instance, files)
        while let piece = variables["\(PlanInputs.variablePrefix)\(scriptInputs.count)"] { scriptInputs.append(piece) }
    }

    var endpoints: [String] { (variables["MEGAM_ENDPOINTS"] ?? "").split(separator: ",").map(String.init) }

    func path(_ name: String) -> String { name.hasPrefix("/") ? name : "\(directory)/\(name)" }

    func identity(ports: [String]) -> HostRecord {
        var numbers: [String: Int] = [:]
        for name in ports { numbers[name] = variables["MEGAM_PORT_\(Names.variable(name))"].flatMap { Int($0) } }
        return HostRecord(
            instance: instance, place: variables["MEGAM_FENCING_TOKEN"] ?? "",
            launch: variables[LifecycleContract.launchVariable].flatMap { Int64($0) } ?? 0,
            address: variables["MEGAM_NODE_ADDRESS"] ?? "", ports: numbers)
    }

    /// Reads the plan with its inputs; nil if it does not exist.
    ///
    /// - Parameter deletes: such a run has the variables of the last run, and the plan may be a later one.
    func readPlan(deletes: Bool) throws(AgentError) -> HostPlan? {
        try read(LifecycleLayout.plan, format: \HostPlan.format) { json in
            PlanInputs.restore(scriptInputs, in: json) ?? (deletes ? PlanInputs.restore(nil, in: json) : nil)
        }
    }

    /// Reads the plan or the journal; nil if it does not exist.
    func read<Value: Record>(
        _ name: String, format: KeyPath<Value, Int>, completed: ([UInt8]) -> [UInt8]? = { $0 }
    ) throws(AgentError) -> Value? {
        guard let bytes = try readSmallFile(path(name), limitBytes: 64 << 20) else { return nil }
        guard let json = completed(bytes), let value = try? Value(json: json),
            value[keyPath: format] <= LifecycleLayout.format
        else {
            throw AgentError("\(path(name)) is damaged or of a newer release; upgrade gulpd, or move the instance")
        }
        return value
    }

    /// Takes the directory for this process, because an instance may return while its `delete` still runs.
    func lock(waits: Bool) throws(AgentError) {
        let name = path("\(LifecycleLayout.folder)/lock")
        let file = open(name, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0, lockf(file, waits ? F_LOCK : F_TLOCK, 0) == 0 else { throw AgentError(cannot: "lock", name) }
    }

    /// Links each volume to its location. It never replaces anything.
    func mount(_ mounts: [String: String]) throws(AgentError) {
        for (volume, location) in mounts where !isMounted(volume, at: location) {
            try? makeParents(of: location)
            guard symlink(volumePath(volume), path(location)) != 0 else { continue }
            let error = AgentError(cannot: "link the volume \(volume) to", path(location))
            throw AgentError("\(error); choose a free `location` that the agent may write, such as a relative one")
        }
    }

    func unmount(_ mounts: [String: String]) {
        for (volume, location) in mounts where isMounted(volume, at: location) { unlink(path(location)) }
    }

    func makeParents(of name: String) throws {
        try FileManager.default.createDirectory(
            at: URL(fileURLWithPath: path(name)).deletingLastPathComponent(), withIntermediateDirectories: true)
    }

    private func volumePath(_ volume: String) -> String { variables["MEGAM_VOLUME_\(Names.variable(volume))"] ?? "" }

    private func isMounted(_ volume: String, at location: String) -> Bool {
        (try? FileManager.default.destinationOfSymbolicLink(atPath: path(location))) == volumePath(volume)
    }
}
