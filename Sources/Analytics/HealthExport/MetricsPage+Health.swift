import LaunchModel
import Prometheus

extension MetricsPage {
    /// Adds the families `megam_node_…` and `megam_instance_…`.
    package mutating func add(_ nodes: [NodeHealth]) {
        typealias Labels = [(String, String)]
        var families: [String: (help: String, samples: [(Labels, String)])] = [:]
        func collect(_ figures: [Figure], of subject: String, _ labels: Labels) {
            for figure in figures {
                // Reported names become labels, so that no component can make or spoil a family.
                let name = figure.meaning.map { figure.snakeName + $0.unit.suffix } ?? "reported"
                let help = figure.meaning?.help ?? "The newest value that was reported under a name."
                let labels = figure.meaning == nil ? labels + [("name", figure.name)] : labels
                families["megam_\(subject)_\(name)", default: (help, [])].samples.append((labels, figure.valueText))
            }
        }
        for node in nodes {
            let place = ("node", node.record.name)
            collect(node.figures, of: "node", [place])
            for (id, figures) in node.instances {
                // Prometheus keeps the label `instance` for the address that it has asked.
                let labels = [("assembly", id.assembly), ("component", id.component), ("index", "\(id.index)"), place]
                collect(figures, of: "instance", labels)
            }
        }
        add(
            "megam_node_up", .gauge, "1 while the node's agent answers.",
            nodes.map { ([("node", $0.record.name)], $0.isUp ? 1 : 0) })
        for (name, family) in families.sorted(by: { $0.key < $1.key }) {
            add(name, .gauge, family.help, family.samples)
        }
    }
}

extension Figure.Unit {
    fileprivate var suffix: String {
        switch self {
        case .plain: ""
        case .cores: "_cores"
        case .bytes: "_bytes"
        case .bytesPerSecond: "_bytes_per_second"
        }
    }
}
