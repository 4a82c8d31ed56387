import EtcdClient
import Foundation

/// Reads and writes the keys of self-repair. docs/store/self-repair.md lists them.
package struct RepairRecords: Sendable {
    /// Holds the repair under way. There is only this one key, so there are never two repairs at a time.
    static let current = "/gulp/repair"
    private static let history = "/gulp/repairs/"
    private static let blocker = "/gulp/blocker"
    private static let wanted = "/gulp/voters"
    private static let dismissed = "/gulp/dismissed/"
    private static let demoted = "/gulp/demoted/"
    private static let retired = "/gulp/retired/"
    private static let standbys = "/gulp/standbys/"
    private static let zones = "/gulp/zones/"
    /// The first agent writes this key.
    private static let platform = "/megam/cluster"
    private static let offerTimeToLive = Duration.seconds(30)

    /// The numbers of voters that a person may ask for. Every further voter slows the writes down.
    package static let wantedRange = 1...9

    /// The keys at one revision.
    package struct Contents: Sendable {
        package var cluster: HexID
        package var repair: Repair?
        package var isRepairUnreadable = false
        /// The revision at which the repair was written; 0 without one.
        package var revision: Int64 = 0
        /// The number of voters that a person has set.
        package var wantedVoters: Int?
        package var standbys: [Standby] = []
        package var exclusions = Exclusions()
        package var zones: [String: String] = [:]
        /// The present leader's blocker.
        var blocker: RepairBlocker?
        var hasBlockerKey = false
        var term: UInt64 = 0
        /// The revision of the read, and the number of keys that it found.
        var extent = (revision: Int64(0), keys: 0)
        /// The store has no agents and none of these keys, so its revisions belong to its clients alone.
        var isPlain = true
    }

    /// A blocker is one leader's finding. The next leader may have self-repair off, and would never delete it.
    private struct StoredBlocker: Codable {
        var blocker: RepairBlocker
        var cluster: HexID
        var term: UInt64
    }

    private let client: EtcdClient

    package init(_ client: EtcdClient) { self.client = client }

    /// The key that exists while the machine of this name is retired.
    package static func retirementKey(of name: String) -> String { retired + name }

    /// The key that exists while the machine of this name is demoted.
    package static func demotionKey(of name: String) -> String { demoted + name }

    static func dismissalKey(of member: HexID) -> String { "\(dismissed)\(member)" }

    private static var ranges: [KeyRange] {
        [current, blocker, wanted, platform].map { .key($0) } + [standbys, zones, demoted, retired].map { .prefix($0) }
    }

    /// - Parameter earlier: is returned if it still holds. That spares reading the offer of every proxy in the fleet.
    package func read(unlessStill earlier: Contents? = nil) async throws -> Contents {
        if let earlier, try await isCurrent(earlier) { return earlier }
        let result = try await client.commit(Transaction().then(Self.ranges.map { .get($0) }))
        return Self.contents(of: Self.ranges.indices.flatMap { result.get($0)?.kvs ?? [] }, result.header)
    }

    /// If no key is newer than a read, then none was added, and an equal count shows that none was deleted.
    private func isCurrent(_ earlier: Contents) async throws -> Bool {
        var counting = GetOptions()
        counting.countOnly = true
        let result = try await client.commit(
            Transaction.if(Self.ranges.map { .modRevision($0, .less, earlier.extent.revision + 1) })
                .then(Self.ranges.map { .get($0, options: counting) }))
        let count = Self.ranges.indices.reduce(0) { $0 + (result.get($1)?.count ?? 0) }
        return result.succeeded && count == earlier.extent.keys && result.header.raftTerm == earlier.term
            && result.header.clusterID == earlier.cluster.rawValue
    }

    private static func contents(of keys: [KeyValue], _ header: ResponseHeader) -> Contents {
        let cluster = HexID(header.clusterID)
        var contents = Contents(cluster: cluster, term: header.raftTerm)
        contents.extent = (header.revision, keys.count)
        // The newest offer comes first, because a proxy that has restarted at another address still has its old one.
        for kv in keys.sorted(by: { $0.modRevision > $1.modRevision }) {
            let key = kv.keyText
            func name(after prefix: String) -> String? {
                key.hasPrefix(prefix) ? String(key.dropFirst(prefix.count)) : nil
            }
            if key != blocker { contents.isPlain = false }
            if key == current {
                let repair: Repair? = decode(kv)
                contents.repair = repair?.cluster == cluster ? repair.map(Repair.init(stored:)) : nil
                contents.isRepairUnreadable = repair == nil
                contents.revision = kv.modRevision
            } else if key == blocker {
                let stored: StoredBlocker? = decode(kv)
                if stored?.cluster == cluster, stored?.term == header.raftTerm { contents.blocker = stored?.blocker }
                contents.hasBlockerKey = true
            } else if key == wanted {
                contents.wantedVoters = Int(kv.valueText).flatMap { wantedRange.contains($0) ? $0 : nil }
            } else if key.hasPrefix(standbys), let standby: Standby = decode(kv) {
                contents.standbys.append(standby)
            } else if let id = name(after: zones) {
                contents.zones[id] = kv.valueText
            } else if let name = name(after: demoted) {
                contents.exclusions.demoted[name] = decode(kv) ?? Exclusion()
            } else if let name = name(after: retired) {
                var retirement = decode(kv) ?? Exclusion()
                // A restored cluster may use the same ids. Nobody has asked to remove its members.
                if retirement.cluster != cluster { retirement.member = nil }
                contents.exclusions.retired[name] = retirement
            }
        }
        return contents
    }

    /// Returns false, and writes nothing, if the record has changed since `stored` was read.
    package func write(_ repair: Repair, over stored: Contents) async throws -> Bool {
        let now = Date().ISO8601Format()
        var repair = repair
        repair.cluster = stored.cluster
        repair.began = repair.began ?? now
        var operations: [Transaction.Operation] = repair.dismissed.map { .put(Self.dismissalKey(of: $0), now) }
        if repair.outcome == nil {
            operations.append(.put(Self.current, try Self.encode(repair.stored)))
        } else {
            repair.ended = now
            operations.append(.delete(.key(Self.current)))
            let subject = repair.reason == .vacancy ? repair.successorID : nil
            operations.append(.put("\(Self.history)\(now)-\(subject ?? repair.member)", try Self.encode(repair)))
        }
        return try await client.commit(.if(.modRevision(.key(Self.current), .equal, stored.revision)).then(operations))
            .succeeded
    }

    /// Records what holds the leader up, or that nothing does. It writes only a change, and nothing to a plain store.
    package func publish(_ blocker: RepairBlocker?, over stored: Contents) async throws {
        if let blocker, !stored.isPlain {
            guard blocker != stored.blocker else { return }
            let record = StoredBlocker(blocker: blocker, cluster: stored.cluster, term: stored.term)
            try await client.put(Self.blocker, try Self.encode(record))
        } else if stored.hasBlockerKey {
            try await client.delete(.key(Self.blocker))
        }
    }

    /// Sets the number of voters that the leader keeps. With nil it keeps the number that the member list has.
    package func setWantedVoters(_ count: Int?) async throws {
        let change: Transaction.Operation = count.map { .put(Self.wanted, "\($0)") } ?? .delete(.key(Self.wanted))
        _ = try await client.commit(Transaction().then(change), mayRepeat: true)
    }

    /// Whether the member is to go on as a proxy after its removal. Only a cluster with a quorum answers.
    package func wasDismissed(_ member: HexID, from cluster: HexID) async throws -> Bool {
        let answer = try await client.get(.key(Self.dismissalKey(of: member)))
        guard answer.header.clusterID == cluster.rawValue else {
            throw EtcdError(.failedPrecondition, "cluster \(HexID(answer.header.clusterID)) answers, not \(cluster)")
        }
        return answer.first != nil
    }

    /// Records a member's zone, unless the store has it already.
    package func publish(zone: String, of member: HexID) async throws {
        let key = "\(Self.zones)\(member)"
        _ = try await client.commit(.if(.value(.key(key), .equal, zone)).else(.put(key, zone)), mayRepeat: true)
    }

    /// Offers the proxy under a lease, and returns when that lease is lost. Cancelling withdraws the offer. A retired
    /// machine offers nothing, and returns at once.
    package func offer(_ standby: Standby) async throws {
        let retirement = Self.retirementKey(of: standby.name)
        guard try await client.get(.key(retirement)).first == nil else { return }
        let keeper = try await client.keepLease(timeToLive: Self.offerTimeToLive)
        // A task of its own is not cancelled with this one.
        func withdraw() async { await Task { try? await keeper.revoke(timeout: .seconds(1)) }.value }
        do {
            let offer = Transaction.if(.isAbsent(retirement))
                .then(.put("\(Self.standbys)\(keeper.lease)", try Self.encode(standby), lease: keeper.lease))
            guard try await client.commit(offer).succeeded else { return await withdraw() }
            _ = try await keeper.waitUntilLost()
        } catch {
            await withdraw()
            throw error
        }
    }

    /// Ends the offers of the proxy with this name. The proxy offers itself again unless it is retired.
    package func revokeOffers(of name: String) async throws {
        for kv in try await client.get(.prefix(Self.standbys)).kvs {
            guard let standby: Standby = Self.decode(kv), standby.name == name, let lease = kv.lease else { continue }
            do { try await client.revokeLease(lease) } catch let error as EtcdError where error.reason == .leaseNotFound
            {}
        }
    }

    private static func decode<Record: Decodable>(_ kv: KeyValue) -> Record? {
        try? JSONDecoder().decode(Record.self, from: Data(kv.value))
    }

    package static func encode(_ record: some Encodable) throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return Array(try encoder.encode(record))
    }
}
