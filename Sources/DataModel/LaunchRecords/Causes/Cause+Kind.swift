extension Cause {
    /// The kinds of causes. Its constructor in `Constructors/` shows which fields each has.
    ///
    /// A raw value is stored and never changes. Later releases add kinds, so a switch over them needs a default.
    public enum Kind: String, Codable, Sendable, CaseIterable {
        /// A kind of another release. The sentence that is stored beside the cause says what it is.
        case other

        // An assembly's states
        case launched
        case requested
        case placed
        case location
        case allStarted = "all-started"
        case allRunning = "all-running"
        case nothingToRun = "nothing-to-run"
        case retrying
        case notAllRunning = "not-all-running"
        case severalStuck = "several-stuck"
        case healthSummary = "health-summary"
        case stopping
        case stopped
        case neverPlaced = "never-placed"
        case destroying
        case destroyedOnReturn = "destroyed-on-return"
        case destroyed
        case clearingFormerLaunch = "clearing-former-launch"
        case unreadableSpecification = "unreadable-specification"
        case invalidSpecification = "invalid-specification"
        case missingWanted = "missing-wanted"
        case unreadableWanted = "unreadable-wanted"
        case braked
        case inState = "in-state"
        case notSeenByEngine = "not-seen-by-engine"

        // The engine and the nodes
        case brake
        case brakeHolds = "brake-holds"
        case brakeApplied = "brake-applied"
        case brakeReleased = "brake-released"
        case nodeForgotten = "node-forgotten"
        case noEngine = "no-engine"
        case oldEngine = "old-engine"
        case noNodes = "no-nodes"
        case nodeDown = "node-down"
        case foreignNode = "foreign-node"
        case outOfDiskSpace = "out-of-disk-space"
        case outOfInodes = "out-of-inodes"

        // An instance's state
        case unplaced
        case onLostNode = "on-lost-node"
        case cutOff = "cut-off"
        case notStarted = "not-started"
        case notReported = "not-reported"
        case starting
        case checkPending = "check-pending"
        case notUpLongEnough = "not-up-long-enough"
        case restarting
        case instanceStopped = "instance-stopped"
        case ended
        case failed
        case unhealthy
        case failsCheck = "fails-check"
        case foreignListener = "foreign-listener"
        case crashLoop = "crash-loop"
        case failing
        case hasFailed = "has-failed"
        case recentCrashes = "recent-crashes"
        case notHealthyInTime = "not-healthy-in-time"
        case onTrial = "on-trial"
        case jobRunning = "job-running"
        case jobNotDoneInTime = "job-not-done-in-time"
        case presumedJob = "presumed-job"
        case portUnreachable = "port-unreachable"
        case loopbackAddress = "loopback-address"
        case noHandshake = "no-handshake"
        case networkFault = "network-fault"
        case noContainerPath = "no-container-path"
        case containerPathFault = "container-path-fault"

        // Changes of assignments
        case assigned
        case unassigned
        case strayRemoved = "stray-removed"
        case moved
        case startedBeside = "started-beside"
        case rescued
        case rescuedBeside = "rescued-beside"
        case replacedInPlace = "replaced-in-place"
        case jobKept = "job-kept"
        case rebound

        // The reasons for such a change
        case runAgain = "run-again"
        case revisionRunsAgain = "revision-runs-again"
        case changedByRevision = "changed-by-revision"
        case replacedByRevision = "replaced-by-revision"
        case scaledDown = "scaled-down"
        case componentRemoved = "component-removed"
        case runsElsewhere = "runs-elsewhere"
        case assignedTwice = "assigned-twice"
        case alsoElsewhere = "also-elsewhere"
        case successorLost = "successor-lost"
        case nodeDrained = "node-drained"
        case replacedByPolicy = "replaced-by-policy"
        case ruledOut = "ruled-out"
        case networkElsewhere = "network-elsewhere"
        case moveOrdered = "move-ordered"
        case moveOrderedWithoutData = "move-ordered-without-data"
        case moveOrderedWithData = "move-ordered-with-data"
        case restoreOrdered = "restore-ordered"
        case importOrdered = "import-ordered"
        case seedCancelled = "seed-cancelled"
        case undoOrdered = "undo-ordered"
        case returningToData = "returning-to-data"
        case returnedToData = "returned-to-data"
        case laterOrder = "later-order"
        case backupFailed = "backup-failed"
        case backupsLost = "backups-lost"
        case keepsLaterWrites = "keeps-later-writes"
        case bindingChanged = "binding-changed"
        case clusterSecured = "cluster-secured"
        case mayRebind = "may-rebind"
        case findsVolumes = "finds-volumes"
        case unfitNode = "unfit-node"

        // The reasons why an old run stops before the new one starts
        case completedBefore = "completed-before"
        case notRunning = "not-running"
        case jobRunsAlone = "job-runs-alone"
        case hasVolume = "has-volume"
        case hasFixedPort = "has-fixed-port"
        case hasImageData = "has-image-data"
        case stopsFirstByRule = "stops-first-by-rule"
        case servedByStandIn = "served-by-stand-in"
        case standsIn = "stands-in"
        case standInEnded = "stand-in-ended"
        case waitsForStandIn = "waits-for-stand-in"
        case waitsForVolume = "waits-for-volume"
        case volumesApart = "volumes-apart"
        case stopsOnDisconnect = "stops-on-disconnect"
        case harmsSpread = "harms-spread"
        case noSecondNode = "no-second-node"
        case noQuotaForSecondRun = "no-quota-for-second-run"

        // Waits
        case waitsForComponent = "waits-for-component"
        case waitsToMove = "waits-to-move"
        case waitsForOtherMove = "waits-for-other-move"
        case waitsForTurn = "waits-for-turn"
        case noPrimary = "no-primary"
        case becomesPrimary = "becomes-primary"
        case awaitsSuccessor = "awaits-successor"
        case primaryGoesLast = "primary-goes-last"
        case handsOver = "hands-over"
        case notHandedOver = "not-handed-over"
        case waitsToRebuild = "waits-to-rebuild"
        case startsEmpty = "starts-empty"
        case unknownProvider = "unknown-provider"
        case waitsForProvider = "waits-for-provider"
        case bindingRefused = "binding-refused"
        case bindingSecretUnusable = "binding-secret-unusable"
        case waitsForFormerRun = "waits-for-former-run"
        case waitsForPort = "waits-for-port"
        case waitsForNode = "waits-for-node"
        case waitsForVolumes = "waits-for-volumes"
        case lingering
        case oldRunEnding = "old-run-ending"

        // Preflights, and the things that they find missing
        case preparing
        case preflightFailed = "preflight-failed"
        case preflightTimedOut = "preflight-timed-out"
        case imageUnavailable = "image-unavailable"
        case filesUnavailable = "files-unavailable"
        case secretUnavailable = "secret-unavailable"
        case portInUse = "port-in-use"
        case userUnavailable = "user-unavailable"
        case programUnavailable = "program-unavailable"
        case directoryUnavailable = "directory-unavailable"

        // Blockers
        case noNodeFits = "no-node-fits"
        case notPlaced = "not-placed"
        case waitsForMachine = "waits-for-machine"
        case poolBlocked = "pool-blocked"
        case pinnedNodeUnfit = "pinned-node-unfit"
        case tiedToVolumes = "tied-to-volumes"
        case runsOnlyOnce = "runs-only-once"
        case pinnedByVolumes = "pinned-by-volumes"
        case cannotMove = "cannot-move"
        case needsSecondNode = "needs-second-node"
        case ownNodeUnfit = "own-node-unfit"
        case lostAndUnplaced = "lost-and-unplaced"
        case lostWithVolumes = "lost-with-volumes"
        case agentCannotRestart = "agent-cannot-restart"
        case noPlaceInTime = "no-place-in-time"
        case placedWithOthers = "placed-with-others"
        case unmarkedCopy = "unmarked-copy"

        // An organisation's rules. `name` is the permission, and `capacity` the quota.
        case permissionMissing = "permission-missing"
        case permissionRevoked = "permission-revoked"
        case cpuQuota = "cpu-quota"
        case memoryQuota = "memory-quota"
        case instanceQuota = "instance-quota"
        case machineQuota = "machine-quota"
        case routeQuota = "route-quota"
        case resourceUndeclared = "resource-undeclared"
        case needsSecondRun = "needs-second-run"
        case unreadableRules = "unreadable-rules"

        // A node's obstacles. `count` is the number of nodes that have it.
        case nodeLost = "node-lost"
        case nodeUnreadable = "node-unreadable"
        case nodeNotAdmitted = "node-not-admitted"
        case nodeDraining = "node-draining"
        case nodeHasInstance = "node-has-instance"
        case nodeRuledOut = "node-ruled-out"
        case nodeLacksTopology = "node-lacks-topology"
        case wrongZone = "wrong-zone"
        case lacksLabel = "lacks-label"
        case nodeReserved = "node-reserved"
        case notOwnMachine = "not-own-machine"
        case cannotRunAsUser = "cannot-run-as-user"
        case oldAgent = "old-agent"
        case noContainerEngine = "no-container-engine"
        case servesNoNames = "serves-no-names"
        case enforcesNoLimits = "enforces-no-limits"
        case isolatesNoCopies = "isolates-no-copies"
        case wrongArchitecture = "wrong-architecture"
        case diskFull = "disk-full"
        case notEnoughCpu = "not-enough-cpu"
        case notEnoughMemory = "not-enough-memory"
        case portTaken = "port-taken"
        case doorHasPort = "door-has-port"

        // Revisions
        case updated
        case scaled
        case restartOrdered = "restart-ordered"
        case policiesChanged = "policies-changed"
        case rolledBack = "rolled-back"
        case updateCancelled = "update-cancelled"
        case updateFailed = "update-failed"
        case lastUpdateFailed = "last-update-failed"
        case revisionRuns = "revision-runs"
        case rollout
        case noEarlierRevision = "no-earlier-revision"
        case alreadyGoingBack = "already-going-back"
        case revisionMissing = "revision-missing"

        // Scheduled jobs. `time` is a run's due time, and `detail` its exit code or signal.
        case runsOnSchedule = "runs-on-schedule"
        case runFailed = "run-failed"
        case runTimedOut = "run-timed-out"
        case runStopped = "run-stopped"
        case runLost = "run-lost"
        case runSkipped = "run-skipped"
        case runMissed = "run-missed"
        case runUnknown = "run-unknown"
        case runStays = "run-stays"
        case unknownTimeZone = "unknown-time-zone"

        // Requests
        case noSuchAssembly = "no-such-assembly"
        case noSuchInstance = "no-such-instance"
        case assemblyDestroyed = "assembly-destroyed"
        case assemblyDestroying = "assembly-destroying"
        case wantedOtherwise = "wanted-otherwise"
        case revisionDeferred = "revision-deferred"
        case superseded
        case goingBack = "going-back"
        case wentBack = "went-back"
        case nothingToMove = "nothing-to-move"
        case placedElsewhere = "placed-elsewhere"
        case arrived
        case drainCancelled = "drain-cancelled"
        case draining
        case drained
        case staying
        case blocked
        case givenUp = "given-up"

        // Ingress nodes. A wait names them in `names`; a route's cause has its address in `name` and its assembly in `names`.
        case waitsForDoors = "waits-for-doors"
        case doorsPassedOver = "doors-passed-over"
        case routePasswordRepaired = "route-password-repaired"
        case noDoor = "no-door"
        case doorFailed = "door-failed"
        case routeRefused = "route-refused"
        case serverRefused = "server-refused"
        case certificateRefused = "certificate-refused"
        case doorPortClosed = "door-port-closed"
        case doorPortTaken = "door-port-taken"
        case firewallPortClosed = "firewall-port-closed"
        case entranceFailed = "entrance-failed"

        // Host names and their certificates. `name` is the host.
        case hostTaken = "host-taken"
        case routeTaken = "route-taken"
        case hostOfPage = "host-of-page"
        case hostPointsElsewhere = "host-points-elsewhere"
        case hostPointsNowhere = "host-points-nowhere"
        case certificatePending = "certificate-pending"
        case certificateNeedsDoor = "certificate-needs-door"
        case certificateFailed = "certificate-failed"
        case certificateMissing = "certificate-missing"
        case certificateExpiring = "certificate-expiring"
        case certificateExpired = "certificate-expired"
        case challengeFailed = "challenge-failed"
        case acmeNotSetUp = "acme-not-set-up"
        case acmeUnreachable = "acme-unreachable"
        case acmeRefused = "acme-refused"
        case acmeRateLimited = "acme-rate-limited"
        case acmeInterrupted = "acme-interrupted"

        // Probes. A broken network path has its hop in `name`, and one of the next six as its cause.
        case wayBroken = "way-broken"
        case filterDrops = "filter-drops"
        case forwardingOff = "forwarding-off"
        case engineRulesLost = "engine-rules-lost"
        case noAnswer = "no-answer"
        case nothingListens = "nothing-listens"
        case packetsRejected = "packets-rejected"
        case notListeningYet = "not-listening-yet"

        // Incidents, and the forecast of a loss
        case routeWithoutInstances = "route-without-instances"
        case backupOverdue = "backup-overdue"
        case offsiteFailed = "offsite-failed"
        case ownBackupFailed = "own-backup-failed"
        case ownBackupBehind = "own-backup-behind"
        case reportsFault = "reports-fault"
        case controllerFailing = "controller-failing"
        case drillFailed = "drill-failed"
        case gitFailed = "git-failed"
        /// The last push to the assembly `name` was not deployed. `detail` has its commit and the reason.
        case pushFailed = "push-failed"
        case diskFilling = "disk-filling"
        case storeNearQuota = "store-near-quota"
        case noSpareVoter = "no-spare-voter"
        case memberSick = "member-sick"
        case memberCutOff = "member-cut-off"
        case memberSilent = "member-silent"
        case quorumLost = "quorum-lost"
        case cloudRefuses = "cloud-refuses"

        // Policies. `detail` has the decision with its measurements. Scaling goes from `total` instances to `count`.
        case policyBlocked = "policy-blocked"
        case policyDecision = "policy-decision"
        case policyScales = "policy-scales"
        case policyRestarts = "policy-restarts"
        case policyReplaces = "policy-replaces"
        case policyGivesUp = "policy-gives-up"
        case policyHealed = "policy-healed"
        case policyWaits = "policy-waits"

        public init(from decoder: any Decoder) throws {
            self = Self(rawValue: try decoder.singleValueContainer().decode(String.self)) ?? .other
        }
    }
}
