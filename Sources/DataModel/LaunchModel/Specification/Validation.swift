extension AssemblySpecification {
    /// Returns the specification's first error; nil if it is valid.
    ///
    /// - Parameter name: what the key says its name is; nil when there is no key yet.
    public func complaint(named key: String? = nil) -> SpecificationComplaint? {
        if let text = Names.complaint(about: name) { return SpecificationComplaint(field: "name", text) }
        if let key, key != name {
            return SpecificationComplaint(field: "name", "\"\(name)\" is stored under the key of \"\(key)\"")
        }
        if components.isEmpty {
            return SpecificationComplaint(field: "components", "an assembly needs at least one component")
        }
        if let keepRevisions, keepRevisions < 2 {
            return SpecificationComplaint(field: "keep-revisions", "must be at least 2, so that a rollback is possible")
        }
        var seen: Set<String> = []
        for component in components {
            if let text = Names.complaint(about: component.name) {
                return SpecificationComplaint(field: "components", text)
            }
            guard seen.insert(component.name).inserted else {
                return SpecificationComplaint(field: "components", "there are two components \"\(component.name)\"")
            }
        }
        for component in components {
            if let complaint = component.complaint { return complaint }
            if let text = complaint(aboutBasesOf: component) {
                return SpecificationComplaint(component: component.name, field: "build", text)
            }
            for dependency in component.prerequisites + (component.awaitsStartOf ?? []) where !seen.contains(dependency)
            {
                return SpecificationComplaint(
                    component: component.name, field: component.field(naming: dependency),
                    "there is no component \"\(dependency)\"; the components are \(seen.sorted().joined(separator: ", "))"
                )
            }
        }
        if let complaint = nameComplaint ?? replicasComplaint ?? ownBindingComplaint { return complaint }
        let total = components.reduce(0) { $0 + $1.count }
        if total > Self.maximumInstances {
            return SpecificationComplaint(
                field: "components",
                "\(total) instances are more than \(Self.maximumInstances); divide them among several assemblies")
        }
        do { try checkSharedNetworks() } catch { return error }
        if let cycle = dependencyCycle {
            return SpecificationComplaint(
                component: cycle[0], field: component(cycle[0])?.field(naming: cycle[1 % cycle.count]) ?? "depends-on",
                "the components wait for each other: \((cycle + [cycle[0]]).joined(separator: " → ")); remove one of these"
            )
        }
        do { try checkSharedVolumes() } catch { return error }
        do { try checkRoutes() } catch { return error }
        do { try checkSchedules() } catch { return error }
        do { try checkPolicies() } catch { return error }
        return nil
    }

    private var ownBindingComplaint: SpecificationComplaint? {
        for component in components {
            guard let own = component.foreignBindings.first(where: { $0.assembly == name }) else { continue }
            return SpecificationComplaint(
                component: component.name, field: "binds", "\(own) is of this assembly; write \(own.component)")
        }
        return nil
    }

    /// Components that wait for each other in a ring, if some do.
    private var dependencyCycle: [String]? {
        let dependencies = Dictionary(components.map { ($0.name, $0.predecessors) }) { first, _ in first }
        var done: Set<String> = []
        for component in components where !done.contains(component.name) {
            // Search depth first with an explicit stack, because a file could make recursion arbitrarily deep.
            var path: [(name: String, next: Int)] = [(component.name, 0)]
            var onPath: Set<String> = [component.name]
            while let top = path.last {
                let following = dependencies[top.name] ?? []
                guard top.next < following.count else {
                    done.insert(top.name)
                    onPath.remove(top.name)
                    path.removeLast()
                    continue
                }
                path[path.count - 1].next += 1
                let next = following[top.next]
                if onPath.contains(next), let start = path.firstIndex(where: { $0.name == next }) {
                    return path[start...].map(\.name)
                }
                if !done.contains(next) {
                    path.append((next, 0))
                    onPath.insert(next)
                }
            }
        }
        return nil
    }
}

extension ComponentSpecification {
    /// The first problem of the component, apart from its relations to others.
    public var complaint: SpecificationComplaint? {
        func of(_ field: String, _ text: String) -> SpecificationComplaint {
            SpecificationComplaint(component: name, field: field, text)
        }
        if command.isEmpty, container == nil, kind == .process {
            return of("command", "a process needs a command to run")
        }
        if command.hasNul || arguments.contains(where: \.hasNul) {
            return of("command", "a command and its arguments cannot contain the character NUL")
        }
        for (variable, value) in environment.sorted(by: { $0.key < $1.key }) {
            if variable.isEmpty || variable.contains("=") || variable.hasNul || value.hasNul {
                return of("env", "\"\(variable)\" cannot be the name of a variable, or its value contains NUL")
            }
            if variable.hasPrefix("MEGAM_") || variable == "GULP_RUN", !isVariableOfPreview(variable) {
                return of("env", "\(variable) is set by the agent; choose a name that does not begin with MEGAM_")
            }
        }
        if let workingDirectory, !workingDirectory.hasPrefix("/") || workingDirectory.hasNul {
            return of("working-directory", "\"\(workingDirectory)\" must be an absolute path")
        }
        if let user, user.isEmpty || user.hasNul { return of("user", "must be the name or number of a user") }
        if !(0...AssemblySpecification.maximumInstances).contains(count) {
            return of("count", "\(count) is not between 0 and \(AssemblySpecification.maximumInstances)")
        }
        if !(0...1_000_000).contains(restart.attempts) {
            return of("restart.attempts", "\(restart.attempts) is not between 0 and 1000000")
        }
        if !(1...Self.longestMilliseconds).contains(restart.backoffMilliseconds) {
            return of("restart.backoff", "must be more than nothing and at most a day")
        }
        if !(0...Self.longestMilliseconds).contains(readyAfterMilliseconds) {
            return of("ready-after", "must be at most a day")
        }
        if !(0...Self.longestMilliseconds).contains(stopGraceMilliseconds) {
            return of("stop-grace", "must be at most a day")
        }
        if let stopSignal, StopSignal.number(of: stopSignal) == nil {
            return of("stop-signal", "\"\(stopSignal)\" is not one of \(StopSignal.known)")
        }
        if !(0...1_000_000_000).contains(requirements.resources.millicores) {
            return of("requirements.cores", "must not be negative, nor more than a million")
        }
        if !(0...(1 << 60)).contains(requirements.resources.memoryBytes) {
            return of("requirements.memory", "must not be negative, nor more than an exbibyte")
        }
        if let text = requirements.machine.flatMap(Names.complaint(about:)) { return of("requirements.machine", text) }
        do { try checkParts() } catch { return error }
        return nil
    }

    /// Returns the field that names a prerequisite.
    fileprivate func field(naming other: String) -> String {
        if dependsOn.contains(other) { return "depends-on" }
        return prerequisites.contains(other) ? "binds" : "network"
    }

    static let longestMilliseconds: Int64 = 86_400_000
}
