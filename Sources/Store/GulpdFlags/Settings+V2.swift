extension Settings {
    /// A recursive delete by the v2 API must not reach the keys that gulp's own programs keep there.
    private static let reservedPrefixes = ["/app/", "/camp/", "/gulp/", "/megam/", "/_etcd/"]

    /// Returns the prefix of the v2 API's keys, or nil if that API is off.
    mutating func v2Prefix() throws(ConfigurationError) -> String? {
        guard isOn("enable-v2") else { return nil }
        if let stage = self["v2-deprecation"]?.text, stage != "not-yet" {
            ignore(
                "v2-deprecation",
                because: "\(spelling("enable-v2")) serves the v2 API all the same; etcd would not start")
        }
        var prefix = text("enable-v2v3")
        if prefix.isEmpty { return "/_v2" }
        while prefix.hasSuffix("/") { prefix.removeLast() }
        guard !prefix.isEmpty, !Self.reservedPrefixes.contains(where: (prefix + "/").hasPrefix) else {
            throw ConfigurationError(
                "\(spelling("enable-v2v3")) must lie outside of \(Self.reservedPrefixes.joined(separator: ", ")); "
                    + "choose a prefix such as /_v2")
        }
        return prefix
    }
}
