/// Names ``Cause`` inside ``RevisionNote``, whose own type of that name hides it.
public typealias FailureCause = Cause

/// Says which revision of its assembly a specification is, and how it came about.
public struct RevisionNote: Record {
    public enum Cause: String, Codable, Sendable, CaseIterable {
        case launch, update, scale, policy, rollback
        /// A person has called an update off.
        case cancel
        /// The engine has gone back, because an update did not become healthy.
        case failure
    }
    /// Counts from 1.
    public var number: Int
    public var cause: Cause
    public var time: Timestamp
    /// `user@host`, the email of a login, or the engine's name.
    public var by: String?
    /// A gateway has checked the login of ``by``.
    public var verified: Bool?
    /// The revision whose content this one restores. Such a revision runs no completed job again.
    public var restores: Int?
    /// Why the engine went back.
    public var reason: String?
    /// The cause of ``reason``. Read it through ``failureCause``.
    public var failure: FailureCause?
    /// The revision before this one never had all its instances running, so a rollback passes over it.
    public var followsUnsettled: Bool?
    /// This update read the same file as the revision before it, so the store has no second copy.
    public var keepsFile: Bool?
    /// This update kept counts or policies that commands had set in place of those of the file.
    public var keepsChanges: Bool?
    /// This update only restarts these components.
    public var restarts: [String]?
    /// Release 0.4 had made routes' passwords from placeholders, and the engine has corrected this revision.
    public var passwordRepair: PasswordRepair?
    /// The commit that was deployed; nil for a revision from anything else, such as a rollback.
    public var commit: GitCommit?
    /// The commit of the files that it keeps or restores. The revision that has brought them may be pruned.
    public var inheritedCommit: GitCommit?

    public init(
        number: Int, cause: Cause, time: Timestamp, by: String? = nil, restores: Int? = nil, reason: String? = nil
    ) {
        self.number = number
        self.cause = cause
        self.time = time
        self.by = by
        self.restores = restores
        self.reason = reason
    }
}

/// Says which routes of a revision had a password that anybody could compute, and until when.
public struct PasswordRepair: Record {
    public var time: Timestamp
    /// The addresses of the first ten routes.
    public var routes: [String]

    public init(time: Timestamp, routes: [String]) {
        self.time = time
        self.routes = Array(routes.prefix(10))
    }
}

extension RevisionNote {
    /// Why the engine went back, whichever release wrote the note.
    public var failureCause: FailureCause? { FailureCause.of(reason, stored: failure) }

    /// The commit whose files the revision has, as far as this note knows it.
    package var commitOfFiles: GitCommit? { commit ?? inheritedCommit }

    /// Whether the revision has the files of the one before it.
    package var inheritsFiles: Bool {
        commit == nil && restores == nil
            && (cause == .scale || cause == .policy || restarts != nil || keepsFile == true)
    }

    /// The cause of the event that announces this revision.
    package var announcement: FailureCause {
        switch cause {
        case .launch where restarts == nil, .update where restarts == nil: FailureCause.updated(revision: number)
        case .launch, .update: FailureCause.restartOrdered(names: restarts ?? [], revision: number)
        case .scale: FailureCause.scaled(revision: number)
        case .policy: FailureCause.policiesChanged(revision: number)
        case .rollback: FailureCause.rolledBack(revision: number, earlierRevision: restores)
        case .cancel: FailureCause.updateCancelled(revision: number, earlierRevision: restores)
        case .failure: FailureCause.updateFailed(revision: number, earlierRevision: restores, because: failureCause)
        }
    }
}

extension AssemblySpecification {
    /// The number of this revision. A specification of an earlier release is revision 1.
    public var revisionNumber: Int { revision?.number ?? 1 }

    /// Returns the specification with each component's `restartedByRevision` taken from `other`, so that a difference in
    /// this field replaces no run.
    public func keepingRestarts(of other: AssemblySpecification) -> AssemblySpecification {
        let restarts = Dictionary(other.components.map { ($0.name, $0.restartedByRevision) }) { first, _ in first }
        var kept = self
        for (index, component) in components.enumerated() {
            kept.components[index].restartedByRevision = restarts[component.name] ?? nil
        }
        return kept
    }
}

extension ComponentSpecification {
    /// Whether a run of `other` is as good as a run of this component, so that an update leaves it alone.
    public func runsLike(_ other: ComponentSpecification) -> Bool {
        guard portsOpenedByRoutes == other.portsOpenedByRoutes else { return false }
        var other = other
        other.container?.portsForRoutes = container?.portsForRoutes
        other.count = count
        other.update = update
        other.isJob = isJob
        other.routes = routes
        other.backup = backup
        other.declinesBackup = declinesBackup
        other.platformValues = platformValues
        other.dependsOn = dependsOn
        other.awaitsStartOf = awaitsStartOf
        other.aliases = aliases
        (other.networks, other.crossesNetworks) = (networks, crossesNetworks)
        other.findsOwnAddress = findsOwnAddress
        // Only a component with an offer gets the file that lists its clients.
        if offer != nil, other.offer != nil { other.offer = offer }
        for (index, volume) in (volumes ?? []).prefix(other.volumes?.count ?? 0).enumerated() {
            other.volumes?[index].isNamed = volume.isNamed
            other.volumes?[index].content = volume.content
        }
        // Ignore the build's secrets, which assignments never carry. Otherwise a dry run, whose image is not built yet,
        // would always report the run as replaced.
        other.container?.imageBuild?.secretTexts = container?.imageBuild?.secretTexts
        // A changed context may give the same image.
        if container?.imageId != nil { other.container?.imageBuild = container?.imageBuild }
        return other == self
    }

    /// Whether an old run must end before the run that replaces it begins. A stand-in may serve meanwhile.
    public var stopsFirst: Bool {
        hasVolumes || !fixedPorts.isEmpty || onDisconnect == .stop || update?.order == .stopFirst
    }

    /// The time that a new run has to become healthy. If `healthy-within` would expire before `ready-after`, no run could
    /// meet it, so the two are added.
    public var healthDeadlineMilliseconds: Int64 {
        let written = (update ?? UpdateRule()).healthyWithinMilliseconds
        // A job may complete sooner and a check may pass sooner, so in these cases the user's deadline is used unchanged.
        let isMeant = update != nil && (restart.when != .always || health != nil)
        return isMeant || written > readyAfterMilliseconds ? written : written + readyAfterMilliseconds
    }

    /// The time that a run of a launch has from its start: that of an update, and at least `ready-after` and its check's grace.
    package var launchDeadlineMilliseconds: Int64 {
        max(healthDeadlineMilliseconds, readyAfterMilliseconds, health?.graceMilliseconds ?? 0)
    }

    public var hasVolumes: Bool { volumes?.isEmpty == false }

    /// The numbers that the component reserves at its node's address, for TCP and UDP alike.
    public var fixedPorts: [Int] {
        var seen: Set<Int> = []
        return ports?.compactMap(\.number).filter { seen.insert($0).inserted } ?? []
    }

    /// The components that must run before this one starts.
    public var prerequisites: [String] {
        guard let binds else { return dependsOn }
        var seen = Set(dependsOn)
        return dependsOn + binds.compactMap(\.ownProvider).filter { seen.insert($0).inserted }
    }
}
