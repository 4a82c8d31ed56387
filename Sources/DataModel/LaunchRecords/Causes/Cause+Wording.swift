/// The one place where causes become sentences.
extension Cause {
    /// Describes the cause for a terminal, with the end of the log and the next steps.
    public var sentence: String {
        if let text { return text }
        let log = kind == .ended ? lastLines.map { "; its last lines: " + $0.joined(separator: " | ") } : nil
        let steps = nextSteps
        return fact + (log ?? "") + (steps.isEmpty ? "" : "; " + NextStep.describe(steps))
    }

    /// Describes the cause alone. The web UI shows this, and draws the log and the next steps itself.
    public var fact: String { text ?? wording }

    private var controllerFailure: String {
        let controller = ControllerKind(rawValue: named) ?? .other
        let listed = names?.count ?? 0
        let rest = number > listed ? " and \(number - listed) more" : ""
        return "\(controller.program?.rawValue ?? "a program") on \(list)\(rest) cannot \(controller.task)\(details)"
    }

    private var machineWait: String {
        guard let count else { return "it waits while the pools make machines" }
        return "it waits for \(count) new machine\(count == 1 ? "" : "s") of pool \(list)"
    }

    private var wording: String {
        switch kind {
        case .other: detail ?? "a newer release knows the cause"

        // An assembly's states
        case .launched: "it was launched" + (count.map { ": \(Self.instances($0)) of \(list)" } ?? "")
        case .requested: "request to \(named) \(instance?.description ?? "it")"
        case .placed:
            "placed: \(facts.joined(separator: ", "))" + (whole > facts.count ? " and \(whole - facts.count) more" : "")
        case .location: "\(who) on \(node ?? "no node")"
        case .allStarted: number == 1 ? "its instance has been started" : "all \(number) instances have been started"
        case .allRunning: number == 1 ? "its instance is running" : "all \(number) instances are running"
        case .nothingToRun: "no instance is to run now"
        case .retrying: "the instances that are not running are started again\(because)"
        case .notAllRunning: "not all instances are running\(because)"
        case .severalStuck: "\(reason); \(number) more of \(Self.instances(whole)) cannot run either"
        case .healthSummary:
            "changes of health since \(when) that got no event: \(number); now " + (facts.first ?? "it \(statePhrase)")
        case .stopping: "it is being stopped: \(ending)"
        case .stopped: "nothing of it is running; its instances keep their places and data"
        case .neverPlaced: "it has not been placed"
        case .destroying: "it is being destroyed" + (number == 0 ? "" : ": \(ending)")
        case .destroyedOnReturn:
            "\(list) \(names?.count == 1 ? "is" : "are") lost: what is left of it there ends, and is deleted, when the node is back"
        case .destroyed: "nothing of it is left on the nodes that are up"
        case .clearingFormerLaunch: "the remains of a former launch are removed first"
        case .unreadableSpecification: "its specification cannot be read\(details)"
        case .invalidSpecification: "its specification is invalid\(details)"
        case .missingWanted: "nothing says what is wanted of it (\(Keys.wanted(named)) is missing)"
        case .unreadableWanted: "what is wanted of it cannot be read\(details)"
        case .braked:
            "some of its nodes are lost, and nothing is moved while more than half of all nodes seem dead; it goes on when they are back"
        case .inState: "\(list) \(statePhrase) since \(when)\(because)"
        case .notSeenByEngine: "no engine has looked at \(named) yet"

        // The engine and the nodes
        case .brake:
            "\(number) of \(whole) nodes seem dead; nothing is moved until half of them are up, or the permanently lost ones are forgotten"
        case .brakeHolds: "nothing is moved since \(when) (lost: \(list))\(because)"
        case .brakeApplied: "the brake holds\(because)"
        case .brakeReleased: "the brake is released"
        case .nodeForgotten: "it has been gone for long, and is forgotten"
        case .noEngine: "no megamd leads, so nothing is placed, moved or updated"
        case .oldEngine: "the leading megamd, \(named), is an older one that only launches, starts, stops and destroys"
        case .noNodes: "there is no node yet"
        case .nodeDown:
            "\(place) is lost, and "
                + (number == 0 ? "nothing is" : number == 1 ? "1 instance is still" : "\(number) instances are still")
                + " assigned to it"
        case .foreignNode: "\(place) at \(named) does not work for this cluster\(details)"
        case .outOfDiskSpace: fullDisk(needing: "\(max(1, (needed ?? 0) >> 20)) of \((capacity ?? 0) >> 20) MiB")
        case .outOfInodes: fullDisk(needing: "\(needed ?? 0) of \(capacity ?? 0) inodes")

        // An instance's state
        case .unplaced: "\(who) has no place yet"
        case .onLostNode: "\(who) is on \(place), which is lost"
        case .cutOff: "\(subject) is cut off, because its node is lost"
        case .notStarted: "\(subject) is yet to start"
        case .notReported: "\(subject) is not reported by its agent yet"
        case .starting: "\(subject) is starting" + (time.map { " since \($0)" } ?? "") + details + because
        case .checkPending: "its check has not passed yet"
        case .notUpLongEnough: "it must be up for \(duration)"
        case .restarting: "\(subject) \(detail ?? "has ended"), and is started again"
        case .instanceStopped: "\(subject) is stopped"
        case .ended: "\(subject) \(detail ?? "has ended")"
        case .failed: "\(subject) failed: \(detail ?? "its agent gives no reason")"
        case .unhealthy: "\(subject) is unhealthy\(details)"
        case .foreignListener:
            "\(subject) names port \(port ?? 0), which a program outside its organisation holds; no route leads there"
        case .failsCheck:
            "\(subject) fails its check" + (count.map { " (threshold \($0), every \(duration))" } ?? "") + details
        case .crashLoop where total == 0:
            "\(detail ?? "it cannot start"); \(subject) has not started, and is tried again"
        case .crashLoop:
            "\(subject) does not stay up: \(detail ?? "it ended \(number) times in a row"); restarts have not helped"
        case .failing: "\(subject) does not stay up (restarts: \(number))\(details)"
        case .hasFailed: "\(subject) has failed (restarts: \(number))\(details)"
        case .recentCrashes:
            "\(subject) is running, but has ended \(number == 1 ? "once" : "\(number) times") lately, last at \(when)\(details)"
        case .notHealthyInTime: "\(subject) is not healthy after \(duration)\(details)"
        case .onTrial: "\(subject) is healthy, and must stay so for \(duration)"
        case .jobRunning: "the job \(subject) has not completed yet\(aside)"
        case .jobNotDoneInTime: "the job \(subject) has not completed after \(duration)\(details)\(aside)"
        case .presumedJob:
            "it counts as a job because it completed before; if it is a service, give it `restart: always`"
        case .noHandshake: "\(node ?? "its node") has no WireGuard handshake with \(list)"
        case .noContainerPath: "\(node ?? "its node") reaches only the declared ports of the containers on \(list)"
        case .containerPathFault:
            "only the declared ports of containers work between \(node ?? "its node") and other nodes: \(detail ?? "")"
        case .networkFault: "the network of \(node ?? "its node") is not set up: \(detail ?? "")"
        case .portUnreachable: "\(subject) runs, but its port \(named) at \(detail ?? "")"
        case .loopbackAddress: "\(subject) is announced at \(named), which other hosts such as \(list) cannot reach"

        // Changes of assignments
        case .assigned: "\(who) is placed on \(place)"
        case .unassigned: "\(who) is taken off \(place)\(because)"
        case .strayRemoved:
            "removed the assignment of \(who) to \(place): "
                + (detail.map { "it cannot be read: \($0)" } ?? "it belongs to no instance of this launch")
        case .moved: "\(who) is moved from \(from ?? "") to \(place)\(because)"
        case .startedBeside: "\(who) starts on \(place) beside its run on \(from ?? "")\(because)"
        case .rescued: "\(from ?? "") is lost: \(who) is moved to \(place)"
        case .rescuedBeside:
            "\(from ?? "") is lost: \(who) is started on \(place), and may run on there until it is back"
        case .replacedInPlace: "\(subject) is replaced in place by \(newRevision)"
        case .jobKept: "\(who) has completed before, and does not run again"
        case .rebound: "\(subject) restarts, because the binding to \(list) has changed"

        // The reasons for such a change
        case .runAgain: "it is to run once more"
        case .revisionRunsAgain: "\(newRevision) runs it again"
        case .changedByRevision: "\(newRevision) changes it"
        case .replacedByRevision: "it is replaced by \(newRevision)"
        case .scaledDown: "\(part) has \(Self.instances(number)) now"
        case .componentRemoved: "\(newRevision) has no component \(part)"
        case .runsElsewhere: "it runs on \(place)"
        case .assignedTwice: "it is assigned to \(place) too, and only one may run"
        case .alsoElsewhere: "it is on \(place) too"
        case .successorLost: "the node is lost, and \(place) is there"
        case .nodeDrained: "\(place) is drained"
        case .replacedByPolicy: "a policy replaces it"
        case .ruledOut: "a policy rules \(place) out"
        case .networkElsewhere: "the network that it shares is on another node"
        case .moveOrdered: "it was ordered to move"
        case .moveOrderedWithoutData: "it was ordered to move without its data"
        case .moveOrderedWithData: "it was ordered to move with its data"
        case .restoreOrdered: "it is to start from its backup\(time.map { " of \($0)" } ?? "")"
        case .undoOrdered: "it goes back to the data that it had before the restore"
        case .returningToData:
            "\(facts.first ?? "it has failed"); it is to go back to the data from before"
                + facts.dropFirst().map { ": \($0)" }.joined()
        case .returnedToData: "\(facts.first ?? "it has failed"); \(who) runs again on the data that it had before"
        case .laterOrder: "a later order about the volumes of \(who) has taken its place"
        case .backupsLost:
            "backups of \(instance?.description ?? "the cluster") have vanished from their repository, the newest of \(when)"
        case .keepsLaterWrites:
            "\(place) keeps an unused \(who):\(named), with the writes after \(when) that the restore lacked"
        case .importOrdered: "an archive is imported into its volume"
        case .seedCancelled: "it goes back to the data that it had"
        case .backupFailed: "the backup of \(who) has failed at the step \(name ?? "unknown"): \(detail ?? "")"
        case .bindingChanged: "a binding has changed"
        case .clusterSecured where instance != nil: "\(subject) restarts with a user and credentials of its own"
        case .clusterSecured: "the cluster has become secure, so it gets a user and credentials of its own"
        case .mayRebind: "it restarts if the addresses or outputs of \(part) change"
        case .findsVolumes: "it finds its volumes there"
        case .unfitNode: "\(place) \(reason)"

        // The reasons why an old run stops before the new one starts
        case .completedBefore: "it has completed, and runs again"
        case .notRunning: "it is not running now"
        case .jobRunsAlone: "a job never runs twice at once"
        case .hasVolume: "it has a volume, so the old run stops first"
        case .hasFixedPort: "it has a fixed port, so the old run stops first"
        case .stopsOnDisconnect: "it has on-disconnect: stop, so the old run stops first"
        case .harmsSpread: "any other node would harm its spread, so the old run stops first"
        case .noSecondNode: "no other node can take it, so the old run stops first"
        case .noQuotaForSecondRun: "the quota leaves no capacity for a second run, so the old run stops first"

        // Waits
        case .waitsForComponent: "\(node == nil ? who : subject) waits for \(component ?? list)"
        case .waitsToMove: "\(subject) waits for \(part) before it moves"
        case .waitsForOtherMove: "\(subject) waits for another instance to move first"
        case .waitsForTurn: "\(subject) waits for other instances of \(part) (max-unavailable: \(number))"
        case .noPrimary: "no instance of \(part) passes the check `primary`"
        case .becomesPrimary: "\(subject) is the primary"
        case .awaitsSuccessor: "\(subject) is lost, and no other instance of \(part) has become the primary yet"
        case .primaryGoesLast: "\(subject) is the primary, and waits for the other instances of \(part)"
        case .handsOver: "\(subject) hands over as the primary"
        case .notHandedOver: "no other instance has become the primary \(duration) after \(who) began to hand over"
        case .waitsToRebuild:
            "\(subject) is lost; its volumes are copies, so it starts empty elsewhere if its node stays lost for \(duration) (primary.rebuild-after)"
        case .startsEmpty:
            "\(subject) starts with empty volumes, since \(other) is the primary; the former ones stay on \(from ?? "their node")"
        case .unknownProvider:
            "\(part) binds \(named), which is not launched, or is not offered to its organisation"
        case .waitsForProvider: "\(part) waits until \(named) is ready for it"
        case .bindingRefused: "\(part) cannot bind \(named)\(details)"
        case .bindingSecretUnusable:
            "\(part) needs the secret \(named) for its binding, of at most \(number) letters and digits; set it by megam secrets set"
        case .waitsForFormerRun: "\(who) waits for its former run on \(place) to end"
        case .hasImageData: "it keeps data in a VOLUME of its image, so it stays on its node"
        case .stopsFirstByRule: "its update.order is stop-first"
        case .servedByStandIn: "a stand-in of the new version serves meanwhile"
        case .standsIn: "\(subject) stands in while \(other) is replaced"
        case .standInEnded: "it was an extra instance for an update, which has ended"
        case .waitsForStandIn: "\(who) serves on until its stand-in \(other) has proven healthy"
        case .waitsForVolume: "\(who) waits until \(other) has left their shared volume"
        case .volumesApart:
            "\(who) shares volumes or a network on \(place), but has newer data elsewhere; move it first, or delete that"
        case .waitsForPort: "\(who) waits for \(other) to end"
        case .waitsForNode: "\(subject) waits for its node"
        case .waitsForVolumes: "\(subject) waits for its lost node, which has its volumes"
        case .lingering: "\(subject) lingers while its clients follow"
        case .oldRunEnding: "the old run of \(who) is ending"

        // Preflights. The agent's words name the missing thing and the remedy.
        case .preparing: "\(place) prepares the next run of \(who)\(details)"
        case .preflightFailed: "\(place) cannot prepare the next run of \(who)\(because)"
        case .preflightTimedOut:
            "\(place) has not prepared the next run of \(who) after \(duration) (update.healthy-within)\(details)"
        case .imageUnavailable, .filesUnavailable, .secretUnavailable, .portInUse, .userUnavailable,
            .programUnavailable, .directoryUnavailable:
            detail ?? "its agent gives no reason"

        // Blockers
        case .noNodeFits:
            "no node can take \(who): "
                + (whole == 0 ? reason : "of \(whole) node\(whole == 1 ? "" : "s") \(countedFacts)")
        case .waitsForMachine: machineWait + because
        case .poolBlocked: "no machine comes\(name.map { " from pool \($0)" } ?? ""): \(detail ?? "")"
        case .notPlaced:
            reason + (needs.map { " (it needs \($0.millicores) millicores and \($0.memoryBytes >> 20) MiB)" } ?? "")
        case .pinnedNodeUnfit: "\(who) must be on \(place), which \(reason)"
        case .tiedToVolumes: "\(who) has its volumes on \(place)"
        case .runsOnlyOnce: "\(who) runs only once and is left to finish"
        case .pinnedByVolumes: facts.joined(separator: "; ")
        case .cannotMove: facts.joined(separator: ", but ")
        case .needsSecondNode: "max-unavailable 0 needs a second node for the new run, and \(reason)"
        case .ownNodeUnfit: "its node " + facts.joined(separator: ", and ")
        case .lostAndUnplaced: "its node \(place) is lost, and \(reason)"
        case .lostWithVolumes: "its node \(place) is lost, and it waits for the node\(because)"
        case .agentCannotRestart: "a policy cannot restart \(subject)"
        case .noPlaceInTime: "\(who) has no place after \(duration)\(because)"
        case .placedWithOthers: "a launch places all instances or none, and \(reason)"
        case .unmarkedCopy:
            "the name \(named) is reserved for trial copies, and this is none; launch it under a name without \"--trial-\""

        // An organisation's rules
        case .permissionMissing: "\(qualifiedField) needs the permission \(named), which \(owner) lacks"
        case .permissionRevoked: "\(subject) gets no new run\(because)"
        case .cpuQuota: quota { "\($0) millicore\($0 == 1 ? "" : "s")" }
        case .memoryQuota: quota { $0.isMultiple(of: 1 << 20) ? "\($0 >> 20) MiB of memory" : "\($0) bytes of memory" }
        case .instanceQuota: quota { "\($0) instance\($0 == 1 ? "" : "s")" }
        case .machineQuota: quota { "\($0) machine\($0 == 1 ? "" : "s")" }
        case .routeQuota: quota { "\($0) route\($0 == 1 ? "" : "s")" }
        case .resourceUndeclared: "\(qualifiedField) is missing, and \(owner) has a quota on it"
        case .needsSecondRun: "max-unavailable 0 needs a second run beside the old one, and \(reason)"
        case .unreadableRules: "the permissions and the quota of \(owner) cannot be read\(details)"

        // A node's obstacles
        case .nodeLost: "\(be) lost"
        case .nodeUnreadable: isPlural ? "have records that cannot be read" : "has a record that cannot be read"
        case .nodeNotAdmitted: "\(be) not admitted by the cluster's authority"
        case .nodeDraining: "\(be) drained"
        case .nodeHasInstance: "\(have) it already"
        case .nodeRuledOut: "\(be) ruled out by policy \(rule) (\(named) by \(detail ?? ""))"
        case .nodeLacksTopology: "\(have) no \(detail ?? ""), which policy \(rule) goes by"
        case .wrongZone: "\(be) not in zone \(detail ?? "")"
        case .lacksLabel: "\(isPlural ? "lack" : "lacks") label \(detail ?? "")"
        case .nodeReserved: "\(be) reserved for other instances"
        case .notOwnMachine: "\(be) not its own machine"
        case .cannotRunAsUser: "cannot run it as user \(detail ?? "")"
        case .oldAgent: "\(have) an older gulpd"
        case .isolatesNoCopies:
            "cannot isolate a trial copy, for which gulpd needs a secure cluster, root, nftables and root's container engine"
        case .enforcesNoLimits: "cannot enforce the limits of a process, for which gulpd needs root and cgroup v2"
        case .servesNoNames: "cannot give it names, for which gulpd needs root and nftables"
        case .noContainerEngine: "\(have) no container engine"
        case .wrongArchitecture:
            "\(be) \(name ?? "different") and cannot run an image that was built for \(detail ?? "another CPU")"
        case .diskFull: "\(have) a full disk"
        case .notEnoughCpu: "\(haveAtMost) \(free ?? 0) of \(capacity ?? 0) millicores free"
        case .notEnoughMemory: "\(haveAtMost) \((free ?? 0) >> 20) of \((capacity ?? 0) >> 20) MiB of memory free"
        case .doorHasPort: "\(have) an ingress on port \(port ?? 0)"
        case .portTaken: (isPlural ? "have an instance" : "has \(other)") + " on port \(port ?? 0)"

        // Revisions
        case .updated: "\(newRevision): an update"
        case .restartOrdered: "\(newRevision): a restart of \(list)"
        case .scaled: "\(newRevision): counts are changed"
        case .policiesChanged: "\(newRevision): policies are changed"
        case .rolledBack: "\(newRevision): a rollback to \(oldRevision)"
        case .updateCancelled: "\(newRevision): the update is cancelled, and is rolled back to \(oldRevision)"
        case .updateFailed: "\(newRevision): the update has failed, and is rolled back to \(oldRevision)\(because)"
        case .lastUpdateFailed: "the last update failed, and the engine rolled back to \(oldRevision)\(because)"
        case .revisionRuns: "\(newRevision) is running"
        case .rollout: "\(newRevision): \(number) of \(Self.instances(whole)) up to date; \(reason)"
        case .noEarlierRevision: "\(reason); no earlier revision has run"
        case .alreadyGoingBack: "\(reason); this is already the rollback"
        case .revisionMissing: "\(reason); it cannot be rolled back, because \(oldRevision) is missing or unreadable"

        // Scheduled jobs
        case .runsOnSchedule: "it runs on the schedule \(named)"
        case .runFailed: "\(scheduledRun) has failed on \(place)\(details)"
        case .runTimedOut: "\(scheduledRun) has passed its schedule.timeout on \(place), and is stopped"
        case .runStopped: "\(scheduledRun) is stopped before its end"
        case .runLost: "\(scheduledRun) is lost with \(place), and does not start again"
        case .runSkipped: "\(scheduledRun) is skipped, because the last run has not ended"
        case .runMissed: "\(scheduledRun) is missed, because it could not start in time"
        case .runUnknown: "\(scheduledRun) is not started: the store was restored, so it may have taken place"
        case .runStays: "\(subject) is in a scheduled run, and is left to finish"
        case .unknownTimeZone:
            "\(who) gets no run, because megamd's machine lacks the zone \(named); install tzdata there"

        // Requests
        case .noSuchAssembly: "there is no such assembly"
        case .noSuchInstance: "the assembly has no such instance"
        case .assemblyDestroyed: "the assembly was destroyed"
        case .assemblyDestroying: "the assembly is being destroyed"
        case .wantedOtherwise: "the assembly is wanted \(named) now"
        case .revisionDeferred: "the assembly is stopped; \(newRevision) runs from its next start"
        case .superseded: "\(newRevision) (\(named)) has replaced \(oldRevision)"
        case .goingBack:
            "\(facts.first ?? "the update has failed"); it is being rolled back to \(oldRevision): \(facts.dropFirst().joined())"
        case .wentBack: "\(facts.first ?? "the update has failed"); it was rolled back to \(oldRevision)"
        case .nothingToMove: "\(subject) has ended, so there is nothing to move"
        case .placedElsewhere: "\(who) was placed on \(from ?? "") before it could move to \(place)"
        case .arrived: "\(who) is on \(place)"
        case .drainCancelled: "the drain was cancelled"
        case .draining: "instances are leaving \(place)"
        case .drained: "nothing runs on \(place)"
        case .staying:
            "\(Self.instances(number)) stay\(number == 1 ? "s" : ""): " + facts.joined(separator: "; ")
                + (number > facts.count ? "; and more" : "")
        case .blocked: "\(who): \(reason)"
        case .givenUp: "given up after \(number) attempts\(because)"

        // Ingress nodes
        case .waitsForDoors:
            "\(subject) runs on until the ingress node on \(list) has dropped it, for at most \(duration)"
        case .doorsPassedOver:
            "\(subject) ends although the ingress node on \(list) has not dropped it within \(duration)"
        case .routePasswordRepaired:
            "release 0.4 gave \(list) a password that anybody could compute; \(newRevision) now has the generated one, so check for visits by strangers"
        case .noDoor: "no ingress node is up to serve its routes; give a node the label door=true (gulp-join --door)"
        case .doorFailed: "the ingress node on \(place) has failed\(details)"
        case .routeRefused: "the ingress node on \(place) does not serve \(named) of \(list)\(because)"
        case .serverRefused: "the ingress node on \(place) cannot use the address of the node of \(who)\(details)"
        case .certificateRefused: "the ingress node on \(place) refuses the certificate of \(named)\(details)"
        case .doorPortClosed: "port \(port ?? 0) is not open to routes; choose another, or set --agent-door-tcp-ports"
        case .doorPortTaken: "it cannot listen at port \(port ?? 0)\(details)"
        case .firewallPortClosed:
            "the cloud's firewall keeps port \(port ?? 0) closed, because not every public ingress node serves it"
        case .entranceFailed: "the cloud has refused to move the cluster's address or to change its firewall"

        // Host names and their certificates
        case .hostOfPage: "\(named) is an address of the cluster's web UI, so no route can have it"
        case .hostPointsElsewhere: "in DNS, \(named) points to an address other than the cluster's (\(list))"
        case .hostPointsNowhere: "\(named) is not in DNS; it should point to \(list)"
        case .hostTaken: "the host name \(named) belongs to another organisation"
        case .routeTaken:
            "\(port.map { "TCP port \($0)" } ?? named) is a route of \(names == nil ? "another assembly" : list) already"
        case .certificatePending: "\(named) waits for its certificate from the ACME service\(because)"
        case .certificateNeedsDoor: "no ingress node is up to answer the challenge"
        case .certificateFailed: "the order of a certificate for \(named) has failed, next try at \(when)\(because)"
        case .certificateMissing: "\(owner) has no valid certificate of its own for \(named)"
        case .certificateExpiring: "the certificate of \(named) expires at \(when)"
        case .certificateExpired: "the certificate of \(named) expired at \(when)"
        case .challengeFailed: "the ACME service could not verify the host name\(details)"
        case .acmeNotSetUp: "no ACME service is set up"
        case .acmeUnreachable: "the ACME service cannot be reached\(details)"
        case .acmeRefused: "the ACME service refuses\(details)"
        case .acmeRateLimited: "a rate limit of the ACME service is reached\(details)"
        case .acmeInterrupted: "the engine stopped before the ACME service had answered"

        // Probes
        case .wayBroken: brokenHop + because
        case .filterDrops: "the packet filter of \(place) stops the packets by `\(detail ?? "")` in the chain \(named)"
        case .forwardingOff: "\(place) forwards no packets, because net.ipv4.ip_forward is 0"
        case .engineRulesLost: "the container engine's rules are missing from the packet filter of \(place)"
        case .noAnswer: "no answer comes"
        case .nothingListens: "the connection is refused"
        case .packetsRejected: "the packets are rejected, or have no route"
        case .notListeningYet: "\(who) has just started, and may not listen yet\(aside)"

        // Incidents
        case .routeWithoutInstances: "no instance of \(part) serves \(named)"
        case .backupOverdue:
            "the backup of \(instance?.description ?? "the cluster") was due at \(when), and is not done"
        case .offsiteFailed: "the cluster's backup has failed on \(place)\(details)"
        case .ownBackupFailed: "\(who) reports that its backups fail\(details)"
        case .ownBackupBehind: "the backups of \(who) reach only up to \(when)"
        case .reportsFault: "\(who) reports a fault\(details)"
        case .controllerFailing: controllerFailure
        case .pushFailed: "\(named) keeps its earlier release, because the last push has failed\(details)"
        case .gitFailed: "the git source of \(named) does not work\(details)"
        case .drillFailed: "the drill of \(name ?? "the cluster's backup") has failed\(details)"
        case .diskFilling: "\(place) is running out of \(named) at \(detail ?? "")"
        case .storeNearQuota:
            "the store uses \((used ?? 0) >> 20) of \((capacity ?? 0) >> 20) MiB, and takes no writes when it is full"
        case .noSpareVoter:
            "\(number) of \(whole) voters answer, so the store stops if another fails"
                + (names?.isEmpty == false ? " (silent: \(list))" : "")
        case .memberSick:
            "the store's member on \(place) falls behind the others and serves no clients; check its disk, CPU and network"
        case .memberCutOff: "the store's member on \(place) hears no leader; check the network between the members"
        case .memberSilent: "the store's member on \(place) does not answer; check its process and its disk"
        case .quorumLost: "only \(number) of \(whole) voters remain, so the store stops and nothing moves"
        case .cloudRefuses: "the cloud \(named) refuses\(details)"

        // Policies
        case .policyBlocked: "\(rule)\(details)"
        case .policyDecision, .policyScales, .policyRestarts, .policyReplaces, .policyGivesUp, .policyHealed,
            .policyWaits:
            "policy \(rule)\(details)"
        }
    }

