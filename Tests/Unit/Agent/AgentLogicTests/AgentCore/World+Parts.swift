import LaunchModel

@testable import AgentCore

/// The world's revisions, bindings, health checks, ports and volumes.
extension World {
    static func addParts(_ component: inout ComponentSpecification) {
        component.health = HealthCheck(.tcp)
        component.ports = [PortSpecification(name: "http")]
        component.volumes = [VolumeSpecification(name: "data")]
        component.binds = [Binding(component: "db"), Binding(component: "cache", onChange: .signal)]
    }

    mutating func reviseAssignment(of instance: InstanceID) {
        guard case .assigned(let token, var assignment) = assigned[instance] else { return }
        // Few values, so that a change is often taken back before the agent has carried it out.
        let value = Int.random(in: 1...3, using: &random)
        if chance(25) {
            (assignment.revision, assignment.component.command) = (value, value == 1 ? "serve" : "serve\(value)")
        } else if chance(20) {
            assignment.restart = (assignment.restart ?? 0) + 1
        } else if assignment.component.binds != nil {
            var bound = assignment.bound ?? [:]
            bound[chance(30) ? "db" : "cache"] = ["HOST": "\(value)"]
            (assignment.bound, assignment.boundVersion) = (bound, Int(revision))
        }
        assigned[instance] = .assigned(token: token, assignment)
        if isRegistered { inbox.append(.changed([instance: .assigned(token: token, assignment)])) }
    }

    mutating func probe(mayFail: Bool) {
        for key in checked.sorted() { inbox.append(.health(key, mayFail && chance(30) ? .unhealthy("no") : .healthy)) }
    }

    mutating func doPart(_ effect: Effect, mayFail: Bool) {
        switch effect {
        case .prepare(let order):
            check(living(order.key.instance).isEmpty && !isPreparing(order.key.instance), "\(order.key) is too early")
            slow.append(effect)
        case .cancelPreparation: seen.insert("cancelled")
        case .check(let key, _, let target):
            check(target != nil, "\(key) is checked without a port")
            checked.insert(key)
        case .endChecks(let key): checked.remove(key)
        case .rebind(let key, let rebinding):
            if mayFail, chance(20) { return inbox.append(.rebound(key, rebinding, false)) }
            runs[key]?.file = rebinding.bound
            if !rebinding.signals.isEmpty {
                runs[key]?.signalled = rebinding.bound
                seen.insert("signalled")
            }
            inbox.append(.rebound(key, rebinding, true))
        case .measureVolume(let key): inbox.append(.volumeMeasured(key, 0))
        default: slow.append(effect)
        }
    }

    func isPreparing(_ instance: InstanceID) -> Bool {
        slow.contains { if case .prepare(let order) = $0 { order.key.instance == instance } else { false } }
    }

    mutating func finishPreparation(_ order: Preparation, mayFail: Bool) {
        let instance = order.key.instance
        for key in order.volumes {
            if volumes[key] == nil, order.newVolumes.contains(key) {
                check(storedVolumes[key.id] == nil, "\(key.id) begins empty although the store knows it")
                volumes[key] = VolumeRecord(since: now.wall, token: order.key.token)
            }
            if let token = volumes[key]?.token, let destroyed = volumeOrders[.volumes(assembly: "hello")] {
                check(token > destroyed || order.key.token < destroyed, "\(order.key) gets a destroyed volume")
            }
            volumes[key]?.token = order.key.token
            inbox.append(.volumeOpened(key, volumes[key]))
            guard volumes[key] != nil else {
                seen.insert("missing")
                return inbox.append(.preparationFailed(instance, "missing"))
            }
        }
        if mayFail, chance(20) { return inbox.append(.preparationFailed(instance, "no secret")) }
        prepared[instance] = order
        inbox.append(.prepared(instance, ports: ["http": 61_000]))
    }

    mutating func orderDeletion(_ subject: Deletion.Subject) {
        revision += 1
        volumeOrders[subject] = revision
        if isRegistered { inbox.append(.changedDeletions([subject: revision])) }
    }

    /// A person orders a volume to be deleted, used or not, or the disk loses it while the agent is down.
    mutating func meddleWithVolume() {
        guard let id = storedVolumes.keys.sorted().randomElement(using: &random) else { return }
        if plan == nil, living(id.instance).isEmpty {
            volumes[VolumeKey(cluster: "c", id)] = nil
        } else {
            orderDeletion(.volume(id))
        }
    }

    private func isOrdered(_ id: VolumeRecord.ID, token: Int64) -> Bool {
        volumeOrders[.volume(id)] != nil || token < volumeOrders[.volumes(assembly: "hello")] ?? 0
    }

    mutating func removeVolume(_ key: VolumeKey, mayFail: Bool) {
        check(isOrdered(key.id, token: volumes[key]?.token ?? 0), "\(key.id) is deleted, and nobody ordered that")
        check(living(key.id.instance).isEmpty && !isPreparing(key.id.instance), "\(key.id) is deleted in use")
        if mayFail, chance(20) { return inbox.append(.volumeRemoved(key, false)) }
        volumes[key] = nil
        seen.insert("removed")
        inbox.append(.volumeRemoved(key, true))
    }

    mutating func writeVolumes() {
        think()
        guard let plan else { return }
        let records = plan.volumeRecords
        for (id, record) in storedVolumes where records[id] == nil {
            check(isOrdered(id, token: record.token), "the store forgets \(id), and nobody ordered that")
        }
        storedVolumes = records
        inbox.append(.storedVolumes(records))
        for (subject, revision) in plan.carriedOut where volumeOrders[subject] == revision {
            volumeOrders[subject] = nil
            inbox.append(.changedDeletions([subject: nil]))
            guard case .volumes = subject else { continue }
            check(volumes.values.allSatisfy { $0.token > revision }, "the order was taken back, and a volume is left")
        }
    }

    mutating func checkStart(_ key: RunKey, _ assignment: Assignment) {
        guard assignment.component.hasVolumes else { return }
        let order = prepared.removeValue(forKey: key.instance)
        check(order?.key == key && order?.component == assignment.component, "\(key) starts without its preparation")
        check(storedVolumes[.init(key.instance, name: "data")]?.token == key.token, "\(key) starts unpinned")
    }

    mutating func checkSettled(_ key: RunKey, _ wanted: Assignment) {
        let (run, report) = (runs[key], plan?.reports[key.instance])
        check(run?.assignment.component == wanted.component, "\(key) is of another revision")
        check(run?.assignment.restart == wanted.restart, "\(key) was not restarted")
        check(run?.assignment.bound?["db"] == wanted.bound?["db"], "\(key) has an old environment")
        check(run?.file ?? [:] == wanted.bound ?? [:], "\(key) has an old file of bindings")
        check(run?.signalled?["cache"] == wanted.bound?["cache"], "\(key) has missed a signal")
        check(report?.generation == wanted.generation, "\(key) reports another generation")
        let reported = [report?.revision, report?.restart, report?.boundVersion]
        check(reported == [wanted.revision, wanted.restart, wanted.boundVersion], "\(key) reports \(reported)")
    }
}
