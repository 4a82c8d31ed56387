import CloudModel
import LaunchModel

/// A copy of the records of clouds, pools and machines, each by its name. It holds no credentials.
package struct CloudView: Sendable {
    package var clouds: [String: Cloud] = [:]
    package var pools: [String: Pool] = [:]
    package var statuses: [String: PoolStatus] = [:]
    package var machines: [String: PoolMachine] = [:]
    package var orders: [String: MachineOrder] = [:]
    package var address: ClusterAddress?
    /// The mod revision of each key, also of those that cannot be read.
    package var revisions: [String: Int64] = [:]

    /// The values of the engine's own records, by key. A newer release may have added fields to them.
    private var stored: [String: [UInt8]] = [:]

    package init() {}

    /// Returns the bytes that replace a key's value, with the fields that only a newer release knows.
    package func rewritten(_ key: String, as value: some Record) -> [UInt8] {
        value.json(keepingUnknownFieldsOf: stored[key])
    }

    /// Applies a change of a key; nil deletes it. Keys of other records are ignored.
    ///
    /// - Returns: why the value cannot be read, if it cannot.
    @discardableResult
    package mutating func apply(_ key: String, _ json: [UInt8]?, at revision: Int64) -> RecordError? {
        guard case .cloud(let kind, let id) = StoreKey(key) else { return nil }
        var complaint: RecordError?
        func file<Value: Record>(in values: inout [String: Value], name: (Value) -> String?) {
            values[id] = nil
            guard let json else { return }
            do throws(RecordError) {
                let value = try Value(json: json)
                guard name(value) ?? id == id else { throw RecordError("its name differs from its key") }
                values[id] = value
            } catch {
                complaint = error
            }
        }
        switch kind {
        case .cloud: file(in: &clouds) { $0.name }
        case .pool: file(in: &pools) { $0.name }
        case .poolStatus: file(in: &statuses) { _ in nil }
        case .machine: file(in: &machines) { $0.name }
        case .machineOrder: file(in: &orders) { _ in nil }
        case .credentials: break
        case .address:
            address = json.flatMap { try? ClusterAddress(json: $0) }
            return nil
        default: return nil
        }
        revisions[key] = json == nil ? nil : revision
        if kind == .machine || kind == .poolStatus { stored[key] = json }
        return complaint
    }

    /// Whether there is nothing to plan.
    package var isEmpty: Bool { pools.isEmpty && machines.isEmpty && statuses.isEmpty && orders.isEmpty }

    /// Returns the revision at which a cloud's settings or credentials have last changed.
    package func revision(ofCloud name: String) -> Int64 {
        max(revisions[CloudKeys.cloud(name)] ?? 0, revisions[CloudKeys.credentials(name)] ?? 0)
    }

    /// The machines of each pool, in the order of their names.
    var machinesByPool: [String: [PoolMachine]] {
        var pools: [String: [PoolMachine]] = [:]
        for name in machines.keys.sorted() {
            if let machine = machines[name] { pools[machine.pool, default: []].append(machine) }
        }
        return pools
    }
}

extension PoolMachine {
    /// Whether it is on its way to join.
    var isComing: Bool { (state == .requested || state == .booting) && failure == nil }
    var isLeaving: Bool { state == .draining || state == .deleting }
    /// Whether it counts towards its pool's bounds.
    package var counts: Bool { isComing || (state == .ready && failure == nil) }

    func isOutdated(in pool: Pool) -> Bool { template != pool.template || cloud != pool.cloud }
}