    // The fields as words. A missing field, which only a foreign writer can cause, leaves a gap in the sentence.

    private var who: String { instance?.description ?? "an instance" }
    private var place: String { node ?? "a node" }
    private var subject: String { "\(who) on \(place)" }
    private var scheduledRun: String { "the run of \(who) for \(when)" }
    private var other: String { holder?.description ?? Self.hiddenHolder }
    private var part: String { component ?? "" }
    private var rule: String { policy ?? "" }
    private var named: String { name ?? "" }
    private var statePhrase: String { AssemblyState(rawValue: named)?.phrase ?? "is \(named)" }
    private var list: String { (names ?? []).joined(separator: ", ") }
    private var newRevision: String { revision.map { "revision \($0)" } ?? "a revision" }
    private var oldRevision: String { earlierRevision.map { "revision \($0)" } ?? "an earlier revision" }
    private var number: Int { count ?? 0 }
    private var whole: Int { total ?? 0 }
    private var when: String { time?.description ?? "" }
    private var details: String { detail.map { ": \($0)" } ?? "" }
    private var ending: String { "\(Self.instances(number)) end\(number == 1 ? "s" : "")" }
    private var duration: String {
        let milliseconds = milliseconds ?? 0
        return milliseconds.isMultiple(of: 1_000) ? "\(milliseconds / 1_000)s" : "\(milliseconds)ms"
    }

