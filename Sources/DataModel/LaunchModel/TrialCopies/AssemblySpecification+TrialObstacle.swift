extension AssemblySpecification {
    /// The first reason why it cannot be copied; nil if it can. The assemblies that it binds are judged by themselves.
    public var trialObstacle: TrialProblem? {
        for component in components where component.schedule == nil {
            guard let reason = component.obstacle(toCopyOf: name) else { continue }
            return TrialProblem(.notCopyable, "\(component.name) \(reason)", component: component.name)
        }
        return nil
    }
}

extension ComponentSpecification {
    /// Returns the end of a sentence that begins with the component's name.
    fileprivate func obstacle(toCopyOf assembly: String) -> String? {
        guard let container else { return "is a process, and so uses its node's network" }
        if container.network == .host { return "uses its node's network" }
        for mount in container.mounts ?? [] where !mount.isTimeZone {
            guard let path = mount.nodePath else { continue }
            if MountSpecification.engineSockets.contains(path) { return "mounts the container engine's socket" }
            return "mounts a path of its node"
        }
        if let power = container.options?.powers.first(where: { $0.permission == .privileged }) {
            return "needs the permission privileged for options.\(power.field)"
        }
        let stored = "\(Keys.application(assembly))secrets/"
        for secret in secrets ?? [] where secret.source == .file || !secret.location.hasPrefix(stored) {
            return "reads \(secret.variable) from a file of its node or a key of the store"
        }
        if archive?.place == .elsewhere { return "has the keys of its archive among its variables" }
        if hasArchive, !restoresIntoCopies { return "has an archive, and no variable \(TrialContract.sourceVariable)" }
        return nil
    }
}
