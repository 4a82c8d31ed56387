import AgentCore
import EtcdClient
import Glibc
import LaunchModel
import LocalNode
import Logging
import Waiting

/// A period in which the node is registered: its `alive` key exists, under a lease that the agent renews.
struct Registration: Sendable {
    /// Increases with each registration.
    var number: Int
    var keeper: LeaseKeeper
    /// ``NodePresence``'s key, and what it holds as long as no other agent has taken it.
    var aliveKey: String
    var presence: [UInt8]
    /// The cluster that the store belongs to.
    var cluster: ClusterNote
    /// Ends the registration. The loop calls it when a transaction shows that the key is no longer this agent's.
    var doubt: @Sendable () -> Void

    /// A transaction that succeeds only while this registration is valid.
    var condition: Transaction {
        Transaction.if(.lease(.key(aliveKey), .equal, keeper.lease)).and([.value(.key(aliveKey), .equal, presence)])
    }

    /// Whether the registration was valid when `alive` was read.
    func isShown(by alive: KeyValue?) -> Bool { alive?.lease == keeper.lease && alive?.value == presence }
}

/// Keeps the node registered, and passes on its assignments, deletion orders and preflights.
///
/// ```
/// lease: the noted one if it lives, else a new one ──► `alive` and the node's record, in one transaction
///   ▲                                                     │
///   │ pause, doubling                                     ▼
///   └── lease lost, `alive` gone, watch refused ◄── read all at one revision, watch from the next
/// ```
///
/// The lease of `alive` shows which agent owns the key. If another agent does, this one waits (`DuplicateCheck`).
/// Two agents share a lease if a running machine was cloned with its memory, or a directory was copied within a machine. The later one then writes its process name into `alive`,
/// and the earlier one gives the lease up at once and waits.
///
/// A node with data of another cluster is not registered: it says so, in the log and in the store, and waits for a person
/// (`ClusterCheck`). A node whose disk has stalled lets its lease expire, so that the engine treats it as lost (`DiskProbe`).
struct Registrar: Sendable {
    /// The registrar's messages. Each registration sends them in this order.
    enum News: Sendable {
        /// The node is registered. The store has these reports and these keys of kept directories and volumes.
        case registered(Registration, reports: [InstanceID: StoredReport], kept: [KeyValue])
        /// All assignments, and all orders to delete something.
        case all(number: Int, [InstanceID: DesiredInstance], [Deletion.Subject: Int64])
        /// The assignments and orders that have changed since; nil means that the order was deleted.
        case changes(number: Int, [InstanceID: DesiredInstance], [Deletion.Subject: Int64?])
        /// The keys of all preflights, or of those that have changed since; nil means that the key was deleted.
        case preflights([InstanceID: KeyValue?], areAll: Bool)
        case unregistered
        /// A person has retired the node, so nothing is assigned to it.
        case retired
        /// The agent has learned whether another one is this node.
        case standing(Standing)
    }

    let client: EtcdClient
    let configuration: AgentConfiguration
    let data: DataDirectory
    let claims: ClaimFile
    let disk: DiskProbe?
    /// Returns the node's record as it is now.
    let describe: @Sendable () async -> NodeRecord
    /// Sets the fields of that record which change while the node is registered. It is called often.
    let refresh: @Sendable (inout NodeRecord) async -> Void
    let logger: Logger
    let tell: @Sendable (News) -> Void

    /// The pause between two looks at the node's record.
    private static let recordInterval: Duration = .seconds(5)

    /// Identifies this process in ``NodePresence``.
    private let process = String(UInt64.random(in: .min ... .max), radix: 16)

    private var aliveKey: String { Keys.alive(configuration.nodeName) }

    private var duplicates: DuplicateCheck {
        DuplicateCheck(
            client: client, node: configuration.nodeName, data: data, claims: claims, logger: logger,
            tell: { [tell] in tell(.standing($0)) })
    }

    private var notOurs: Ended { Ended("the key \(aliveKey) is no longer under this agent's lease") }

    /// Why a registration has ended.
    private struct Ended: Error, CustomStringConvertible {
        let description: String
        /// Another agent has taken the lease itself.
        let isLeaseTaken: Bool
        init(_ description: String, isLeaseTaken: Bool = false) {
            self.description = description
            self.isLeaseTaken = isLeaseTaken
        }
    }

