/// The constructors of the causes about changes, their reasons and their waits.
extension Cause {
    // MARK: Changes of assignments

    package static func assigned(of run: some PlacedInstance) -> Cause {
        Cause(.assigned, instance: run.instance, node: run.node)
    }
    package static func unassigned(of run: some PlacedInstance, because reason: Cause?) -> Cause {
        Cause(.unassigned, instance: run.instance, node: run.node, because: [reason])
    }
    package static func strayRemoved(instance: InstanceID, node: String, detail: String?) -> Cause {
        Cause(.strayRemoved, instance: instance, node: node, detail: detail)
    }
    package static func moved(instance: InstanceID, node: String, from: String, because reason: Cause?) -> Cause {
        Cause(.moved, instance: instance, node: node, from: from, because: [reason])
    }
    package static func startedBeside(instance: InstanceID, node: String, from: String, because reason: Cause?) -> Cause
    { Cause(.startedBeside, instance: instance, node: node, from: from, because: [reason]) }
    package static func rescued(instance: InstanceID, node: String, from: String) -> Cause {
        Cause(.rescued, instance: instance, node: node, from: from)
    }
    package static func rescuedBeside(instance: InstanceID, node: String, from: String) -> Cause {
        Cause(.rescuedBeside, instance: instance, node: node, from: from)
    }
    package static func replacedInPlace(of run: some PlacedInstance, revision: Int, because reason: Cause?) -> Cause {
        Cause(.replacedInPlace, instance: run.instance, node: run.node, revision: revision, because: [reason])
    }
    package static func jobKept(of run: some PlacedInstance) -> Cause {
        Cause(.jobKept, instance: run.instance, node: run.node)
    }
    package static func rebound(instance: InstanceID, node: String, names: [String]) -> Cause {
        Cause(.rebound, instance: instance, node: node, names: names)
    }

    // MARK: The reasons for such a change

    package static let runAgain = Cause(.runAgain)
    package static func changedByRevision(revision: Int, because reason: Cause?) -> Cause {
        Cause(.changedByRevision, revision: revision, because: [reason])
    }
    package static func replacedByRevision(revision: Int) -> Cause { Cause(.replacedByRevision, revision: revision) }
    package static func scaledDown(component: String, count: Int) -> Cause {
        Cause(.scaledDown, component: component, count: count)
    }
    package static func componentRemoved(component: String, revision: Int) -> Cause {
        Cause(.componentRemoved, component: component, revision: revision)
    }
    package static func runsElsewhere(node: String) -> Cause { Cause(.runsElsewhere, node: node) }
    package static func assignedTwice(node: String) -> Cause { Cause(.assignedTwice, node: node) }
    package static func alsoElsewhere(node: String) -> Cause { Cause(.alsoElsewhere, node: node) }
    package static func successorLost(node: String) -> Cause { Cause(.successorLost, node: node) }
    package static func nodeDrained(node: String) -> Cause { Cause(.nodeDrained, node: node) }
    package static let replacedByPolicy = Cause(.replacedByPolicy)
    package static func ruledOut(node: String) -> Cause { Cause(.ruledOut, node: node) }
    package static let networkElsewhere = Cause(.networkElsewhere)
    package static let moveOrdered = Cause(.moveOrdered)
    package static let moveOrderedWithoutData = Cause(.moveOrderedWithoutData)
    package static let moveOrderedWithData = Cause(.moveOrderedWithData)
    package static func restoreOrdered(time: Timestamp?) -> Cause { Cause(.restoreOrdered, time: time) }
    package static let importOrdered = Cause(.importOrdered)
    package static let seedCancelled = Cause(.seedCancelled)
    package static let undoOrdered = Cause(.undoOrdered)
    /// - Parameter progress: the present step or obstacle of the return.
    package static func returningToData(because failure: Cause, progress: Cause? = nil) -> Cause {
        Cause(.returningToData, because: [failure, progress])
    }
    package static func returnedToData(instance: InstanceID, because failure: Cause) -> Cause {
        Cause(.returnedToData, instance: instance, because: [failure])
    }
    package static func laterOrder(instance: InstanceID) -> Cause { Cause(.laterOrder, instance: instance) }
    /// - Parameter instance: nil for the cluster's own backups.
    package static func backupsLost(instance: InstanceID?, time: Timestamp) -> Cause {
        Cause(.backupsLost, instance: instance, time: time)
    }
    package static func keepsLaterWrites(_ volume: VolumeRecord.ID, node: String, time: Timestamp) -> Cause {
        Cause(.keepsLaterWrites, instance: volume.instance, node: node, name: volume.name, time: time)
    }
    package static func backupFailed(of run: some PlacedInstance, name: String, detail: String?) -> Cause {
        Cause(.backupFailed, instance: run.instance, node: run.node, name: name, detail: detail)
    }
    package static let bindingChanged = Cause(.bindingChanged)
    package static func clusterSecured(of run: some PlacedInstance) -> Cause {
        Cause(.clusterSecured, instance: run.instance, node: run.node)
    }
    package static let clusterSecured = Cause(.clusterSecured)
    package static func mayRebind(component: String) -> Cause { Cause(.mayRebind, component: component) }
    package static let findsVolumes = Cause(.findsVolumes)
    package static func unfitNode(node: String, because reason: Cause?) -> Cause {
        Cause(.unfitNode, node: node, because: [reason])
    }

