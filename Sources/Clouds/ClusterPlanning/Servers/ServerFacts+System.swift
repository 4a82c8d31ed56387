import CloudModel

/// Judges a server's system by what it has, and not by its name.
extension ServerFacts {
    /// The packages are built on Debian 12, and nothing older than its programs was tried.
    private static let leastVersions: [(program: String, version: [Int])] = [
        ("glibc", [2, 36]), ("systemd", [252]), ("podman", [4, 3]), ("haproxy", [2, 6]),
    ]

    private var system: String { text("system") ?? "an unknown system" }

    /// Says why the packages cannot run there; nil if they can.
    ///
    /// apt knows no version of a tool before its lists are fetched. The installation then reports one that it cannot get.
    var complaintAboutSystem: String? {
        var lacks = text("installer") == "apt" ? [] : ["has no apt"]
        if text("version-glibc") == nil { lacks.append("has no glibc") }
        for (program, least) in Self.leastVersions {
            guard let found = text("version-" + program) else { continue }
            let numbers = found.prefix { $0.isNumber || $0 == "." }.split(separator: ".").compactMap { Int($0) }
            guard !numbers.isEmpty, numbers.lexicographicallyPrecedes(least) else { continue }
            lacks.append("has \(program) \(Self.dotted(numbers)) where \(Self.dotted(least)) is needed")
        }
        guard !lacks.isEmpty else { return nil }
        return "it runs \(system), and \(lacks.joined(separator: ", ")); "
            + "install Debian 12 or 13, or the untested Ubuntu 24.04 or later"
    }

    /// Set for a system that has all it takes, and on which gulp was never tried.
    package var warningAboutSystem: String? {
        let words = system.split(separator: " ").map(String.init)
        if words.first == "debian", words.dropFirst().first.flatMap(DebianRelease.init(named:)) != nil { return nil }
        return
            "it runs \(system), which has the versions that gulp needs but is untested; only Debian 12 and 13 are tested"
    }

    private static func dotted(_ numbers: [Int]) -> String { numbers.map(String.init).joined(separator: ".") }
}