    private var owner: String { organisation.map { "the organisation \($0)" } ?? "its organisation" }
    private var qualifiedField: String { "components.\(part).\(field ?? "")" }

    private func fullDisk(needing amount: String) -> String {
        "\(place) has a full disk, and takes no new instance until \(amount) are free at \(detail ?? "")"
    }

    private func quota(_ amount: (Int64) -> String) -> String {
        "\(instance?.description ?? name ?? "it") needs \(amount(needed ?? 0)) more, but \(owner) uses "
            + "\(amount(used ?? 0)) and has a quota of \(amount(capacity ?? 0))"
    }

    private var facts: [String] { (causes ?? []).map(\.fact) }
    private var reason: String { causes?.first?.fact ?? "" }
    private var because: String { causes?.first.map { ": \($0.fact)" } ?? "" }
    private var aside: String { causes?.first.map { " (\($0.fact))" } ?? "" }
    private var countedFacts: String { (causes ?? []).map { "\($0.count ?? 1) \($0.fact)" }.joined(separator: ", ") }

    private var isPlural: Bool { number > 1 }
    private var be: String { isPlural ? "are" : "is" }
    private var have: String { isPlural ? "have" : "has" }
    private var haveAtMost: String { isPlural ? "have at most" : "has" }

    /// Stands for a ``holder`` that the reader may not see.
    package static let hiddenHolder = "another instance"

    private static func instances(_ count: Int) -> String { count == 1 ? "1 instance" : "\(count) instances" }
}
