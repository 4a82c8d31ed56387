import LaunchModel

/// Chooses the ended deployments to delete, so that the rest keeps to ``DeploymentLimits``.
package enum DeploymentRetention {
    /// The facts about a deployment that its retention and its turn depend on.
    package struct Entry: Sendable {
        package var id: DeploymentID
        /// The store's revision that created it.
        package var created: Int64
        package var hasEnded: Bool
        /// The size of its record and its log.
        package var bytes: Int

        package init(_ id: DeploymentID, created: Int64, hasEnded: Bool, bytes: Int) {
            self.id = id
            self.created = created
            self.hasEnded = hasEnded
            self.bytes = bytes
        }

        /// Previews count apart from their organisation, so that they take neither production's turns nor its history.
        package var shareholder: String {
            TrialID(ofAssembly: id.assembly) == nil ? id.organisation : "\(id.organisation)/previews"
        }
    }

    /// Returns the deployments to delete. An open one neither counts nor goes.
    package static func surplus(among entries: [Entry]) -> [DeploymentID] {
        var surplus: [DeploymentID] = []
        // By organisation, the newest first.
        var kept: [String: [Entry]] = [:]
        var bytes: [String: Int] = [:]
        var countsByAssembly: [[String]: Int] = [:]
        var full: Set<String> = []
        for entry in entries.filter(\.hasEnded).sorted(by: { $0.created > $1.created }) {
            let owner = entry.shareholder
            let assembly = [owner, entry.id.assembly]
            countsByAssembly[assembly, default: 0] += 1
            if countsByAssembly[assembly, default: 0] > DeploymentLimits.keptPerAssembly {
                surplus.append(entry.id)
                continue
            }
            let hasMany = kept[owner, default: []].count >= DeploymentLimits.keptPerOrganisation
            let total = bytes[owner, default: 0] + entry.bytes
            if hasMany || total > DeploymentLimits.bytesPerOrganisation { full.insert(owner) }
            if full.contains(owner) {
                surplus.append(entry.id)
                continue
            }
            kept[owner, default: []].append(entry)
            bytes[owner] = total
        }
        var total = bytes.values.reduce(0, +)
        while total > DeploymentLimits.bytesPerCluster {
            let largest = bytes.max { ($0.value, $0.key) < ($1.value, $1.key) }
            guard let owner = largest?.key, let oldest = kept[owner]?.popLast() else { break }
            surplus.append(oldest.id)
            bytes[owner, default: 0] -= oldest.bytes
            total -= oldest.bytes
        }
        return surplus
    }
}
