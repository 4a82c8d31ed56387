import AssemblyFile
import CloudModel
import LaunchModel
import Operations

/// The fields of a pool as a person types them. A missing field keeps its value, and a list is replaced as a whole.
package struct PoolChange: Codable, Sendable {
    /// The word for the default image or disk.
    package static let standard = "default"

    package var cloud: String?
    package var size: String?
    /// A name, an id, or `default` for the newest Debian.
    package var image: String?
    /// Such as `40GiB`, or `default`.
    package var disk: String?
    package var minimum: Int?
    package var maximum: Int?
    package var zones: [String]?
    package var labels: [String: String]?
    package var voters: Bool?
    /// Whether the firewall lets the outside reach these ingress nodes. A pool that gets the label
    /// `door=true` is public by default.
    package var isPublic: Bool?
    package var services: [MachineTemplate.Service]?
    /// These three are durations, such as `10m`.
    package var idleTimeout: String?
    package var joinTimeout: String?
    package var lostTimeout: String?
    /// Whether volumes follow to the new machines. It holds until a later change replaces the machines again.
    package var withData: Bool?

    package init() {}

    /// Applies and checks the fields that need no cloud. The error names the wrong one.
    func apply(to pool: inout Pool) throws {
        pool.minimum = minimum ?? pool.minimum
        pool.maximum = maximum ?? pool.maximum
        pool.zones = zones ?? pool.zones
        try applyLabels(to: &pool.template)
        pool.template.mayVote = voters ?? pool.template.mayVote
        // The order must not count, since a changed template replaces machines.
        if let services { pool.template.services = MachineTemplate.Service.allCases.filter(services.contains) }
        if let disk { pool.template.diskBytes = try Self.diskBytes(disk) }
        if let idleTimeout { pool.idleSeconds = try Self.seconds(idleTimeout, "idle-timeout") }
        if let joinTimeout { pool.joinSeconds = try Self.seconds(joinTimeout, "join-timeout") }
        if let lostTimeout { pool.lostSeconds = try Self.seconds(lostTimeout, "lost-timeout") }
        for (field, text) in [("size", size), ("image", image)] {
            guard let text, !(1...255).contains(text.utf8.count) || text.utf8.contains(where: { $0 < 32 }) else {
                continue
            }
            throw OperationError.field(field, "must be one line of 1 to 255 characters")
        }
        try Self.checkBounds(of: pool)
        try Self.check(zones: pool.zones)
        try Self.check(labels: pool.template.labels)
        guard pool.template.services.isEmpty || pool.template.mayVote else {
            throw OperationError.field("services", "only voters can run them; add --voters, or give --services none")
        }
    }

    private func applyLabels(to template: inout MachineTemplate) throws {
        let ingress = NodeRecord.doorLabel
        let wasIngressNode = template.labels[ingress] == "true"
        let wasPublic = template.isPublic == true
        template.labels = labels ?? template.labels
        // These machines carry the cluster's address, so a list that forgets the label must not close them.
        if wasPublic, template.mayVote, template.labels[ingress] == nil { template.labels[ingress] = "true" }
        let isDoor = template.labels[ingress] == "true"
        guard isDoor || isPublic != true else {
            throw OperationError.field("public", "only ingress nodes can be public; add --labels door=true")
        }
        template.isPublic = isDoor && (isPublic ?? (wasPublic || !wasIngressNode)) ? true : nil
    }

    private static func checkBounds(of pool: Pool) throws {
        for (field, count) in [("minimum", pool.minimum), ("maximum", pool.maximum)]
        where !(0...CloudLimits.machinesOfPool).contains(count) {
            throw OperationError.field(field, "must be from 0 to \(CloudLimits.machinesOfPool)")
        }
        guard pool.minimum <= pool.maximum else {
            throw OperationError.field(
                "minimum", "\(pool.minimum) is more than the maximum of \(pool.maximum); give both")
        }
    }

    private static func check(zones: [String]) throws {
        guard zones.count <= CloudLimits.zones, Set(zones).count == zones.count else {
            throw OperationError.field("zones", "give at most \(CloudLimits.zones), each once")
        }
    }

    /// The labels pass through a machine's configuration file, so they are plain words.
    private static func check(labels: [String: String]) throws {
        guard labels.count <= CloudLimits.labels else {
            throw OperationError.field("labels", "give at most \(CloudLimits.labels)")
        }
        for (key, value) in labels.sorted(by: { $0.key < $1.key }) {
            guard isWord(key, with: "._-/"), isWord(value, with: "._-/:") else {
                throw OperationError.field(
                    "labels", "a name and a value have 1 to 63 letters, digits, dots, hyphens, slashes and underscores")
            }
            guard key != "zone", !key.hasPrefix("megam.") else {
                throw OperationError.field("labels", "the engine sets \(key) by itself; choose another name")
            }
        }
    }

    private static func diskBytes(_ text: String) throws -> Int64 {
        if text == standard { return MachineTemplate.standardDiskBytes }
        guard let bytes = try? Quantity.bytes(text), CloudLimits.diskBytes.contains(bytes) else {
            throw OperationError.field("disk", "must be a size from 1GiB to 64TiB, such as 40GiB, or default")
        }
        return bytes
    }

    private static func seconds(_ text: String, _ field: String) throws -> Int {
        guard let milliseconds = try? Quantity.duration(text), CloudLimits.seconds.contains(Int(milliseconds / 1_000))
        else { throw OperationError.field(field, "must be a duration from 1s to 30d, such as 10m") }
        return Int(milliseconds / 1_000)
    }
}