    // MARK: The reasons why an old run stops before the new one starts

    package static let completedBefore = Cause(.completedBefore)
    package static let notRunning = Cause(.notRunning)
    package static let jobRunsAlone = Cause(.jobRunsAlone)
    package static let hasVolume = Cause(.hasVolume)
    package static let hasImageData = Cause(.hasImageData)
    package static let stopsFirstByRule = Cause(.stopsFirstByRule)
    package static let servedByStandIn = Cause(.servedByStandIn)
    package static let standInEnded = Cause(.standInEnded)
    package static let hasFixedPort = Cause(.hasFixedPort)
    package static let stopsOnDisconnect = Cause(.stopsOnDisconnect)
    package static let harmsSpread = Cause(.harmsSpread)
    package static let noSecondNode = Cause(.noSecondNode)
    package static let noQuotaForSecondRun = Cause(.noQuotaForSecondRun)

    // MARK: Waits

    package static func waitsForComponent(instance: InstanceID, component: String) -> Cause {
        Cause(.waitsForComponent, instance: instance, component: component)
    }
    package static func waitsForComponent(of run: some PlacedInstance, names: [String]) -> Cause {
        Cause(.waitsForComponent, instance: run.instance, node: run.node, names: names)
    }
    package static func waitsToMove(instance: InstanceID, node: String, component: String) -> Cause {
        Cause(.waitsToMove, instance: instance, node: node, component: component)
    }
    package static func waitsForOtherMove(of run: some PlacedInstance) -> Cause {
        Cause(.waitsForOtherMove, instance: run.instance, node: run.node)
    }
    package static func waitsForTurn(instance: InstanceID, node: String, component: String, count: Int) -> Cause {
        Cause(.waitsForTurn, instance: instance, node: node, component: component, count: count)
    }
    package static func waitsForFormerRun(instance: InstanceID, node: String?) -> Cause {
        Cause(.waitsForFormerRun, instance: instance, node: node)
    }
    package static func standsIn(instance: InstanceID, node: String, holder: InstanceID) -> Cause {
        Cause(.standsIn, instance: instance, node: node, holder: holder)
    }

    package static func waitsForStandIn(instance: InstanceID, holder: InstanceID) -> Cause {
        Cause(.waitsForStandIn, instance: instance, holder: holder)
    }

    package static func waitsForVolume(instance: InstanceID, holder: InstanceID) -> Cause {
        Cause(.waitsForVolume, instance: instance, holder: holder)
    }

    package static func volumesApart(instance: InstanceID, node: String) -> Cause {
        Cause(.volumesApart, instance: instance, node: node)
    }

