import LaunchModel

/// Warns of a volume at a path that a well-known image no longer writes to. Only a node can tell that of other images.
extension Translator {
    private static let formerPath = "/var/lib/postgresql/data"
    private static let presentPath = "/var/lib/postgresql"

    /// PostgreSQL's image keeps its data in /var/lib/postgresql/VERSION/docker from version 18 on.
    func warnOfMovedData(of service: Service, _ mounts: [Mount]) {
        guard let mount = mounts.first(where: { $0.target == Self.formerPath }),
            !mounts.contains(where: { $0.target == Self.presentPath }), !placesOwnData.contains(service.name),
            service.keys["build"] == nil, let written = try? service.keys["image"].map(string)
        else { return }
        let image = ImageName(written)
        guard ["postgres", "postgis", "pgvector"].contains(image.repository.split(separator: "/").last ?? "") else {
            return
        }
        // A tag without a version, such as `alpine`, is the newest. A digest may be of any age.
        let version = Int(image.tag.trimmingPrefix("pg").prefix { $0.isASCII && $0.isNumber })
        guard version.map({ $0 >= 18 }) ?? (image.digest == nil) else { return }
        warn(
            mount.item,
            "does not hold the data of PostgreSQL 18 and later; mount it at \(Self.presentPath), "
                + "or name the image's earlier version")
    }
}
