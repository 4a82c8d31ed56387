/// The constructors of the causes that only incidents and the forecast of a loss have.
extension Cause {
    package static func routeWithoutInstances(address: String, component: String, assembly: String) -> Cause {
        Cause(.routeWithoutInstances, component: component, name: address, names: [assembly])
    }

    /// - Parameter instance: nil for the cluster's own backup.
    package static func backupOverdue(instance: InstanceID?, time: Timestamp) -> Cause {
        Cause(.backupOverdue, instance: instance, time: time)
    }

    /// Returns the trouble of a component's own backups; nil if they are fine, or say nothing yet.
    package static func trouble(of own: OwnBackups, at now: Timestamp) -> Cause? {
        if let fault = own.fault { return Cause(.ownBackupFailed, instance: own.instance, detail: fault) }
        guard let until = own.until, abs(now.milliseconds - until.milliseconds) > OwnBackups.mostLagMilliseconds else {
            return nil
        }
        if until > now {
            return Cause(
                .ownBackupFailed, instance: own.instance, detail: "it names a time in the future; check its clock")
        }
        return Cause(.ownBackupBehind, instance: own.instance, time: until)
    }

    package static func reportsFault(of run: some PlacedInstance, detail: String) -> Cause {
        Cause(.reportsFault, instance: run.instance, node: run.node, detail: detail)
    }

    /// - Parameter hosts: the first of the `count` machines on which it fails.
    package static func controllerFailing(_ controller: ControllerKind, on hosts: [String], count: Int, detail: String?)
        -> Cause
    {
        var cause = Cause(.controllerFailing, name: controller.rawValue, names: hosts, count: count, detail: detail)
        // Release 0.4 does not know the kind, and shows this text.
        cause.text = cause.fact
        return cause
    }

    /// - Parameter assembly: nil for the cluster's own backup.
    package static func drillFailed(of assembly: String?, time: Timestamp, detail: String?) -> Cause {
        var cause = Cause(.drillFailed, name: assembly, time: time, detail: detail)
        // Release 0.4 does not know the kind, and shows this text.
        cause.text = cause.fact
        return cause
    }

    package static func gitFailed(of assembly: String, detail: String) -> Cause {
        var cause = Cause(.gitFailed, name: assembly, detail: detail)
        // Release 0.4 does not know the kind, and shows this text.
        cause.text = cause.fact
        return cause
    }

    package static func pushFailed(of assembly: String, detail: String) -> Cause {
        var cause = Cause(.pushFailed, name: assembly, detail: detail)
        // Release 0.5 does not know the kind, and shows this text.
        cause.text = cause.fact
        return cause
    }

    package static func offsiteFailed(node: String?, detail: String) -> Cause {
        Cause(.offsiteFailed, node: node, detail: detail)
    }

    package static func diskFilling(node: String, _ disk: FullDisk) -> Cause {
        Cause(
            .diskFilling, node: node, name: disk.lacksInodes ? "inodes" : "disk space", capacity: disk.capacity,
            detail: disk.path)
    }

    package static func storeNearQuota(used: Int64, capacity: Int64) -> Cause {
        var cause = Cause(.storeNearQuota, capacity: capacity)
        cause.used = used
        return cause
    }

    package static func noSpareVoter(silent names: [String], count: Int, total: Int) -> Cause {
        Cause(.noSpareVoter, names: names, count: count, total: total)
    }

    package static func memberSick(node: String) -> Cause { Cause(.memberSick, node: node) }

    package static func memberCutOff(node: String) -> Cause { Cause(.memberCutOff, node: node) }

    package static func memberSilent(node: String) -> Cause { Cause(.memberSilent, node: node) }

    package static func quorumLost(count: Int, total: Int) -> Cause { Cause(.quorumLost, count: count, total: total) }

    package static func cloudRefuses(name: String, detail: String) -> Cause {
        Cause(.cloudRefuses, name: name, detail: detail)
    }
}