    /// Registers the node, and again after every failure, until the task is cancelled.
    func run() async throws {
        var number = 0
        var failures = 0
        // The lease of this process's last registration. A restored store may show it with an earlier process's name.
        var held: (lease: LeaseID, clusterID: UInt64)?
        while true {
            number += 1
            var registeredAt: ContinuousClock.Instant?
            var isStoreAway = false
            do {
                try await disk?.waitWhileStalled()
                var record = await describe()
                await refresh(&record)
                let keeper = try await acquireLease()
                defer { keeper.stop() }
                let check = ClusterCheck(client: client, configuration: configuration, data: data, logger: logger)
                let cluster = try await check.cluster(for: record, keeper)
                let isHeld = held?.lease == keeper.lease && held?.clusterID == keeper.clusterID
                let (revision, presence) = try await register(record, keeper, isHeld: isHeld)
                held = (keeper.lease, keeper.clusterID)
                duplicates.registered(record)
                registeredAt = .now
                logger.info("registered", metadata: ["lease": "\(keeper.lease)", "revision": "\(revision)"])
                // Each registration needs its own stream, because a stream ends with the task that reads it.
                let (doubts, doubt) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
                let registration = Registration(
                    number: number, keeper: keeper, aliveKey: aliveKey, presence: presence, cluster: cluster,
                    doubt: { doubt.yield() })
                try await followUntilEnded(registration, as: record, doubts)
            } catch {
                try Task.checkCancellation()
                if (error as? Ended)?.isLeaseTaken ?? false {
                    duplicates.saveContest()
                    data.dropLease()
                }
                if let error = error as? EtcdError { isStoreAway = error.isOutage && error.tlsFailure == nil }
                if let registeredAt, .now - registeredAt > RegistrationRules.longestPause { failures = 0 }
                failures += 1
                // Log only some failures, so that a long outage does not fill the log.
                logger.log(
                    level: failures <= 3 || failures % 30 == 0 ? .warning : .debug,
                    registeredAt != nil ? "no longer registered; registering again" : "cannot register; trying again",
                    metadata: ["reason": "\(error)", "failures": "\(failures)"])
            }
            tell(.unregistered)
            tell(.standing(claims.claim.standing))
            let pause = RegistrationRules.pause(
                after: failures, isStoreAway: isStoreAway, leaseTTL: configuration.leaseTTL)
            try await Task.sleep(for: pause * Double.random(in: 0.75...1.25))
        }
    }

    // MARK: The lease and the node's key

    /// The lease of the last registration if it lives and is this node's, else a new one.
    private func acquireLease() async throws -> LeaseKeeper {
        if let note = data.readLease() {
            if note.isFor(configuration.nodeName), !note.isCopy(in: data, at: configuration.advertiseHost) {
                do {
                    let keeper = try await client.keepLease(LeaseID(rawValue: note.lease))
                    logger.info("the lease is still alive; resuming it", metadata: ["lease": "\(keeper.lease)"])
                    return keeper
                } catch let error as EtcdError where error.reason == .leaseNotFound {}
            } else {
                // The old lease is not revoked, because runs that depend on it may live until it expires.
                logger.warning(
                    "the noted lease is of another node, machine or boot; taking a new one",
                    metadata: ["lease": "\(LeaseID(rawValue: note.lease))", "noted-node": "\(note.node ?? "unknown")"])
            }
        }
        let keeper = try await client.keepLease(timeToLive: configuration.leaseTTL)
        saveLease(keeper.lease, since: .now)
        return keeper
    }

    /// Saves the lease. If that fails, the next agent merely has to wait until the lease expires.
    private func saveLease(_ lease: LeaseID, since: Timestamp) {
        let note = LeaseNote(
            lease: lease.rawValue, since: since, node: configuration.nodeName, boot: LeaseNote.presentBoot,
            address: configuration.advertiseHost, inode: data.inode)
        do throws(AgentError) { try data.write(note) } catch {
            logger.error("cannot note the lease", metadata: ["error": "\(error)"])
        }
    }

    /// Throws if another agent with the same lease has written `alive`.
    private func checkProcess(_ alive: KeyValue) throws {
        if (try? NodePresence(json: alive.value))?.process == process { return }
        logger.error(
            "another agent has this one's lease and name: was the data directory copied?",
            metadata: ["presence": "\(alive.valueText)"])
        throw Ended("another agent has taken the lease up", isLeaseTaken: true)
    }

