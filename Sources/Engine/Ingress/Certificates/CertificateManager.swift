import Controllers
import EtcdClient
import IngressModel
import IngressPlanning
import LaunchModel
import Logging
import Scheduler
import Waiting

/// Issues and renews the certificates of routes, in the leading engine.
///
/// ```
///   /megam/hosts/ ──watch──▶ a round ──▶ CertificatePlanner ──▶ records and keys ──▶ each ingress node's copies
///   the engine's view ─────▶    ▲                           └─▶ tasks ────▶ ACME
///                               └────────────── outcomes ───────────────────┘
/// ```
///
/// Every transaction compares the leadership. In a cluster without routes it only holds a watch. With routes it looks at the
/// engine's view once a second, and plans only if something has changed or is due.
package actor CertificateManager {
    private let leading: Leading
    private let environment: [String: String]
    private let logger: Logger

    private let dns = DNSWatch()
    private var situation = Situation()
    /// The chains and keys of the outcomes, by their ids. They stay here until the store has them.
    private var issued: [String: IngressCertificate] = [:]
    private var copies = IngressNodeRecords(mayExist: false)
    private var tasks: [AcmeTask: (settings: Timestamp, task: Task<Void, Never>)] = [:]
    /// The last change that the state has; nil until the state is read.
    private var seen: Int64?
    /// The last transaction of this manager. A plan on an earlier state would repeat it.
    private var written: Int64 = 0
    private var doorAddresses: [String] = []
    private var isPlanned = false
    private var wakeAt: Timestamp?
    private let wake = Wakeup()

    private init(_ leading: Leading, _ environment: [String: String], _ logger: Logger) {
        self.leading = leading
        self.environment = environment
        self.logger = logger
    }

    /// Works for one leadership, until its task is cancelled.
    ///
    /// - Parameter environment: it names the proxy on the way to the ACME service.
    package static func run(_ leading: Leading, environment: [String: String], logger: Logger) async {
        let manager = CertificateManager(leading, environment, logger)
        async let following: Void = manager.follow()
        await manager.work()
        await following
    }

    private func follow() async {
        try? await StoreFollower(leading.client, of: "the host names", logger: logger, pageSize: 200).run { read in
            var fresh = HostState()
            var last: Int64 = 0
            try await read.eachPage(of: .prefix(HostKeys.root)) { page in
                for kv in page {
                    fresh.apply(kv.keyText, kv.value, at: kv.modRevision)
                    last = max(last, kv.modRevision)
                }
            }
            situation.state = fresh
            // The last transaction may have only deleted keys, which a read does not show.
            if read.revision >= written { written = 0 }
            noteChange(upTo: last)
            return [.prefix(HostKeys.root)]
        } events: { events in
            for event in events {
                let value = event.kind == .delete ? nil : event.kv.value
                situation.state.apply(event.kv.keyText, value, at: event.kv.modRevision)
            }
            if let last = events.last { noteChange(upTo: last.kv.modRevision) }
        }
    }

    private func noteChange(upTo revision: Int64) {
        seen = revision
        isPlanned = false
        wake.signal()
    }

    private func work() async {
        await leading.controllers.loop(.certificates, wakeup: wake).run(first: .atChange) {
            do { return try await round() } catch {
                isPlanned = false
                throw error
            }
        }
        for (_, task) in tasks.values { task.cancel() }
    }

    /// Makes at most one change.
    private func round() async throws -> ControlLoop.Next {
        guard situation.state.isInUse || copies.mayExist || !tasks.isEmpty else { return .atChange }
        await checkDNS()
        guard let survey = await survey() else { return .notReady(retryAfter: .milliseconds(50)) }
        let state = situation.state
        if survey.hosts != situation.wanted || survey.doors != situation.doors { isPlanned = false }
        situation.wanted = survey.hosts
        situation.doors = survey.doors
        doorAddresses = survey.addresses
        if let trim = survey.trimming {
            try await commit(trim)
            return .after(.seconds(1))
        }
        if !isPlanned || wakeAt.map({ $0 <= .now }) == true {
            isPlanned = true
            copies.isCurrent = false
            guard try await planAndWrite() else { return .after(.seconds(1)) }
        }
        // After a failure nothing is known about the copies, so they are read again.
        let known = copies
        copies = IngressNodeRecords(mayExist: true)
        copies = try await known.updated(from: state, survey: survey, by: leading)
        return .after(survey.doors == .catchingUp ? .milliseconds(250) : .seconds(1))
    }

    /// Only a cluster with a public address knows where its names should lead, so no other asks DNS.
    private func checkDNS() async {
        // Behind a balancer the names lead to addresses that the cluster does not know.
        let publicAddress = situation.state.isBehindProxies ? [] : situation.state.entrance?.addresses ?? []
        // A private zone may answer with the ingress nodes' private addresses.
        let found = await dns.check(
            publicAddress.isEmpty ? [] : Set(situation.wanted.keys), against: publicAddress + doorAddresses)
        if exchange(&situation.pointing, with: found) != found { isPlanned = false }
    }

    /// Returns nil until the state has this manager's writes, and the engine's view has all that the state has.
    private func survey() async -> RouteSurvey? {
        guard let view = await leading.snapshot(), let seen, seen >= written, view.revision >= seen else { return nil }
        return RouteSurvey(view, situation.state)
    }

    /// Returns whether the records are as they should be. If not, the watch starts the next round.
    private func planAndWrite() async throws -> Bool {
        for (acmeTask, running) in tasks where running.settings != situation.state.settings?.agreedAt {
            running.task.cancel()
            tasks[acmeTask] = nil
        }
        situation.running = Set(tasks.keys)
        let before = situation
        var writer = try PlanWriter(before.state, issued: issued)
        let plan = CertificatePlanner.plan(before, at: .now, thumbprint: writer.thumbprint) { writer.sign($0) }
        wakeAt = plan.wakeAt
        if !plan.isEmpty, try await !commit(writer.transaction(for: plan)) {
            isPlanned = false
            return false
        }
        for acmeTask in plan.recorded where before.outcomes[acmeTask] != nil {
            if case .issued(let facts) = situation.outcomes.removeValue(forKey: acmeTask) { issued[facts.id] = nil }
        }
        guard let settings = before.state.settings, let key = writer.accountKey else { return plan.isEmpty }
        let account = plan.account ?? before.state.account
        let external = before.state.secrets[HostKeys.externalKey].flatMap { try? SecretText(json: $0) }
        let runner = AcmeTaskRunner(
            settings: settings, key: key, account: account?.url, externalKey: external?.text, environment: environment)
        for acmeTask in plan.acmeTasks {
            let task = Task {
                let result = await runner.run(acmeTask)
                if !Task.isCancelled { end(acmeTask, result) }
            }
            tasks[acmeTask] = (settings.agreedAt, task)
        }
        return plan.isEmpty
    }

    private func end(_ task: AcmeTask, _ result: AcmeTaskRunner.Result) {
        tasks[task] = nil
        situation.outcomes[task] = result.outcome
        let subject = if case .order(let host) = task { host } else { "the ACME account" }
        switch result.outcome {
        case .registered(let url, _): logger.info("registered the ACME account", metadata: ["url": "\(url)"])
        case .issued(let facts):
            issued[facts.id] = result.certificate
            logger.info("got a certificate", metadata: ["host": "\(subject)", "expires": "\(facts.notAfter)"])
        case .failed(let cause, _, _):
            logger.warning("\(cause.fact)", metadata: ["subject": "\(subject)", "kind": "\(cause.kind.rawValue)"])
        }
        isPlanned = false
        wake.signal()
    }

    /// The transaction must change a key that the watch delivers.
    @discardableResult
    private func commit(_ transaction: Transaction) async throws -> Bool {
        let result = try await leading.client.commit(transaction.and([leading.condition]), timeout: .seconds(10))
        if result.succeeded { written = result.header.revision }
        return result.succeeded
    }
}
