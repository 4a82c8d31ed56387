import CloudModel

/// Chooses among a storage pool's volumes by Debian's names, such as `debian-12-genericcloud-amd64-20250101-1974.qcow2`.
enum DefaultImage {
    private static let architectures: Set<Substring> = ["amd64", "arm64", "ppc64el", "riscv64", "s390x"]
    /// `nocloud` has no cloud-init, and the others are made for one public cloud.
    private static let unfitVariants: Set<Substring> = ["nocloud", "azure", "ec2", "gce"]

    /// Returns the newest image of the latest ``DebianRelease`` that can boot on a host. A name without a date counts as the newest, because
    /// Debian's folder `latest` has such names.
    static func choose(among volumes: [String], for architecture: String?) -> String? {
        let fitting = volumes.filter { name in
            let words = words(in: name)
            let named = words.first(where: architectures.contains).map(String.init)
            return name.hasSuffix(".qcow2") && unfitVariants.isDisjoint(with: words)
                && (named == nil || architecture == nil || named == architecture)
        }
        return DebianRelease.allCases.lazy.compactMap { release in
            fitting.filter { $0.hasPrefix(release.imagePrefix) }.max { (date(in: $0), $0) < (date(in: $1), $1) }
        }.first
    }

    private static func date(in name: String) -> Int {
        words(in: name).filter { $0.count == 8 }.compactMap { Int($0) }.first ?? .max
    }

    private static func words(in name: String) -> [Substring] { name.split { $0 == "-" || $0 == "." } }
}
