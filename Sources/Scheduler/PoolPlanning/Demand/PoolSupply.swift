import CloudModel
import LaunchModel

/// Says how many more machines a pool may make, in which zones, and what their nodes will be like.
struct PoolSupply {
    let pool: Pool
    let status: PoolStatus
    let expected: ExpectedNode
    private let hasCloud: Bool
    /// The number of machines that the maximum still allows.
    private(set) var room: Int
    private var counts: [String?: Int] = [:]

    init(_ pool: Pool, _ status: PoolStatus, machines: [PoolMachine], in clouds: CloudView, isAlive: (String) -> Bool) {
        self.pool = pool
        self.status = status
        expected = ExpectedNode(of: pool, in: clouds)
        hasCloud = clouds.clouds[pool.cloud] != nil
        room = max(0, pool.maximum)
        // An unclaimed machine that works must not be made a second time.
        for machine in machines where machine.counts || (machine.state == .unclaimed && isAlive(machine.name)) {
            take(machine.zone)
        }
        // Machines that cannot be deleted still cost money, so they must not pile up.
        if machines.count(where: \.isLeaving) > pool.maximum { room = min(room, 0) }
    }

    mutating func take(_ zone: String?) {
        room -= 1
        counts[zone, default: 0] += 1
    }

    /// The zones that are not full, the one with the fewest machines first.
    var zones: [String?] { status.openZones(of: pool).sorted { counts[$0] ?? 0 < counts[$1] ?? 0 } }

    /// Why the pool cannot make a machine, whatever its maximum.
    var blocker: PoolReason? {
        guard hasCloud else { return PoolReason(.noCloud, pool: pool.name, detail: pool.cloud) }
        return status.brakedAt == pool.generation || zones.isEmpty ? status.reason(of: pool) : nil
    }

    /// Returns the record that a machine's node will have.
    func node(named name: String, zone: String?, reservation: Reservation?) -> NodeRecord {
        var labels = pool.template.labels
        labels[NodeRecord.poolLabel] = pool.name
        labels[Reservation.label] = reservation?.description
        labels["zone"] = zone ?? labels["zone"]
        var node = expected.record
        node.name = name
        node.address = name
        node.zone = labels["zone"]
        node.labels = labels
        return node
    }
}
