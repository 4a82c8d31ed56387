import LaunchModel

/// One port of a service, from `[[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]`.
struct PortMapping: Hashable {
    var port: NetworkPort
    /// nil for any free port.
    var published: Int?
    /// The published ports, if the text has a range of them for a single target.
    var choices: ClosedRange<Int>?
    var isLoopback = false
    var name: String?

    /// Returns a mapping for each port of a range.
    ///
    /// - Parameter isExposed: the text is from `expose`, which has only a target.
    static func parse(_ text: String, at place: Place, isExposed: Bool = false) throws -> [PortMapping] {
        let example = isExposed ? "5432 or 53/udp" : "\"8080:80\", \"80\" or \"53:53/udp\""
        let malformed = place.error("is no port; write it as \(example)")
        let halves = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        let protocolName = halves.count == 2 ? halves[1].lowercased() : "tcp"
        guard ["tcp", "udp"].contains(protocolName) else { throw place.error("its protocol must be tcp or udp") }
        var parts = (halves.first ?? "").split(separator: ":", omittingEmptySubsequences: false)
        guard let targets = parts.popLast().flatMap(range), !isExposed || parts.isEmpty else { throw malformed }
        let outside = parts.popLast() ?? ""
        let published = range(outside)
        guard published != nil || outside.isEmpty || outside == "0" else { throw malformed }
        // Docker chooses among the published ports for a single target.
        guard published?.count ?? targets.count == targets.count || targets.count == 1 else {
            throw place.error("its two ranges differ in length; publish one port, or leave the published port out")
        }
        guard targets.count <= ComponentSpecification.maximumPorts else {
            throw place.error(
                "a service has at most \(ComponentSpecification.maximumPorts) ports; use `network_mode: host`")
        }
        let address = parts.joined(separator: ":").filter { !"[]".contains($0) }
        let isLoopback = address.hasPrefix("127.") || address == "::1"
        guard isLoopback || ["", "0.0.0.0", "::"].contains(address) else {
            throw place.error(
                "its address cannot be kept, because ports are published at the node's; remove the address")
        }
        return targets.enumerated().map { index, target in
            PortMapping(
                port: NetworkPort(target, isUDP: protocolName == "udp"),
                published: published.map { $0.lowerBound + index },
                choices: published.flatMap { $0.count > targets.count ? $0 : nil },
                isLoopback: isLoopback)
        }
    }

    private static func range(_ text: Substring) -> ClosedRange<Int>? {
        let ends = text.split(separator: "-", omittingEmptySubsequences: false).map { UInt16($0).map(Int.init) }
        guard ends.count <= 2, let low = ends.first ?? nil, let high = ends.last ?? nil, low > 0, low <= high else {
            return nil
        }
        return low...high
    }
}
