import Digests

/// Makes valid names of components, ports, volumes and policies out of TOSCA's free ones.
enum Labels {
    /// `My_Server` becomes `my-server`.
    static func label(_ name: String, length: Int = 63) -> String {
        let words = name.lowercased().split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
        let label = words.joined(separator: "-").prefix(length).split(separator: "-").joined(separator: "-")
        return label.isEmpty ? "x" : label
    }

    /// Gives each name a label of its own. Names that collide get a part of their digest, unless they are valid as they
    /// are. A number would change when the file is reordered, and give one host another's data.
    static func distinct(_ names: [String]) -> [String: String] {
        var labels: [String: String] = [:]
        for (plain, names) in Dictionary(grouping: Set(names), by: { label($0) }) {
            for name in names {
                let isFree = names.count == 1 || name == plain
                labels[name] =
                    isFree
                    ? plain : "\(label(name, length: 54))-\(Digest.sha256(Array(name.utf8)).hexadecimal.prefix(8))"
            }
        }
        return labels
    }
}
