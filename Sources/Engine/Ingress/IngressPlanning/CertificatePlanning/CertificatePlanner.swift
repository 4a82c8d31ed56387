import IngressModel
import LaunchModel

/// Makes one ``CertificatePlan``.
package struct CertificatePlanner {
    private static let ordersAtOnce = 4

    private let situation: Situation
    private let now: Timestamp
    private var plan = CertificatePlan()
    private var account: AcmeAccount?
    /// The organisations' own certificates, by `ORGANISATION HOST`, where the host may be a wildcard.
    private var own: [String: CertificateFacts] = [:]
    private var budget: OrderBudget

    private var state: HostState { situation.state }

    /// - Parameters:
    ///   - thumbprint: that of the account's key; nil while there is none.
    ///   - sign: has the authority issue a certificate for a host.
    package static func plan(
        _ situation: Situation, at now: Timestamp, thumbprint: String?, sign: (String) -> CertificateFacts?
    ) -> CertificatePlan {
        var planner = CertificatePlanner(situation, now)
        planner.planAccount(thumbprint: thumbprint)
        planner.planHosts(sign)
        return planner.plan
    }

    private init(_ situation: Situation, _ now: Timestamp) {
        self.situation = situation
        self.now = now
        budget = OrderBudget(situation.state, at: now)
        for (organisation, certificates) in state.own {
            for (_, facts) in certificates.sorted(by: { $0.key < $1.key }) {
                for key in facts.hosts.map({ "\(organisation) \($0)" }) {
                    if own[key].map({ $0.notAfter < facts.notAfter }) ?? true { own[key] = facts }
                }
            }
        }
    }

    private mutating func wake(at times: Timestamp?...) {
        plan.wakeAt = (times + [plan.wakeAt]).compactMap(\.self).filter { $0 > now }.min()
    }

    /// Ends an attempt that is no longer running, and returns its outcome.
    private func settle(_ attempts: inout Attempts, of task: AcmeTask) -> Outcome? {
        guard attempts.isUnderWay == true, !situation.running.contains(task) else { return nil }
        attempts.end(with: situation.outcomes[task], at: now)
        return situation.outcomes[task]
    }

    // MARK: The account

    private mutating func planAccount(thumbprint: String?) {
        plan.recorded.insert(.registration)
        guard let settings = state.settings, let thumbprint else { return }
        var next = AcmeAccount(thumbprint: thumbprint, attempts: Attempts(settings))
        if let stored = state.account, stored.thumbprint == thumbprint { next = stored }
        switch settle(&next.attempts, of: .registration) {
        case .registered(let url, let terms):
            next.url = url
            next.terms = terms
        // A key that has had an account under these settings and is refused now was deactivated, which is for good.
        case .failed(_, _, isAccountLost: true):
            plan.dropsAccountKey = next.attempts.succeeded.contains { $0 >= settings.agreedAt }
        default: break
        }
        let isLost = situation.outcomes.values.contains { if case .failed(_, _, true) = $0 { true } else { false } }
        let isChanged = next.attempts.settings != settings.agreedAt
        if isLost || isChanged { next.url = nil }
        // An admin may need several tries to get the settings right.
        if isChanged { next.attempts.begun = [] }
        next.attempts = next.attempts.adjusted(to: settings, at: now)
        if next.url == nil, !situation.isBusy(with: .registration) {
            let start = next.attempts.next(isWeeklyLimited: false) ?? now
            wake(at: start)
            if start <= now {
                next.attempts.begin(at: now)
                plan.acmeTasks.append(.registration)
            }
        }
        account = next
        if next != state.account { plan.account = next }
    }

    // MARK: The hosts

    private mutating func planHosts(_ sign: (String) -> CertificateFacts?) {
        let names = Set(state.hosts.keys).union(state.released.keys).union(situation.wanted.keys)
        for case .order(let host) in situation.outcomes.keys where !names.contains(host) {
            plan.recorded.insert(.order(host: host))
        }
        // Renewals get the free turns first, and names that keep failing get them late. Previews come last.
        let queue = names.map { (host: String) -> (Int, Int, String) in
            var rank = state.hosts[host]?.acme == nil ? 1 : 0
            if PreviewContract.isPreview(host: host) { rank += 2 }
            return (rank, state.hosts[host]?.attempts?.failures ?? 0, host)
        }
        for (_, _, host) in queue.sorted(by: <) where plan.hosts.count < CertificatePlan.maximumHosts {
            let record = planHost(host, sign)
            plan.recorded.insert(.order(host: host))
            if record != state.hosts[host] ?? state.released[host] { plan.hosts.updateValue(record, forKey: host) }
        }
    }

    private mutating func planHost(_ host: String, _ sign: (String) -> CertificateFacts?) -> HostRecord? {
        let wanted = situation.wanted[host]
        guard let owner = wanted?.organisation ?? state.hosts[host]?.organisation else {
            wake(at: state.released[host]?.reservedUntil)
            return state.released[host].flatMap { $0.reservedUntil ?? now > now ? $0 : nil }
        }
        var record = state.hosts[host] ?? state.released[host] ?? HostRecord(organisation: owner)
        if record.organisation != owner || record.isReleased == true { record = record.passed(to: owner) }
        if state.secrets[HostKeys.issuedKey(host, by: .acme)] == nil { record.acme = nil }
        if state.secrets[HostKeys.issuedKey(host, by: .authority)] == nil { record.authority = nil }
        if var attempts = record.attempts {
            if case .issued(let facts) = settle(&attempts, of: .order(host: host)) {
                record.acme = facts
                record.isRenewalWanted = nil
            }
            if record.dnsProblem != nil { attempts.pauseForDNS() }
            record.attempts = state.settings.map { attempts.adjusted(to: $0, at: now) } ?? attempts
        }
        record.unusedSince = wanted == nil ? record.unusedSince ?? now : nil
        if let end = record.reservedUntil, end <= now { return nil }
        wake(at: record.reservedUntil)
        record.served = nil
        record.problem = nil
        judgeDNS(of: host, &record)
        if let tls = wanted?.tls, tls != .off { serve(host, tls, &record, sign) }
        if record.served?.source != .authority { record.authority = nil }
        return record
    }

    /// Records where the name leads, and ends the back-off when it begins to lead here.
    private func judgeDNS(of host: String, _ record: inout HostRecord) {
        guard let addresses = state.entrance?.addresses, !addresses.isEmpty, record.unusedSince == nil,
            !state.isBehindProxies
        else {
            record.dnsProblem = nil
            return
        }
        // The wrong addresses are not recorded: those of a CDN change all the time, and an idle cluster writes nothing.
        switch situation.pointing[host] {
        case .elsewhere: record.dnsProblem = Cause.hostPointsElsewhere(name: host, names: addresses)
        case .nowhere: record.dnsProblem = Cause.hostPointsNowhere(name: host, names: addresses)
        case .here: if record.dnsProblem.take() != nil { record.attempts?.forgetFailures() }
        case nil: break
        }
    }

    /// Chooses the best valid certificate, and orders one if it is due.
    private mutating func serve(
        _ host: String, _ tls: RouteSpecification.TLS, _ record: inout HostRecord, _ sign: (String) -> CertificateFacts?
    ) {
        let covering = CertificateFacts.names(covering: host).compactMap { own["\(record.organisation) \($0)"] }
        let added = tls == .auto || tls == .own ? covering.max { $0.notAfter < $1.notAfter } : nil
        let issued = tls == .auto || tls == .acme ? record.acme : nil
        wake(at: added?.renewsAt, added?.notAfter, issued?.renewsAt, issued?.notAfter)
        record.served = [added, issued].compactMap(\.self).first { $0.notAfter > now }

        let isCovered = added.map { $0.renewsAt > now } ?? false
        let isOffered = state.settings?.mayCertify(host) ?? (issued.map { $0.notAfter > now } ?? false)
        let usesAcme = tls == .acme || (tls == .auto && isOffered && !isCovered)
        if usesAcme {
            record.problem = order(host, &record)
        } else if let added, !isCovered {
            record.problem =
                added.notAfter > now
                ? Cause.certificateExpiring(name: host, time: added.notAfter)
                : Cause.certificateExpired(name: host, time: added.notAfter)
        } else if tls == .own, added == nil {
            record.problem = Cause.certificateMissing(name: host, organisation: record.organisation)
        }
        if record.served == nil {
            let isForced = !usesAcme && record.isRenewalWanted == true
            let isGood = record.authority.map {
                $0.origin == state.authority?.id && $0.notBefore <= now && $0.renewsAt > now
            }
            if isForced || isGood != true { record.authority = sign(host) }
            record.served = record.authority
            wake(at: record.authority?.renewsAt)
        }
        if !usesAcme { record.isRenewalWanted = nil }
    }

    /// Begins an order if one is due and allowed. Returns why the host lacks its certificate.
    private mutating func order(_ host: String, _ record: inout HostRecord) -> Cause? {
        func pending(_ reason: Cause?) -> Cause { Cause.certificatePending(name: host, because: reason) }
        let isFresh = record.acme.map { $0.renewsAt > now } ?? false
        guard let settings = state.settings else { return isFresh ? nil : pending(Cause.acmeNotSetUp) }
        if isFresh, record.acme?.origin == settings.directory, record.isRenewalWanted != true { return nil }
        // A renewal that goes well is nothing to report.
        let quiet = record.served == nil ? pending(nil) : nil
        guard account?.url != nil else { return account?.attempts.failure.map(pending) ?? quiet }
        guard situation.doors != .down else { return pending(Cause.certificateNeedsDoor) }

        var attempts = record.attempts ?? Attempts(settings)
        var start = attempts.next(isWeeklyLimited: settings.trusted == nil) ?? now
        if let end = budget.endOfWait(for: host, record) { start = max(start, end) }
        wake(at: start)
        let task = AcmeTask.order(host: host)
        let hasTurn = situation.running.count + plan.acmeTasks.count < Self.ordersAtOnce
        if start <= now, situation.doors == .ready, hasTurn, !situation.isBusy(with: task) {
            attempts.begin(at: now)
            record.attempts = attempts
            budget.count(orderOf: host, record, at: now)
            plan.acmeTasks.append(task)
        }
        if attempts.isUnderWay == true { return quiet }
        // The cluster's authority serves a preview meanwhile, and nobody has anything to fix.
        if budget.endOfPreviewsWait(for: host, record) != nil { return nil }
        if var failure = attempts.failure {
            failure.name = host
            // The shared budget is left out, or every order would rewrite the records of all hosts that wait.
            let next = attempts.next(isWeeklyLimited: settings.trusted == nil) ?? attempts.begun.last
            return Cause.certificateFailed(name: host, count: attempts.failures, time: next, because: failure)
        }
        return start > now ? pending(Cause.acmeRateLimited) : quiet
    }
}
