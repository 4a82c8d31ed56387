extension VolumeSpecification {
    /// Whether several instances may have it open.
    public var isShared: Bool { holder != nil }

    /// Returns the id under which the volume is kept for an instance that mounts it.
    public func id(for instance: InstanceID) -> VolumeRecord.ID {
        let keeper = holder.map { InstanceID(assembly: instance.assembly, component: $0, index: 0) }
        return VolumeRecord.ID(keeper ?? instance, name: name)
    }
}

extension ComponentSpecification {
    public var sharesVolumes: Bool { volumes?.contains(where: \.isShared) == true }

    /// Returns the ids of the volumes that one of its instances mounts.
    public func volumeIDs(of instance: InstanceID) -> [VolumeRecord.ID] { volumes?.map { $0.id(for: instance) } ?? [] }

    /// Returns the id of its volume of this name.
    public func volumeID(_ name: String, of instance: InstanceID) -> VolumeRecord.ID {
        volumes?.first { $0.name == name }?.id(for: instance) ?? VolumeRecord.ID(instance, name: name)
    }

    /// Whether a run can change data that outlasts it, in a volume or at a path of its node.
    public var writesData: Bool {
        let mounts = container?.mounts ?? []
        return mounts.contains { $0.isWritable == true && ($0.volume != nil || $0.isDataOfNode) }
            || (volumes ?? []).contains { $0.isReadOnly != true && isMountedWhole($0) }
    }

    /// Whether a new volume gets Docker's mode, 0755. Named and shared volumes do, and so do all volumes of a compose
    /// service, which is recognised by `inherits`.
    public func opensToAllUsers(_ volume: VolumeSpecification) -> Bool {
        guard let container else { return false }
        return volume.isNamed == true || volume.isShared || container.inherits != nil
    }

    /// Whether the whole volume is mounted at its own path. If it has no `path` and `mounts` names it, the container sees it
    /// only at those mounts.
    public func isMountedWhole(_ volume: VolumeSpecification) -> Bool {
        volume.path != nil || container?.mounts?.contains { $0.volume == volume.name } != true
    }
}

extension MountSpecification {
    fileprivate var isDataOfNode: Bool { nodePath.map { !Self.engineSockets.contains($0) } ?? false }
}

extension AssemblySpecification {
    /// Returns the components that shared volumes tie to one node with this one, itself included; none if it shares nothing.
    public func volumeGroup(of component: ComponentSpecification) -> [ComponentSpecification] {
        guard component.sharesVolumes else { return [] }
        var users: [String: [Int]] = [:]
        for (index, other) in components.enumerated() {
            for volume in other.volumes ?? [] where volume.isShared { users[volume.name, default: []].append(index) }
        }
        var (found, waiting) = (Set<Int>(), [component])
        while let next = waiting.popLast() {
            for volume in next.volumes ?? [] where volume.isShared {
                let new = (users.removeValue(forKey: volume.name) ?? []).filter { found.insert($0).inserted }
                waiting += new.map { components[$0] }
            }
        }
        return found.sorted().map { components[$0] }
    }

    /// Makes each shared or named volume find the data that it has had under another component.
    ///
    /// - Parameter holders: for a volume's name, the components under whose instance 0 there is data, the likeliest first.
    public mutating func keepVolumes(of holders: [String: [String]]) {
        var users: [String: Set<String>] = [:]
        var others: [String: Set<String>] = [:]
        for component in components {
            for volume in component.volumes ?? [] {
                if volume.isShared || volume.isNamed == true {
                    users[volume.name, default: []].insert(component.name)
                } else {
                    others[volume.name, default: []].insert(component.name)
                }
            }
        }
        for (index, component) in components.enumerated() {
            for (position, volume) in (component.volumes ?? []).enumerated() {
                guard users[volume.name]?.contains(component.name) == true,
                    let holder = holders[volume.name]?.first(where: { others[volume.name]?.contains($0) != true }),
                    volume.isShared || holder != component.name
                else { continue }
                components[index].volumes?[position].holder = holder
            }
        }
    }

    /// Lets a component that has taken volumes over read the backups that their former saver has made in the same place.
    package mutating func inheritBackups(from current: AssemblySpecification) {
        func saved(by component: ComponentSpecification) -> Set<VolumeRecord.ID> {
            let first = InstanceID(assembly: name, component: component.name, index: 0)
            return Set(component.backedUpVolumes.map { component.volumeID($0.name, of: first) })
        }
        for (index, component) in components.enumerated() where component.backup != nil {
            let own = saved(by: component)
            let savers = current.components.filter {
                $0.backup?.to == component.backup?.to && !saved(by: $0).isDisjoint(with: own)
            }
            var seen: Set<String> = [component.name]
            let names = savers.flatMap { [$0.name] + ($0.backup?.formerComponents ?? []) }
            let former = names.filter { seen.insert($0).inserted }.prefix(BackupSpecification.mostFormerComponents)
            components[index].backup?.formerComponents = former.isEmpty ? nil : Array(former)
        }
    }

    /// Keeps a named volume shared when a single instance is left to use it. The data is the same either way, and a change
    /// would replace that instance's run.
    public mutating func keepSharing(of current: AssemblySpecification) {
        for (index, component) in components.enumerated() where component.count <= 1 {
            // A component with an archive, a primary or a scaling policy cannot have a shared volume, so it is skipped.
            let isScaled = policies?.contains { $0.scale != nil && $0.components.contains(component.name) } == true
            guard component.archive == nil, component.primary == nil, !isScaled else { continue }
            let former = current.component(component.name)?.volumes ?? []
            for (position, volume) in (component.volumes ?? []).enumerated() {
                guard volume.isNamed == true, !volume.isShared,
                    former.contains(where: { $0.name == volume.name && $0.holder == component.name })
                else { continue }
                components[index].volumes?[position].holder = component.name
            }
        }
    }

    func checkSharedVolumes() throws(SpecificationComplaint) {
        var holders: [String: String] = [:]
        var savers: [String: String] = [:]
        for component in components {
            for volume in component.volumes ?? [] {
                guard let holder = volume.holder else { continue }
                let field = "volumes.\(volume.name)"
                try component.require(
                    Names.complaint(about: holder) == nil && holders[volume.name, default: holder] == holder, field,
                    "is kept under an invalid name, or under two; launch with megam")
                holders[volume.name] = holder
                try component.require(
                    self.component(holder)?.volumes?.contains { $0.name == volume.name && !$0.isShared } != true, field,
                    "is shared, but \(holder) has it as its own; write `shared: true` there too")
                guard component.backedUpVolumes.contains(where: { $0.name == volume.name }) else { continue }
                let other = savers.updateValue(component.name, forKey: volume.name)
                try component.require(
                    other == nil, "backup.volumes",
                    "\(other ?? "") backs up the shared volume \(volume.name) already; list only the other volumes here"
                )
            }
        }
    }
}
