import LaunchModel

/// A metric as Ganglia has it. Its texts need no escapes.
struct GangliaMetric: Sendable {
    /// Ganglia's TMAX: the longest time between two values.
    static let expectedSeconds = 60

    var name: String
    var value: String
    var type = "double"
    var units: String
    var group: String
    /// Ganglia's DMAX. After this silence it forgets the metric, as it must for an instance that has moved.
    var lifeSeconds = 180
}

/// A node as Ganglia has it. Its texts need no escapes.
package struct GangliaHost: Sendable {
    var name: String
    /// gmond tells hosts apart by this text, which need not be an address.
    var address: String
    var location = "unspecified"
    var ageSeconds: Int64?
    var metrics: [GangliaMetric] = []

    /// Names the nodes and their figures for Ganglia.
    package static func list(_ nodes: [NodeHealth], withInstances: Bool) -> [GangliaHost] {
        let sharers = Dictionary(nodes.map { ($0.record.address, 1) }, uniquingKeysWith: +)
        return nodes.map { node in
            let (name, address) = (word(node.record.name), node.record.address)
            let isOwn = sharers[address] == 1 && address == word(address) && !address.hasPrefix("127.")
            return GangliaHost(
                name: name, address: isOwn ? address : name, location: word(node.record.zone ?? "unspecified"),
                ageSeconds: node.ageSeconds, metrics: metrics(of: node, withInstances: withInstances))
        }
    }

    /// The prefix keeps these names apart from those of a gmond on the same node.
    private static func metrics(of node: NodeHealth, withInstances: Bool) -> [GangliaMetric] {
        var names: Set<String> = []
        func convert(_ figures: [Figure], prefix: String, group: String) -> [GangliaMetric] {
            // Measured figures go first, so that they win if a reported name comes out the same.
            (figures.filter { $0.meaning != nil } + figures.filter { $0.meaning == nil }).compactMap { figure in
                let name = word(prefix + (figure.meaning == nil ? figure.name : figure.snakeName), limit: 240)
                guard names.insert(name).inserted else { return nil }
                return GangliaMetric(
                    name: name, value: figure.valueText, units: figure.meaning?.unit.rawValue ?? "", group: word(group))
            }
        }
        return convert(node.figures, prefix: "megam_", group: "megam")
            + (withInstances ? node.instances : []).flatMap {
                convert($0.figures, prefix: "megam_\($0.id).", group: "megam_\($0.id.assembly)")
            }
    }

    /// Keeps ASCII letters, digits and `._-`. The limits let the longest metadata fit gmond's 1,464 bytes.
    ///
    /// gmond copies names into its XML without escapes, and one bad byte there makes gmetad drop the whole cluster. gmond also
    /// splits names at colons, and gmetad makes file names of them, so no dot may come first.
    package static func word(_ text: String, limit: Int = 128) -> String {
        let kept = text.prefix(limit).enumerated().map { place, character -> Character in
            let isPlain = character.isASCII && (character.isLetter || character.isNumber)
            return isPlain || character == "-" || (character == "." && place > 0) ? character : "_"
        }
        return kept.isEmpty ? "_" : String(kept)
    }
}
