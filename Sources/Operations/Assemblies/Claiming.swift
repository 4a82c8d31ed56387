import EtcdClient
import IngressModel
import LaunchModel
import Refusals
import Scheduler

/// The part of a launch's or an update's transaction that claims its routes.
struct Claim {
    var compares: [Transaction.Compare] = []
    var operations: [Transaction.Operation] = []
    /// The reasons why it cannot have them.
    var objections: [Cause] = []

    func requireFree() throws(OperationError) {
        guard let first = objections.first else { return }
        if first.kind == .routeQuota, let error = OperationError(objections: [first]) { throw error }
        let shown = objections.prefix(5).map(\.fact) + (objections.count > 5 ? ["and more"] : [])
        throw OperationError(
            .refused, (shown + [NextStep.describe(first.nextSteps)]).joined(separator: "; "),
            cause: RefusalCause(.nameTaken, first.kind == .routeTaken ? .route : .host, first.name))
    }
}

/// Keeps a host name in one organisation, and an address in one assembly.
extension LaunchStore {
    /// Judges the routes that an assembly does not hold yet. It reads nothing for an assembly without routes.
    ///
    /// - Parameter organisation: nil for `default`.
    func claim(for next: AssemblySpecification, organisation: String?, replacing current: Assembly?) async throws
        -> Claim
    {
        guard !next.routes.isEmpty else { return Claim() }
        let organisation = organisation ?? Ownership.standard
        let read = try await inventory(
            [.prefix(HostKeys.claims), .key(Keys.rules(of: organisation))] + Inventory.publicAddressRanges)
        let key = HostKeys.claim(next.name)
        let stored = read.hosts.claims[next.name]
        let held =
            current.map {
                RouteClaim.held(
                    by: $0.specification.routes, ofRevision: $0.specification.revisionNumber, record: $0.record,
                    claim: stored)
            } ?? []
        let all = RouteClaim(organisation: organisation, addresses: held.union(next.routes.map(\.address)))
        var claim = Claim(compares: [.modRevision(.key(key), .equal, read.hosts.revision(of: key))])
        if all != stored { claim.operations = [.put(key, all.json)] }
        let wanted = RouteClaim(organisation: organisation, addresses: all.addresses.filter { !held.contains($0) })
        // Previews have limits of their own, so that a branch cannot take the routes that production needs.
        if TrialID(ofAssembly: next.name) == nil, let quota = read.rules[organisation]?.value.quota {
            let others = read.hosts.routeCount(of: organisation) - (stored?.addresses.count ?? 0)
            let counts = [current?.specification, next].map { Set(($0?.routes ?? []).map(\.address)).count }
            let cause = quota.refusal(
                ofRoutes: counts[1], inPlaceOf: counts[0], claiming: wanted.addresses.isEmpty ? 0 : all.addresses.count,
                beside: others, organisation: organisation)
            if let cause { return Claim(objections: [cause]) }
        }
        guard !wanted.addresses.isEmpty else { return claim }
        claim.operations = [.put(key, all.json)]
        claim.compares.append(.modRevision(.prefix(HostKeys.claims), .less, read.revision + 1))
        claim.compares.append(.modRevision(.key(HostKeys.domain), .less, read.revision + 1))
        let hosts = Set(wanted.addresses.compactMap(RouteClaim.host))
        let ofPage = read.hosts.pageHosts.filter {
            CertificateFacts.names(covering: $0).contains(where: hosts.contains)
        }
        claim.objections = ofPage.map { Cause.hostOfPage(name: $0) }
        guard ofPage.isEmpty else { return claim }
        // Such a wildcard would keep all other organisations from their names.
        claim.objections = hosts.filter(read.hosts.domain.coversAutomaticNames).sorted().map {
            Cause.hostTaken(name: $0)
        }
        guard claim.objections.isEmpty else { return claim }
        claim.objections = try await objections(to: wanted, of: next.name, claims: read.hosts.claims)
        return claim
    }

    /// Submits a launch together with its claim, and again if another assembly has claimed routes meanwhile.
    ///
    /// - Parameter submit: returns nil if a comparison has failed.
    func claiming<Value>(
        _ specification: AssemblySpecification, in organisation: String?, _ launch: Transaction,
        submit: (Transaction) async throws -> Value?
    ) async throws -> Value? {
        while true {
            let claim = try await claim(for: specification, organisation: organisation, replacing: nil)
            try claim.requireFree()
            if let result = try await submit(launch.and(claim.compares).then(claim.operations)) { return result }
            if claim.compares.isEmpty { return nil }
            if try await client.commit(Transaction.if(claim.compares)).succeeded { return nil }
        }
    }

    private func objections(to wanted: RouteClaim, of name: String, claims: [String: RouteClaim]) async throws
        -> [Cause]
    {
        var causes: [Cause] = []
        for (other, claim) in claims.inOrder where other != name && !claim.objections(to: wanted, holder: other).isEmpty
        {
            // The engine may not have trimmed this claim yet, so the assembly itself decides.
            let read = try await inventory(Assembly.ranges(other) + [.key(HostKeys.claim(other))])
            guard let assembly = Assembly(other, in: read) else { continue }
            let held = RouteClaim.held(
                by: assembly.specification.routes, ofRevision: assembly.specification.revisionNumber,
                record: assembly.record, claim: read.hosts.claims[other])
            causes += RouteClaim(organisation: claim.organisation, addresses: held).objections(
                to: wanted, holder: other)
        }
        let hosts = Set(wanted.addresses.compactMap(RouteClaim.host))
        // A wildcard conflicts with any reserved name below it, so it needs all records. A plain name conflicts only with
        // its own reservation and with that of the wildcard that covers it.
        let ranges: [KeyRange] =
            hosts.contains { $0.hasPrefix("*.") }
            ? [.prefix(HostKeys.names)]
            : Set(hosts.flatMap(CertificateFacts.names(covering:))).sorted().map { .key(HostKeys.name($0)) }
        for start in stride(from: 0, to: ranges.count, by: 100) {
            let records = try await inventory(Array(ranges[start...].prefix(100))).hosts.hosts
            for (host, record) in records.inOrder where record.organisation != wanted.organisation {
                guard record.reservedUntil.map({ $0 > .now }) ?? true else { continue }
                causes += RouteClaim(organisation: record.organisation, addresses: [host])
                    .objections(to: wanted, holder: "")
            }
        }
        var seen: Set<Cause> = []
        return causes.filter { seen.insert($0).inserted }
    }
}
