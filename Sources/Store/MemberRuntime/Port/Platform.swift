import Replica
import Storage

/// The keys of the platform, which agents and engines keep under `/megam/`. These programs write without a user's request,
/// so the store manages the space that their keys take.
package enum Platform {
    static let prefix = Array("/megam/".utf8)
    fileprivate static let reports = Array("/megam/reports/".utf8)
    fileprivate static let kept = Array("/megam/kept/".utf8)
    fileprivate static let applications = Array("/app/".utf8)
    /// Gateways record logins and the audit here. Without these writes nobody could log in to free space.
    fileprivate static let accountChanges = Array("/camp/accounts/changes/".utf8)
    /// A report's field, and its value for a stopped instance.
    fileprivate static let stateField = Array("state".utf8)
    fileprivate static let stopped = Array("stopped".utf8)
    /// Sent by agents and engines (`EtcdClientOptions.isOfPlatform`).
    package static let header = "gulp-platform"
    /// Each agent has a key in this range.
    fileprivate static let nodes = RangeQuery(
        key: Array("/megam/nodes/".utf8), rangeEnd: Array("/megam/nodes0".utf8), limit: 1, keysOnly: true)
    /// The keys of self-repair.
    fileprivate static let repairKeys = RangeQuery(
        key: Array("/gulp/".utf8), rangeEnd: Array("/gulp0".utf8), limit: 1, keysOnly: true)
    /// `SecuringKeys.order`.
    fileprivate static let securingOrder = RangeQuery(
        key: Array("/gulp/trust/public/securing/order".utf8), rangeEnd: [], limit: 1, keysOnly: true)
}

extension Store {
    /// Whether an agent is registered here, or was.
    var carriesPlatform: Bool { hasKeys(in: Platform.nodes) }

    /// Whether self-repair has anything to read.
    var hasRepairKeys: Bool { hasKeys(in: Platform.repairKeys) }

    var hasSecuringOrder: Bool { hasKeys(in: Platform.securingOrder) }

    private func hasKeys(in range: RangeQuery) -> Bool {
        // The read gives up only if it would have to fetch a record or visit many keys. Both mean that the range has keys.
        guard case .success(let result)? = rangeFromMemory(range, effort: 1000) else { return true }
        return result.count > 0
    }
}

extension PutCommand {
    /// The part of the quota's reserve that this put may use.
    package var reserve: SpaceQuota.Reserve {
        guard hasPrefix(Platform.prefix) else { return hasPrefix(Platform.accountChanges) ? .whole : .nothing }
        if hasPrefix(Platform.reports) || hasPrefix(Platform.kept) { return .half }
        // A new launch must wait until somebody has made space.
        let parts = key.split(separator: UInt8(ascii: "/"))
        let isLaunch =
            parts.count == 4 && parts[1].elementsEqual("assemblies".utf8) && parts[3].elementsEqual("spec".utf8)
        return isLaunch ? .nothing : .whole
    }

    /// Whether this reports a stopped instance, which `megam stop` waits for.
    fileprivate var reportsStop: Bool {
        hasPrefix(Platform.reports)
            && JSONField.string(Platform.stateField, in: value)?.elementsEqual(Platform.stopped) == true
    }

    /// Whether this publishes a component's endpoints, which the engine does in the transactions that heal assemblies.
    fileprivate var publishesEndpoints: Bool {
        guard hasPrefix(Platform.applications) else { return false }
        let parts = key.split(separator: UInt8(ascii: "/"))
        return parts.count == 4 && parts[2].elementsEqual("bindings".utf8)
    }

    /// Compares byte by byte, because every put comes here and `starts(with:)` allocates.
    private func hasPrefix(_ prefix: [UInt8]) -> Bool {
        guard key.count >= prefix.count else { return false }
        for index in prefix.indices where key[index] != prefix[index] { return false }
        return true
    }
}

extension TransactionCommand {
    /// The part of the quota's reserve that all puts of this transaction may use.
    package var reserve: SpaceQuota.Reserve {
        var reserve = SpaceQuota.Reserve.whole
        var endsSomething = false
        _ = allOperations { operation in
            switch operation {
            case .put(let put):
                reserve = min(reserve, put.publishesEndpoints ? .whole : put.reserve)
                endsSomething = endsSomething || put.reportsStop
            case .transaction(let nested): reserve = min(reserve, nested.reserve)
            case .deleteRange: endsSomething = true
            case .range: break
            }
            return reserve > .nothing
        }
        // Reports may normally use only half of the reserve. A transaction that reports a stop or deletes a key may use all
        // of it, so that `megam stop` and `megam destroy` finish in a full store. This covers its other reports too, because
        // an agent sends the reports of all its instances in one transaction.
        return reserve == .half && endsSomething ? .whole : reserve
    }
}
