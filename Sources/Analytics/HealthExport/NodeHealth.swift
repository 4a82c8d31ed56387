import Feedback
import LaunchModel

/// The present figures of a node and its instances.
package struct NodeHealth: Sendable {
    static let freshSeconds: Int64 = 60

    let record: NodeRecord
    /// The time since the last sign of life; nil if it is not known.
    let ageSeconds: Int64?
    let isUp: Bool
    /// The node's own figures, in the order of their names.
    let figures: [Figure]
    let instances: [(id: InstanceID, figures: [Figure])]

    package init(_ record: NodeRecord, frame: Frame?, isReachable: Bool, now: Timestamp) {
        self.record = record
        let frameAge = frame.map { max(0, now.milliseconds - $0.time) / 1_000 }
        // An older agent without runs takes no samples, so its connection is its sign of life.
        isUp = isReachable
        ageSeconds = isReachable ? 0 : frameAge
        let samples = isUp && frameAge ?? .max <= Self.freshSeconds ? frame?.samples ?? [:] : [:]
        var byInstance: [InstanceID: [Figure]] = [:]
        for (name, sample) in samples {
            if let id = InstanceID(name) { byInstance[id] = Figure.list(sample.metrics, isOfNode: false) }
        }
        instances = byInstance.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        var own = samples[Sample.node]?.metrics ?? [:]
        own["instances"] = Double(instances.count)
        own["capacity-cpu"] = Double(record.capacity.millicores) / 1_000
        own["capacity-memory"] = Double(record.capacity.memoryBytes)
        figures = isUp ? Figure.list(own, isOfNode: true) : []
    }
}
