import EtcdClient
import Foundation

/// Reads and writes the keys of self-repair. docs/self-repair.md lists them.
package struct RepairRecords: Sendable {
    /// Holds the repair under way. There is only this one key, so there are never two repairs at a time.
    private static let current = "/gulp/repair"
    private static let history = "/gulp/repairs/"
    private static let dismissed = "/gulp/dismissed/"
    private static let standbys = "/gulp/standbys/"
    private static let zones = "/gulp/zones/"
    private static let offerTimeToLive = Duration.seconds(30)

    /// The keys at one revision.
    struct Contents {
        var cluster: HexID
        var repair: Repair?
        /// The revision at which the repair was written; 0 without one.
        var revision: Int64
        var standbys: [Standby]
        var zones: [String: String]
    }

    struct UnreadableRecord: Error, CustomStringConvertible {
        var description: String { "the key \(current) does not hold the record of a repair; delete it" }
    }

    private let client: EtcdClient

    package init(_ client: EtcdClient) { self.client = client }

    func read() async throws -> Contents {
        let result = try await client.commit(
            Transaction().then(.get(.key(Self.current)), .get(.prefix(Self.standbys)), .get(.prefix(Self.zones))),
            mayRepeat: true)
        let (decoder, stored) = (JSONDecoder(), result.get(0)?.first)
        let repair = stored.flatMap { try? decoder.decode(Repair.self, from: Data($0.value)) }
        if stored != nil, repair == nil { throw UnreadableRecord() }
        let zones = (result.get(2)?.kvs ?? []).map { (String($0.keyText.dropFirst(Self.zones.count)), $0.valueText) }
        let cluster = HexID(result.header.clusterID)
        return Contents(
            cluster: cluster, repair: repair?.cluster == cluster ? repair : nil, revision: stored?.modRevision ?? 0,
            standbys: (result.get(1)?.kvs ?? []).compactMap { try? decoder.decode(Standby.self, from: Data($0.value)) },
            zones: Dictionary(zones) { first, _ in first })
    }

    /// Returns false, and writes nothing, if the record has changed since `stored` was read.
    func write(_ repair: Repair, over stored: Contents) async throws -> Bool {
        let now = Date().ISO8601Format()
        var repair = repair
        repair.cluster = stored.cluster
        repair.began = repair.began ?? now
        var operations: [Transaction.Operation] = repair.dismissed.map { .put("\(Self.dismissed)\($0)", now) }
        if repair.outcome == nil {
            operations.append(.put(Self.current, try Self.encode(repair)))
        } else {
            repair.ended = now
            operations.append(.delete(.key(Self.current)))
            operations.append(.put("\(Self.history)\(now)-\(repair.member)", try Self.encode(repair)))
        }
        return try await client.commit(.if(.modRevision(.key(Self.current), .equal, stored.revision)).then(operations))
            .succeeded
    }

    /// Whether self-repair, and not a person, decided to remove the member. Only a cluster with a quorum answers.
    package func wasDismissed(_ member: HexID, from cluster: HexID) async throws -> Bool {
        let answer = try await client.get(.key("\(Self.dismissed)\(member)"))
        guard answer.header.clusterID == cluster.rawValue else {
            throw EtcdError(.failedPrecondition, "cluster \(HexID(answer.header.clusterID)) answers, not \(cluster)")
        }
        return answer.first != nil
    }

    /// Records a member's zone, unless the store has it already.
    func publish(zone: String, of member: HexID) async throws {
        let key = "\(Self.zones)\(member)"
        _ = try await client.commit(.if(.value(.key(key), .equal, zone)).else(.put(key, zone)), mayRepeat: true)
    }

    /// Offers the proxy under a lease, and returns when that lease is lost. Cancelling withdraws the offer.
    package func offer(_ standby: Standby) async throws {
        let keeper = try await client.keepLease(timeToLive: Self.offerTimeToLive)
        do {
            try await client.put("\(Self.standbys)\(keeper.lease)", try Self.encode(standby), lease: keeper.lease)
            _ = try await keeper.waitUntilLost()
        } catch {
            // A task of its own is not cancelled with this one.
            await Task { try? await keeper.revoke(timeout: .seconds(1)) }.value
            throw error
        }
    }

    private static func encode(_ record: some Encodable) throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return Array(try encoder.encode(record))
    }
}