    /// Puts the node's keys. Waits while another agent has that name.
    ///
    /// - Parameter isHeld: this process was registered under the lease before.
    /// - Returns: a revision at which the node was registered, and what `alive` holds.
    private func register(_ record: NodeRecord, _ keeper: LeaseKeeper, isHeld: Bool) async throws -> (
        Int64, presence: [UInt8]
    ) {
        let nodeKey = Keys.node(configuration.nodeName)
        while true {
            try await waitWhileRetired(record, keeper)
            let vacancy = try await duplicates.waitForVacancy(for: record, keeper)
            let alive = vacancy.alive
            if let alive, isHeld { try checkProcess(alive) }
            let noted = alive == nil ? nil : data.readLease()
            let since = noted?.since ?? .now
            if alive == nil { saveLease(keeper.lease, since: since) }
            let presence = NodePresence(since: since, pid: getpid(), process: process).json
            var writes = vacancy.cleanUp
            if alive?.value != presence { writes.append(.put(aliveKey, presence, lease: keeper.lease)) }
            if vacancy.record?.value != record.json { writes.append(.put(nodeKey, record.json)) }
            // Compare the revision, not just the lease, so that a delayed transaction cannot overwrite another agent's
            // key.
            let result = try await client.commit(
                Transaction.if(.modRevision(.key(aliveKey), .equal, alive?.modRevision ?? 0), .isAbsent(retirementKey))
                    .then(writes),
                mayRepeat: true)
            // A repeated transaction may report failure although it succeeded. The next read shows that.
            if result.succeeded { return (result.header.revision, presence) }
        }
    }

    /// Rewrites the node's record when it changes, as by a full disk.
    private func keepCurrent(_ registered: NodeRecord, _ registration: Registration) async throws {
        // It is nil after a failed write, which the store may have executed.
        var stored: NodeRecord? = registered
        let pause = Self.recordInterval
        // This record carries the failures of the other loops, so its own can only be logged.
        await ControlLoop(to: "update the node's record", logger: logger, retries: pause...pause).run(
            first: .after(pause)
        ) {
            var record = registered
            await refresh(&record)
            guard record != stored else { return .after(pause) }
            let write = registration.condition.and([.isAbsent(retirementKey)])
                .then(.put(Keys.node(configuration.nodeName), record.json))
            stored = nil
            _ = try await client.commit(write, mayRepeat: true)
            stored = record
            return .after(pause)
        }
        throw CancellationError()
    }

    // MARK: The assignments

    /// Passes on the store's changes until the registration ends, and throws the reason.
    private func followUntilEnded(_ registration: Registration, as record: NodeRecord, _ doubts: AsyncStream<Void>)
        async throws
    {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                throw Ended("the lease was lost: \(try await registration.keeper.waitUntilLost())")
            }
            group.addTask {
                for await _ in doubts { throw notOurs }
                try Task.checkCancellation()
            }
            if let disk {
                group.addTask {
                    try await disk.waitForStall()
                    throw Ended(
                        "the disk has not finished a write for \(DiskProbe.limit); the node is lost until it has")
                }
            }
            group.addTask { try await follow(registration) }
            group.addTask { try await keepCurrent(record, registration) }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    /// Any failure ends the registration, and ``run()`` reports it.
    private func follow(_ registration: Registration) async throws {
        let node = configuration.nodeName
        var isFirst = true
        try await StoreFollower(client, of: "the assignments", logger: nil).run { read in
            // The read is linearizable, so it sees the registration.
            let stored = try await read.keys(
                in: [Keys.agent(node), Keys.reports(node), Keys.kept(node), Keys.volumes(node)].map { .prefix($0) })
            guard let alive = stored[0].first(where: { $0.keyText == aliveKey }),
                alive.lease == registration.keeper.lease
            else { throw notOurs }
            try checkProcess(alive)
            if isFirst {
                let reports = StoredReport.read(stored[1], lease: registration.keeper.lease)
                tell(.registered(registration, reports: reports, kept: stored[2] + stored[3]))
            } else {
                logger.info("changes were compacted before they were read; reading everything")
            }
            isFirst = false
            passOn(all: stored[0], of: registration)
            return [.prefix(Keys.agent(node))]
        } events: { events in
            try passOn(events, of: registration)
        } failure: { error in
            throw error
        }
    }

