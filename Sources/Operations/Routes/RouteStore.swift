import EtcdClient
import IngressModel
import LaunchModel
import Refusals
import Trust

/// Reads and changes routes' records in the store.
package struct RouteStore: RouteAccess {
    let store: LaunchStore
    /// Throws unless the caller may change the things of an organisation.
    private let permit: @Sendable (_ organisation: String) throws -> Void
    let maySee: @Sendable (_ organisation: String) -> Bool

    package init(
        _ store: LaunchStore, maySee: @escaping @Sendable (String) -> Bool = { _ in true },
        permit: @escaping @Sendable (String) throws -> Void = { _ in }
    ) {
        self.store = store
        self.maySee = maySee
        self.permit = permit
    }

    package func routes(of wanted: String?) async throws -> [RouteSummary] {
        let ranges = [HostKeys.claims, HostKeys.names, Keys.routes].map { KeyRange.prefix($0) }
        let (inventory, keys) = try await store.inventoryAndKeys(ranges + Inventory.ingressRanges)
        let published = Dictionary(keys.map { ($0.keyText, $0.value) }) { first, _ in first }
        let names = inventory.hosts.claims.filter { maySee($1.organisation) && wanted ?? $0 == $0 }.keys.sorted()
        var rows: [RouteSummary] = []
        for start in stride(from: 0, to: names.count, by: 24) {
            let some = names[start...].prefix(24)
            let read = try await store.inventory(
                some.flatMap { [.key(Keys.specification($0)), .key(Keys.organisation($0))] })
            for assembly in some.compactMap({ Assembly($0, in: read) }) {
                let targets = published[Keys.routes(assembly.name)].flatMap { try? PublishedRoutes(json: $0) }?.targets
                rows += Self.rows(of: assembly, targets ?? [], inventory)
            }
        }
        let used = Set(rows.compactMap { RouteClaim.host(of: $0.address) })
        for (host, record) in inventory.hosts.hosts where wanted == nil && record.unusedSince != nil {
            if !used.contains(host) { rows.append(RouteSummary(reserved: host, record)) }
        }
        return rows.filter { maySee($0.organisation) }.sorted { $0.address < $1.address }
    }

    private static func rows(of assembly: Assembly, _ targets: [PublishedRoutes.Target], _ inventory: Inventory)
        -> [RouteSummary]
    {
        let organisation = assembly.organisation ?? Ownership.standard
        let ipv6Addresses = inventory.outerIPv6Addresses
        return assembly.specification.components.flatMap { component in
            (component.routes ?? []).map { route in
                var row = RouteSummary(address: route.address, organisation: organisation)
                row.url = inventory.address(of: route)
                row.assembly = assembly.name
                row.component = component.name
                row.port = component.port(of: route)?.name
                row.isAdded = route.isAdded
                row.rules = route.hasRules ? route.rulesInWords : nil
                row.servers =
                    targets.first { $0.component == component.name && $0.port == row.port }?.servers.count ?? 0
                row.certificate = inventory.record(of: route, in: assembly)?.served
                row.dns = route.host.flatMap { inventory.hosts.dnsRecords(for: $0, adding: ipv6Addresses) }
                row.problems = inventory.problems(of: route, in: assembly)
                row.messages = row.problems.map(\.sentence)
                return row
            }
        }
    }

    package func release(_ host: String) async throws -> RouteSummary {
        let key = HostKeys.name(host)
        let secrets = [HostKeys.issuedKey(host, by: .acme), HostKeys.issuedKey(host, by: .authority)]
        let record = try await change(host) { record in
            guard record.unusedSince != nil else {
                throw OperationError(
                    .refused,
                    "\(host) still has a route; remove it from the file, or destroy its assembly (megam routes)",
                    cause: RefusalCause(.inUse, .host, host))
            }
            var rest = record.passed(to: record.organisation)
            rest.isReleased = true
            rest.unusedSince = .now
            return secrets.map { .delete(.key($0)) } + [
                rest.attempts == nil ? .delete(.key(key)) : .put(key, rest.json)
            ]
        }
        return RouteSummary(address: host, organisation: record.organisation)
    }

    /// Changes the record of a host, which looks absent to other organisations. Returns it as it was.
    func change(_ host: String, _ operations: (HostRecord) throws -> [Transaction.Operation]) async throws -> HostRecord
    {
        let key = HostKeys.name(host)
        while true {
            let state = try await store.inventory([.key(key)]).hosts
            guard let record = state.hosts[host], maySee(record.organisation) else {
                throw OperationError.missing(
                    "there is no host name", host.shortened, as: .host, among: [], otherwise: "megam routes lists them")
            }
            try permit(record.organisation)
            let change = Transaction.if(.modRevision(.key(key), .equal, state.revision(of: key)))
            if try await store.client.change(change.then(operations(record))).succeeded { return record }
        }
    }

    /// Warns that an open cluster stores a private key as it is.
    func sealingWarnings(about key: String) async -> [String] {
        do { if try await store.client.trustState() != nil { return [] } } catch { return [] }
        return [
            "this cluster is open, so everybody who reaches the store, components too, can read \(key); "
                + "gulpctl secure changes that"
        ]
    }
}

extension RouteSpecification {
    fileprivate var rulesInWords: [String] {
        [
            redirectTo.map { "redirects to \($0)" }, allowFrom.map { "admits only \($0.joined(separator: ", "))" },
            password.map { "asks for the password of \($0.user)" }, self.protocol == .grpc ? "speaks gRPC" : nil,
            isLogged == true ? "logs its requests" : nil,
        ].compactMap(\.self)
    }
}

extension RouteSummary {
    fileprivate init(reserved host: String, _ record: HostRecord) {
        self.init(address: host, organisation: record.organisation)
        reservedUntil = record.reservedUntil
    }
}