    package static func waitsForPort(instance: InstanceID, holder: InstanceID) -> Cause {
        Cause(.waitsForPort, instance: instance, holder: holder)
    }
    package static func waitsForNode(of run: some PlacedInstance) -> Cause {
        Cause(.waitsForNode, instance: run.instance, node: run.node)
    }
    package static func waitsForVolumes(of run: some PlacedInstance) -> Cause {
        Cause(.waitsForVolumes, instance: run.instance, node: run.node)
    }
    package static func lingering(of run: some PlacedInstance) -> Cause {
        Cause(.lingering, instance: run.instance, node: run.node)
    }
    package static func oldRunEnding(instance: InstanceID) -> Cause { Cause(.oldRunEnding, instance: instance) }

    // MARK: Preflights, and the things that they find missing

    package static func preparing(instance: InstanceID, node: String, detail: String?) -> Cause {
        Cause(.preparing, instance: instance, node: node, detail: detail)
    }
    package static func preflightFailed(instance: InstanceID, node: String, because reason: Cause?) -> Cause {
        Cause(.preflightFailed, instance: instance, node: node, because: [reason])
    }
    package static func preflightTimedOut(instance: InstanceID, node: String, milliseconds: Int64, detail: String?)
        -> Cause
    { Cause(.preflightTimedOut, instance: instance, node: node, milliseconds: milliseconds, detail: detail) }
    package static func imageUnavailable(detail: String?) -> Cause { Cause(.imageUnavailable, detail: detail) }
    package static func filesUnavailable(detail: String?) -> Cause { Cause(.filesUnavailable, detail: detail) }
    package static func secretUnavailable(detail: String?) -> Cause { Cause(.secretUnavailable, detail: detail) }
    package static func portInUse(port: Int?, detail: String?) -> Cause {
        Cause(.portInUse, port: port, detail: detail)
    }
    package static func userUnavailable(detail: String?) -> Cause { Cause(.userUnavailable, detail: detail) }
    package static func programUnavailable(detail: String?) -> Cause { Cause(.programUnavailable, detail: detail) }
    package static func directoryUnavailable(detail: String?) -> Cause { Cause(.directoryUnavailable, detail: detail) }

    // MARK: Revisions

    package static func updated(revision: Int) -> Cause { Cause(.updated, revision: revision) }
    package static func scaled(revision: Int) -> Cause { Cause(.scaled, revision: revision) }
    package static func restartOrdered(names: [String], revision: Int) -> Cause {
        Cause(.restartOrdered, names: names, revision: revision)
    }
    package static func policiesChanged(revision: Int) -> Cause { Cause(.policiesChanged, revision: revision) }
    package static func rolledBack(revision: Int, earlierRevision: Int?) -> Cause {
        Cause(.rolledBack, revision: revision, earlierRevision: earlierRevision)
    }
    package static func updateCancelled(revision: Int, earlierRevision: Int?) -> Cause {
        Cause(.updateCancelled, revision: revision, earlierRevision: earlierRevision)
    }
    package static func updateFailed(revision: Int, earlierRevision: Int?, because reason: Cause?) -> Cause {
        Cause(.updateFailed, revision: revision, earlierRevision: earlierRevision, because: [reason])
    }
    package static func lastUpdateFailed(earlierRevision: Int, because reason: Cause?) -> Cause {
        Cause(.lastUpdateFailed, earlierRevision: earlierRevision, because: [reason])
    }
    package static func revisionRuns(revision: Int) -> Cause { Cause(.revisionRuns, revision: revision) }
    package static func rollout(revision: Int, count: Int, total: Int, because reason: Cause?) -> Cause {
        Cause(.rollout, revision: revision, count: count, total: total, because: [reason])
    }
    package static func noEarlierRevision(because reason: Cause?) -> Cause {
        Cause(.noEarlierRevision, because: [reason])
    }
    package static func alreadyGoingBack(because reason: Cause?) -> Cause {
        Cause(.alreadyGoingBack, because: [reason])
    }
    package static func revisionMissing(earlierRevision: Int, because reason: Cause?) -> Cause {
        Cause(.revisionMissing, earlierRevision: earlierRevision, because: [reason])
    }

