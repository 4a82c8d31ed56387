import IngressModel
import LaunchRecords

/// A person's request for a cluster.
package struct ClusterOrder: Record {
    package static let longestName = 30

    package var name: String
    package var cloud: String
    /// The machines that may vote and that run an engine.
    package var machines: Int?
    package var size: String?
    package var image: String?
    package var zones: [String]?
    /// A folder or a URL with the Debian packages. Nil: those that the creator's own engine would serve.
    package var packages: String?
    /// The fingerprint of the key that must have signed the packages. The cluster then knows this key.
    package var releaseKey: String?
    /// The person accepts the packages without a check of their signature.
    package var allowUntrusted: Bool?
    /// The most workers that the engine adds for instances that do not fit.
    package var maximum: Int?
    /// The time that a machine has to boot and to join.
    package var joinSeconds: Int?
    /// The size of each machine's disk. Nil: 30 GiB.
    package var diskBytes: Int64?
    /// With false the voters serve no routes, and the first machine has the web UI at an address of its own.
    package var doors: Bool?
    /// Whether WireGuard joins the machines; nil for false.
    package var privateNetwork: Bool?
    /// The web UI and the routes without a host get names below it.
    package var domain: String?
    /// The person agrees to the terms of the ACME service. Without that the cluster contacts none.
    package var agree: Bool?
    /// That service's directory. Nil: Let's Encrypt.
    package var acme: String?
    /// An email address for that service.
    package var contact: String?
    /// The authorities that sign a private service's own certificate, in PEM.
    package var trusted: String?

    package init(name: String, cloud: String) {
        self.name = name
        self.cloud = cloud
    }

    package var machineCount: Int { machines ?? 3 }
    package var mostWorkers: Int { maximum ?? 10 }
    package var patienceSeconds: Int { joinSeconds ?? 900 }

    package var voterCount: Int { Self.seats(among: machineCount) }

    /// Returns the number of voters. An even number would survive no more losses, and more than five only slow it down.
    package static func seats(among machines: Int) -> Int {
        min(5, machines.isMultiple(of: 2) ? machines - 1 : machines)
    }

    /// The flags of `megam clusters create` that say what the cluster is.
    package var flags: String {
        var words = ["--cloud \(cloud)", "--machines \(machineCount)", "--maximum \(mostWorkers)"]
        if doors == false { words.append("--no-doors") }
        if privateNetwork == true { words.append("--wireguard") }
        let disk = diskBytes.map { $0.isMultiple(of: 1 << 30) ? "\($0 >> 30)GiB" : "\($0)B" }
        let named = [
            "size": size, "image": image, "zones": zones?.joined(separator: ","), "packages": packages, "disk": disk,
            "domain": domain,
        ]
        words += named.compactMap { name, value in value.map { "--\(name) \($0)" } }.sorted()
        return words.joined(separator: " ")
    }

    /// Names go into host names and file names.
    package static func isName(_ text: String) -> Bool {
        let letters = UInt8(ascii: "a")...UInt8(ascii: "z")
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        guard let first = text.utf8.first, letters.contains(first), !text.hasSuffix("-") else { return false }
        return text.utf8.count <= longestName
            && text.utf8.allSatisfy { letters.contains($0) || digits.contains($0) || $0 == UInt8(ascii: "-") }
    }

    /// Whether a text has the form of a release key's fingerprint.
    package static func isFingerprint(_ text: String) -> Bool {
        text.utf8.count == 32 && text.utf8.allSatisfy { "0123456789abcdef".utf8.contains($0) }
    }

    /// Returns the fix for a field `releaseKey`; nil if it is right.
    package static func complaint(aboutReleaseKey key: String?, allowsUntrusted: Bool) -> String? {
        guard let key else { return nil }
        if allowsUntrusted { return "give this or allowUntrusted, not both" }
        return isFingerprint(key) ? nil : "give a fingerprint of 32 lower-case hexadecimal digits"
    }

    /// The first wrong field, with the fix.
    package var mistake: (field: String, fix: String)? {
        if !Self.isName(name) {
            return ("name", "give at most \(Self.longestName) lower-case letters, digits and inner '-', a letter first")
        }
        if !(1...9).contains(machineCount) { return ("machines", "give a number from 1 to 9; workers come on top") }
        if !(0...1_000).contains(mostWorkers) { return ("maximum", "give a number from 0 to 1000") }
        if !(1...86_400).contains(patienceSeconds) { return ("joinSeconds", "give from a second to a day") }
        if let diskBytes, !(8 << 30...64 << 40).contains(diskBytes) { return ("diskBytes", "give from 8GiB to 64TiB") }
        if let domain, let complaint = DomainSettings.complaint(aboutDomain: domain) { return ("domain", complaint) }
        if domain != nil, doors == false {
            return ("domain", "only ingress nodes serve it; leave it out, or keep the ingress nodes")
        }
        if let fix = Self.complaint(aboutReleaseKey: releaseKey, allowsUntrusted: allowUntrusted == true) {
            return ("releaseKey", fix)
        }
        if let zones, zones.count > 32 || Set(zones).count < zones.count {
            return ("zones", "name at most 32 zones, each of them once")
        }
        let texts = [("cloud", cloud), ("size", size), ("image", image), ("packages", packages)]
        for case (let field, let text?) in texts + (zones ?? []).map({ ("zones", $0) }) {
            guard (1...1_024).contains(text.utf8.count), text.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7f }) else {
                return (field, "give one line of 1 to 1024 bytes")
            }
        }
        return nil
    }
}
