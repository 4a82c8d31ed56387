import FairShares
import IngressModel
import LaunchModel

/// Shares out the orders that Let's Encrypt takes from the whole cluster.
struct OrderBudget {
    /// The calls that one limit still counts.
    private struct Window {
        let seconds: Int64
        private var oldest: Timestamp?
        private(set) var total = 0
        private var byOrganisation: [String: Int] = [:]

        init(seconds: Int64) { self.seconds = seconds }

        mutating func add(_ times: [Timestamp], of organisation: String, at now: Timestamp) {
            for time in times where time.adding(seconds: seconds) > now && time <= now.adding(seconds: Attempts.hour) {
                oldest = min(oldest ?? time, time)
                total += 1
                byOrganisation[organisation, default: 0] += 1
            }
        }

        var nextChange: Timestamp? { oldest?.adding(seconds: seconds) }

        /// An organisation is bound to its share only where others have host names too.
        func isFull(for organisation: String, capacity: Int, isShared: Bool) -> Bool {
            !Shares.allows(isShared ? byOrganisation[organisation, default: 0] : 0, of: total, in: capacity)
        }
    }

    /// The service takes 300 orders of an account in three hours. New names leave some to the renewals, so that one
    /// organisation's typing errors cannot let another's certificates expire.
    private static let mostNewNames = 200
    private static let mostRenewals = 280
    /// It issues 50 certificates a week below one registered domain, and does not count renewals.
    private static let mostBelowDomain = 48

    private var orders = Window(seconds: Attempts.windowSeconds)
    private var belowDomain = Window(seconds: Attempts.week)
    /// The previews' part of ``belowDomain``.
    private var ofPreviews = Window(seconds: Attempts.week)
    /// The end of the names below the cluster's domain; nil without one, and for a private service.
    private let ending: String?
    private let isShared: Bool

    init(_ state: HostState, at now: Timestamp) {
        ending = state.settings?.trusted == nil ? state.domain.domain.map { "." + $0 } : nil
        let owners = state.claims.values.map(\.organisation) + state.hosts.values.map(\.organisation)
        isShared = Set(owners).subtracting([PageGateway.owner]).count > 1
        for (host, record) in state.hosts.merging(state.released, uniquingKeysWith: { own, _ in own }) {
            guard let attempts = record.attempts, attempts.directory == state.settings?.directory else { continue }
            orders.add(attempts.begun, of: Self.holder(of: host, record), at: now)
            guard isBelowDomain(host) else { continue }
            let first = attempts.succeeded.first ?? (attempts.isUnderWay == true ? now : nil)
            if let first { count(certificateOf: host, record, issuedAt: first, at: now) }
        }
    }

    /// Returns when to ask again for a host's order; nil if it may begin.
    func endOfWait(for host: String, _ record: HostRecord) -> Timestamp? {
        if let end = endOfPreviewsWait(for: host, record) { return end }
        let owner = Self.holder(of: host, record)
        // Only a renewal that is due and has not failed gets the higher limit. One that a person has asked for, or that has
        // failed, counts like a new name.
        let isRenewal = record.acme != nil && record.isRenewalWanted != true && record.attempts?.failures ?? 0 == 0
        let capacity = isRenewal ? Self.mostRenewals : Self.mostNewNames
        if orders.isFull(for: owner, capacity: capacity, isShared: isShared && !isRenewal) { return orders.nextChange }
        guard record.acme == nil else { return nil }
        let isFull = belowDomain.isFull(for: owner, capacity: Self.mostBelowDomain, isShared: isShared)
        return isFull && isBelowDomain(host) && owner != PageGateway.owner ? belowDomain.nextChange : nil
    }

    /// The same for the lower limits of previews, which leave the rest to production. It is nil for any other host.
    func endOfPreviewsWait(for host: String, _ record: HostRecord) -> Timestamp? {
        guard PreviewContract.isPreview(host: host) else { return nil }
        if orders.total >= PreviewLimits.recentOrders { return orders.nextChange }
        guard record.acme == nil, isBelowDomain(host) else { return nil }
        if ofPreviews.total >= PreviewLimits.weeklyCertificates { return ofPreviews.nextChange }
        return belowDomain.total >= PreviewLimits.weeklyCertificatesOfAll ? belowDomain.nextChange : nil
    }

    mutating func count(orderOf host: String, _ record: HostRecord, at now: Timestamp) {
        orders.add([now], of: Self.holder(of: host, record), at: now)
        if record.acme == nil, isBelowDomain(host) { count(certificateOf: host, record, issuedAt: now, at: now) }
    }

    private mutating func count(
        certificateOf host: String, _ record: HostRecord, issuedAt time: Timestamp, at now: Timestamp
    ) {
        let holder = Self.holder(of: host, record)
        belowDomain.add([time], of: holder, at: now)
        if PreviewContract.isPreview(host: host) { ofPreviews.add([time], of: holder, at: now) }
    }

    /// An organisation's previews have a share of their own, so that they do not use up that of its production.
    private static func holder(of host: String, _ record: HostRecord) -> String {
        PreviewContract.isPreview(host: host) ? "\(record.organisation)/previews" : record.organisation
    }

    private func isBelowDomain(_ host: String) -> Bool { ending.map(host.hasSuffix) ?? false }
}
