extension Settings {
    /// A recursive delete by the v2 API must not reach the keys that gulp's own programs keep there.
    private static let reservedPrefixes = ["/app/", "/camp/", "/gulp/", "/megam/", "/_etcd/"]

    /// Returns the prefix of the v2 API's keys, or nil if that API is off.
    func v2Prefix() throws(ConfigurationError) -> String? {
        guard isOn("enable-v2") else { return nil }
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
