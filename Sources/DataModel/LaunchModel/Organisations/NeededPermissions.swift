extension ComponentSpecification {
    /// The fields that need a permission in a secure cluster, by their names in the file.
    public func neededPermissions(assembly: String) -> [(field: String, permission: Permission)] {
        var needed: [(field: String, permission: Permission)] = []
        if let user { needed.append(("user", kind == .container ? .containerEngine : .user(user))) }
        // On the node's network the packet filter can stop only the assembly's own user.
        if user != nil, container?.network == .host { needed.append(("user", .metadata)) }
        if container?.options?.capAdd != nil, container?.network == .host {
            needed.append(("options.cap-add", .metadata))
        }
        for (field, hook) in container?.options?.hooks ?? [] where hook.user != nil {
            needed.append(("options.\(field).user", .containerEngine))
            if container?.network == .host { needed.append(("options.\(field).user", .metadata)) }
        }
        // Naming an image by its id needs a permission, because Docker finds any image by the start of its id, even one that
        // another organisation has built.
        if let container, ImageName(container.image).isID { needed.append(("image", .containerEngine)) }
        if pendingBuild != nil { needed.append(("build", .containerEngine)) }
        for mount in container?.mounts ?? [] where mount.nodePath != nil && !mount.isTimeZone {
            needed.append(("mounts.\(mount.path)", .privileged))
        }
        needed += container?.options?.powers.map { ("options.\($0.field)", $0.permission) } ?? []
        for secret in secrets ?? [] {
            if secret.source == .file {
                needed.append(("secrets.\(secret.variable).file", .nodeFiles))
            } else if !secret.location.utf8.starts(with: Keys.application(assembly).utf8) {
                needed.append(("secrets.\(secret.variable).key", .outsideKeys))
            }
        }
        // The engine publishes a bridge's ports as root, so the kernel's own rule for low ports does not apply.
        for port in ports ?? [] where container?.network == .bridge && (port.number ?? port.lowest ?? .max) < 1_024 {
            needed.append(("ports.\(port.name)", .containerEngine))
        }
        return needed
    }

    /// Whether only the node's network keeps this container from running as its image's user. The packet filter knows a
    /// container there by its user alone, and root is the node's own.
    public func needsBridgeForImageUser(granted: Permissions) -> Bool {
        container?.network == .host && granted.allows(.containerEngine) && !granted.allows(.metadata)
    }

    /// Returns a cause for each field whose permission is not granted.
    ///
    /// - Parameter organisation: nil if the caller does not know it, as an agent does not.
    public func missingPermissions(assembly: String, organisation: String?, granted: Permissions) -> [Cause] {
        neededPermissions(assembly: assembly).filter { !granted.allows($0.permission) }.map { need in
            Cause.permissionMissing(
                component: name, field: need.field.shortened, name: need.permission.rawValue.shortened,
                organisation: organisation)
        }
    }
}
