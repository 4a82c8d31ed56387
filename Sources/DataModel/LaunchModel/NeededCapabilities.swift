extension ComponentSpecification {
    /// The fields in use that release 0.2 would drop, by their names in the file. Every supported release knows them all, so
    /// only users of the library call this.
    public var neededCapabilities: [(field: String, capability: Capability)] {
        var needed: [(field: String, capability: Capability)] = []
        if isJob == true { needed.append(("kind", .trials)) }
        if update?.stableForMilliseconds != nil { needed.append(("update.stable-for", .trials)) }
        if health?.host != nil { needed.append(("health.host", .healthHeaders)) }
        if health?.headers != nil { needed.append(("health.headers", .healthHeaders)) }
        if requirements.machine != nil { needed.append(("requirements.machine", .ownMachines)) }
        if scriptInputs != nil {
            needed += [("secret inputs", .scriptInputsInEngine), ("secret inputs", .scriptInputs)]
        }
        if backup != nil { needed += [("backup", .backupsInEngine), ("backup", .backups)] }
        if backup?.isOffsite == true { needed += [("backup.to", .upkeep), ("backup.to", .offsite)] }
        if archive != nil { needed += [("archive", .archivesInEngine), ("archive", .archives)] }
        if processLimits != nil { needed.append(("limits", .limitsInEngine)) }
        if routes != nil { needed.append(("routes", .routes)) }
        if hasNewerRoutes { needed += [("routes", .routeRulesInEngine), ("routes", .routeRules)] }
        if container?.imageBuild != nil { needed += [("build", .buildsInEngine), ("build", .builds)] }
        if let field = container?.imageBuild?.newerField { needed += [(field, .buildKitInEngine), (field, .buildKit)] }
        if runsPlaybooks == true { needed.append(("playbooks", .playbooks)) }
        if runsWorkflows == true { needed += [("workflows", .workflows), ("workflows", .workflowsInEngine)] }
        if schedule != nil { needed += [("schedule", .schedulesInEngine), ("schedule", .schedules)] }
        if let field = hasNames == true ? "names" : templatedVariables != nil ? "env" : newerContainerField {
            needed += [(field, .namesInEngine), (field, .names)]
        }
        if let field = fieldOfRelease04 { needed += [(field, .composeFieldsInEngine), (field, .composeFields)] }
        if let field = fieldOfPrimaries { needed += [(field, .primariesInEngine), (field, .primaries)] }
        if let field = fieldOfHooksAndPorts { needed += [(field, .hooksAndPortsInEngine), (field, .hooksAndPorts)] }
        if container?.networkOwner != nil || container?.hasNoNetwork == true {
            needed += [("network", .networkModesInEngine), ("network", .networkModes)]
        }
        return needed
    }

    /// A terminal, an open input, a file's mode, `cpu-shares` and `no-scratch` are not among these. Release 0.4 launched such
    /// files without them, and must go on doing so.
    private var fieldOfHooksAndPorts: String? {
        if let first = container?.options?.hooks.first { return "options.\(first.field)" }
        if ports?.contains(where: { $0.choices != nil }) == true { return "ports" }
        return portsOpenedByRoutes.isEmpty ? nil : "expose"
    }

    private var fieldOfPrimaries: String? {
        if primary != nil { return "primary" }
        if offer != nil { return "offer" }
        return binds?.contains { $0.ownProvider != $0.component } == true ? "binds" : nil
    }

    /// The first field that release 0.3 would drop or refuse. Fields without which the component still runs, such as
    /// `inherit`, do not count.
    private var fieldOfRelease04: String? {
        if volumes?.contains(where: { $0.isShared || $0.isReadOnly == true || $0.content != nil }) == true {
            return "volumes"
        }
        if container?.mounts?.contains(where: { $0.volume != nil || $0.nodePath != nil }) == true { return "mounts" }
        if ports?.count ?? 0 > Self.maximumParts { return "ports" }
        if update?.order != nil { return "update.order" }
        return container?.options == nil ? nil : "options"
    }
}
