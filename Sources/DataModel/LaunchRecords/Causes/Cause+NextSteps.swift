extension Cause {
    /// The things that a person can do about this cause and those below it, each once.
    public var nextSteps: [NextStep] {
        var seen: Set<NextStep> = []
        return (ownSteps + inheritedSteps).filter { seen.insert($0).inserted }
    }

    private var inheritedSteps: [NextStep] {
        switch kind {
        // These report progress or a finished change, so the advice for their reasons would mislead.
        case .rollout, .retrying, .notAllRunning, .moved, .startedBeside, .unassigned, .replacedInPlace, .unfitNode:
            []
        // The missing node is on its way.
        case .waitsForMachine: []
        case .notListeningYet: []
        // The restore has failed and its run is gone, so advice about that run would be of no use.
        case .returningToData, .returnedToData: []
        // The failed revision is gone, so a start would not try it again.
        case .updateFailed, .lastUpdateFailed, .goingBack, .wentBack:
            (causes ?? []).flatMap(\.nextSteps).filter { $0.action != .start }
        // Nothing can be copied from a lost node.
        case .lostWithVolumes: [NextStep(.moveWithoutData, instance: instance)]
        case .ownNodeUnfit: (causes ?? []).dropFirst().flatMap(\.nextSteps)
        default: (causes ?? []).flatMap(\.nextSteps)
        }
    }

    private func freeOrRaise(_ amount: String) -> [NextStep] {
        [
            NextStep(.freeQuota, organisation: organisation),
            NextStep(.raiseQuota, name: amount, organisation: organisation),
        ]
    }

    /// Let's Encrypt counts by registered domain, so strangers can use up the limit of a public wildcard DNS service.
    private var rateLimitSteps: [NextStep] {
        for (service, other) in [("sslip.io", "nip.io"), ("nip.io", "sslip.io")] {
            guard name?.hasSuffix("." + service) == true else { continue }
            return [NextStep(.useOwnDomain, name: service), NextStep(.changeWildcardService, name: other)]
        }
        return [NextStep(.awaitRateLimit)]
    }

    private var stepsForMissingNode: [NextStep] {
        guard total != 0, first(.notOwnMachine) == nil else { return rebuildSteps }
        return [NextStep(.addNode, name: first(.wrongArchitecture)?.detail)] + rebuildSteps
    }

    /// An update builds an image again if the nodes that are left for it have another architecture.
    private var rebuildSteps: [NextStep] {
        guard let built = first(.wrongArchitecture)?.detail else { return [] }
        return [NextStep(.update, assembly: instance?.assembly, name: built)]
    }

    private var ownSteps: [NextStep] {
        let logs = lastLines?.isEmpty == true ? [] : [NextStep(.readLogs, instance: instance)]
        let update = NextStep(.update, assembly: instance?.assembly)
        return switch kind {
        case .unreadableSpecification, .invalidSpecification: [NextStep(.relaunch)]
        case .missingWanted, .unreadableWanted: [NextStep(.setWanted)]
        case .braked: [NextStep(.listNodes)]
        case .brake: [NextStep(.restoreNode), NextStep(.forgetNode)]
        case .noEngine: [NextStep(.startEngine)]
        case .oldEngine: [NextStep(.upgradeEngine)]
        case .noNodes: [NextStep(.startAgent)]
        case .nodeDown: [NextStep(.restoreNode, node: node), NextStep(.forgetNode, node: node)]
        case .foreignNode: [NextStep(.adoptNode, node: node)]
        case .cutOff, .waitsToRebuild, .awaitsSuccessor: [NextStep(.restoreNode, node: node)]
        case .notReported: [NextStep(.readAgentLog, node: node)]
        case .crashLoop, .failing, .failsCheck, .jobNotDoneInTime, .recentCrashes: logs + [update]
        case .failed, .hasFailed, .policyGivesUp: logs + [update, NextStep(.start, assembly: instance?.assembly)]
        case .runFailed, .runTimedOut, .notHandedOver: logs
        case .noHandshake: [NextStep(.openTunnelPort, node: node, port: NetworkSettings.port)]
        case .noContainerPath: [NextStep(.openContainerPort, node: node, port: ContainerSubnet.port)]
        case .networkFault, .containerPathFault: [NextStep(.readAgentLog, node: node)]
        case .foreignListener: [NextStep(.useAutomaticPort, port: port), update]
        case .portUnreachable: [NextStep(.listen, instance: instance, name: name)]
        case .loopbackAddress: [NextStep(.advertiseAddress, node: node)]
        case .waitsForVolumes: [NextStep(.restoreNode, node: node), NextStep(.moveWithoutData, instance: instance)]
        case .tiedToVolumes: [NextStep(.moveWithData, instance: instance)]
        case .backupFailed:
            [NextStep(name == BackupStatus.Failure.checkStep ? .repairBackups : .backUp, instance: instance)]
        // The cluster's own backup has noticed its loss, and has begun anew.
        case .backupsLost: (instance == nil ? [] : [NextStep(.backUp, instance: instance)]) + [NextStep(.noteLoss)]
        case .keepsLaterWrites: [NextStep(.exportVolume, instance: instance, node: node, name: name)]
        case .runsOnlyOnce: [NextStep(.move, instance: instance)]
        case .agentCannotRestart: [NextStep(.upgradeAgent, node: node)]
        case .placedElsewhere: [NextStep(.moveAgain, instance: instance)]
        case .noNodeFits: stepsForMissingNode
        case .pinnedNodeUnfit: rebuildSteps
        case .poolBlocked: [NextStep(.showPool, name: name)]
        case .nodeLost: [NextStep(.restoreNode)]
        case .nodeUnreadable: [NextStep(.restartAgent)]
        case .nodeNotAdmitted: [NextStep(.admitNode)]
        case .nodeDraining: [NextStep(.endDrain)]
        case .nodeRuledOut: [NextStep(.changePolicy, name: policy)]
        case .nodeLacksTopology: [NextStep(.labelNodes, name: policy)]
        case .wrongZone: [NextStep(.changeZone)]
        case .lacksLabel: [NextStep(.changeLabels)]
        case .notOwnMachine: [NextStep(.awaitOwnMachine)]
        case .cannotRunAsUser: [NextStep(.changeUser)]
        case .oldAgent: [NextStep(.upgradeAgent)]
        case .noContainerEngine: [NextStep(.addContainerEngine)]
        case .diskFull, .outOfDiskSpace, .outOfInodes: [NextStep(.freeDisk, node: node), NextStep(.limitRevisions)]
        case .notEnoughCpu: [NextStep(.lowerCpu)]
        case .notEnoughMemory: [NextStep(.lowerMemory)]
        case .doorHasPort: [NextStep(.useRoute, port: port)]
        case .portTaken: [NextStep(.useAutomaticPort, port: port)]
        // Advise a bridge instead of the permission `metadata`, which would expose the machine's cloud credentials. A
        // container on a bridge can set `user` without it.
        case .permissionMissing where field == "user" && name == Permission.metadata.rawValue:
            [NextStep(.useBridge, name: component)]
        case .permissionMissing: [NextStep(.grantPermission, name: name, organisation: organisation)]
        case .cpuQuota: freeOrRaise("cores")
        case .memoryQuota: freeOrRaise("memory")
        case .instanceQuota: freeOrRaise("instances")
        case .machineQuota: freeOrRaise("machines")
        case .routeQuota: freeOrRaise("routes")
        case .resourceUndeclared: [NextStep(.declareResource, name: field)]
        case .hostTaken: [NextStep(.changeRoute), NextStep(.releaseHost, name: name)]
        case .routeTaken, .hostOfPage: [NextStep(.changeRoute)]
        case .hostPointsElsewhere, .hostPointsNowhere: [NextStep(.setDNS, name: name)]
        case .entranceFailed: [NextStep(.showDomain)]
        case .certificateFailed:
            first(.acmeRateLimited) == nil ? [NextStep(.renewCertificate, name: name)] : rateLimitSteps
        case .certificateMissing, .certificateExpiring, .certificateExpired: [NextStep(.addCertificate)]
        case .challengeFailed: [NextStep(.pointHost, name: name)]
        case .acmeNotSetUp: [NextStep(.setUpAcme)]
        case .routeWithoutInstances: [NextStep(.explain, assembly: names?.first)]
        case .backupOverdue: [instance == nil ? NextStep(.backUpCluster) : NextStep(.backUp, instance: instance)]
        case .wayBroken: stepsForHop
        case .filterDrops: [NextStep(.changeFilter, node: node)]
        case .forwardingOff: [NextStep(.enableForwarding, node: node)]
        case .engineRulesLost: [NextStep(.reloadEngineRules, node: node)]
        case .notListeningYet: [NextStep(.wait), NextStep(.readLogs, instance: instance)]
        case .offsiteFailed: [NextStep(.backUpCluster)]
        case .ownBackupFailed, .ownBackupBehind, .reportsFault: [NextStep(.readLogs, instance: instance)]
        case .controllerFailing:
            [
                NextStep(
                    .readProgramLog, node: names?.first, name: ControllerKind(rawValue: name ?? "")?.program?.rawValue)
            ]
        case .drillFailed: [NextStep(.drillAgain, assembly: name)]
        case .pushFailed: [NextStep(.checkGit, assembly: name), NextStep(.pushFix, assembly: name)]
        case .gitFailed: [NextStep(.checkGit, assembly: name)]
        case .diskFilling: [NextStep(.freeDisk, node: node), NextStep(.limitRevisions)]
        case .storeNearQuota: [NextStep(.reclaimStore)]
        case .memberSick, .memberCutOff, .memberSilent: [NextStep(.readAgentLog, node: node)]
        case .noSpareVoter: [NextStep(.listNodes)]
        case .cloudRefuses: [NextStep(.checkCloud, name: name)]
        case .unreadableRules: [NextStep(.resetRules, organisation: organisation)]
        default: []
        }
    }
}