    // MARK: Scheduled jobs

    package static func runsOnSchedule(name: String) -> Cause { Cause(.runsOnSchedule, name: name) }
    package static func runFailed(instance: InstanceID, node: String?, time: Timestamp, detail: String?) -> Cause {
        Cause(.runFailed, instance: instance, node: node, time: time, detail: detail)
    }
    package static func runTimedOut(instance: InstanceID, node: String?, time: Timestamp, detail: String?) -> Cause {
        Cause(.runTimedOut, instance: instance, node: node, time: time, detail: detail)
    }
    package static func runStopped(instance: InstanceID, node: String?, time: Timestamp, detail: String?) -> Cause {
        Cause(.runStopped, instance: instance, node: node, time: time, detail: detail)
    }
    package static func runLost(instance: InstanceID, node: String?, time: Timestamp, detail: String?) -> Cause {
        Cause(.runLost, instance: instance, node: node, time: time, detail: detail)
    }
    package static func runSkipped(instance: InstanceID, node: String?, time: Timestamp, detail: String?) -> Cause {
        Cause(.runSkipped, instance: instance, node: node, time: time, detail: detail)
    }
    package static func runMissed(instance: InstanceID, node: String?, time: Timestamp, detail: String?) -> Cause {
        Cause(.runMissed, instance: instance, node: node, time: time, detail: detail)
    }
    package static func runUnknown(instance: InstanceID, node: String?, time: Timestamp, detail: String?) -> Cause {
        Cause(.runUnknown, instance: instance, node: node, time: time, detail: detail)
    }
    package static func runStays(of run: some PlacedInstance) -> Cause {
        Cause(.runStays, instance: run.instance, node: run.node)
    }
    package static func unknownTimeZone(instance: InstanceID, name: String?) -> Cause {
        Cause(.unknownTimeZone, instance: instance, name: name)
    }

    // MARK: Requests

    package static let noSuchAssembly = Cause(.noSuchAssembly)
    package static let noSuchInstance = Cause(.noSuchInstance)
    package static let assemblyDestroyed = Cause(.assemblyDestroyed)
    package static let assemblyDestroying = Cause(.assemblyDestroying)
    package static func wantedOtherwise(name: String) -> Cause { Cause(.wantedOtherwise, name: name) }
    package static func revisionDeferred(revision: Int) -> Cause { Cause(.revisionDeferred, revision: revision) }
    package static func superseded(name: String, revision: Int, earlierRevision: Int) -> Cause {
        Cause(.superseded, name: name, revision: revision, earlierRevision: earlierRevision)
    }
    package static func goingBack(earlierRevision: Int, because reasons: [Cause?]) -> Cause {
        Cause(.goingBack, earlierRevision: earlierRevision, because: reasons)
    }
    package static func wentBack(earlierRevision: Int, because reason: Cause?) -> Cause {
        Cause(.wentBack, earlierRevision: earlierRevision, because: [reason])
    }
    package static func nothingToMove(of run: some PlacedInstance) -> Cause {
        Cause(.nothingToMove, instance: run.instance, node: run.node)
    }
    package static func placedElsewhere(instance: InstanceID, node: String, from: String) -> Cause {
        Cause(.placedElsewhere, instance: instance, node: node, from: from)
    }
    package static func arrived(of run: some PlacedInstance) -> Cause {
        Cause(.arrived, instance: run.instance, node: run.node)
    }
    package static let drainCancelled = Cause(.drainCancelled)
    package static func draining(node: String) -> Cause { Cause(.draining, node: node) }
    package static func drained(node: String) -> Cause { Cause(.drained, node: node) }
    package static func staying(count: Int, because reasons: [Cause?]) -> Cause {
        Cause(.staying, count: count, because: reasons)
    }
    package static func blocked(instance: InstanceID, because reason: Cause?) -> Cause {
        Cause(.blocked, instance: instance, because: [reason])
    }
    package static func givenUp(count: Int, because reason: Cause?) -> Cause {
        Cause(.givenUp, count: count, because: [reason])
    }
}