    private func passOn(all stored: [KeyValue], of registration: Registration) {
        var wishes: [InstanceID: DesiredInstance] = [:]
        var deletions: [Deletion.Subject: Int64] = [:]
        var preflights: [InstanceID: KeyValue?] = [:]
        for kv in stored {
            switch content(of: kv) {
            case .assignment(let instance):
                wishes[instance] = DesiredInstance(kv, of: instance, in: registration.keeper)
            case .deletion(let subject): deletions[subject] = kv.modRevision
            case .preflight(let instance): preflights[instance] = kv
            case .other: break
            }
        }
        tell(.all(number: registration.number, wishes, deletions))
        tell(.preflights(preflights, areAll: true))
    }

    private func passOn(_ events: [WatchEvent], of registration: Registration) throws {
        var wishes: [InstanceID: DesiredInstance] = [:]
        var deletions: [Deletion.Subject: Int64?] = [:]
        var preflights: [InstanceID: KeyValue?] = [:]
        for event in events {
            if event.kv.keyText == aliveKey {
                guard event.kind == .put, event.kv.lease == registration.keeper.lease else {
                    throw Ended("the key \(aliveKey) was deleted or taken")
                }
                try checkProcess(event.kv)
                continue
            }
            let isThere = event.kind == .put
            switch content(of: event.kv) {
            case .assignment(let instance):
                wishes[instance] = isThere ? DesiredInstance(event.kv, of: instance, in: registration.keeper) : .absent
            case .deletion(let subject):
                deletions.updateValue(isThere ? event.kv.modRevision : nil, forKey: subject)
            case .preflight(let instance): preflights.updateValue(isThere ? event.kv : nil, forKey: instance)
            case .other: break
            }
        }
        if !wishes.isEmpty || !deletions.isEmpty {
            tell(.changes(number: registration.number, wishes, deletions))
        }
        if !preflights.isEmpty { tell(.preflights(preflights, areAll: false)) }
    }

    private enum Content {
        case assignment(InstanceID)
        case deletion(Deletion.Subject)
        case preflight(InstanceID)
        case other
    }

    private func content(of kv: KeyValue) -> Content {
        switch StoreKey(key: kv.key) {
        case .assignment(configuration.nodeName, let instance): return .assignment(instance)
        case .deletion(configuration.nodeName, let subject): return .deletion(subject)
        case .preflight(_, let instance): return .preflight(instance)
        // `IngressNode` and `Maintenance` watch their keys themselves.
        case .alive, .refusal, .adoption, .other(.doorChallenge), .other(.doorCertificate), .other(.maintenance):
            return .other
        default:
            logger.warning("a key that means nothing to this agent", metadata: ["key": "\(kv.keyText)"])
            return .other
        }
    }
}

extension DesiredInstance {
    /// Parses and validates an assignment, since anybody may have written the value.
    ///
    /// - Parameter lease: the node's lease, which names the store.
    init(_ kv: KeyValue, of instance: InstanceID, in lease: LeaseKeeper) {
        func unreadable(_ reason: String) -> DesiredInstance {
            .unreadable(
                token: kv.createRevision,
                reason:
                    "its assignment cannot be used: \(reason); destroy the assembly, fix its file and launch it again")
        }
        var assignment: Assignment
        do throws(RecordError) { assignment = try Assignment(json: kv.value) } catch {
            self = unreadable(error.description)
            return
        }
        if let store = assignment.scheduled?.store, lease.clusterID != 0, store != String(lease.clusterID, radix: 16) {
            assignment.scheduled?.isFromSnapshot = true
        }
        // An engine of release 0.4 gives a copy all permissions of its organisation.
        if instance.trial != nil { assignment.permissions = assignment.permissions?.ofTrialCopy }
        // Validate the component alone. Its dependencies are the engine's concern.
        let component = assignment.component
        if assignment.instance != instance || component.name != instance.component {
            self = unreadable("it is of \(assignment.instance), component \(component.name)")
        } else if let complaint = component.complaint {
            self = unreadable(complaint.description)
        } else {
            self = .assigned(token: kv.createRevision, assignment)
        }
    }
}
