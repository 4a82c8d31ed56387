import LaunchModel

/// Finds volumes that lie inside one of the image's `VOLUME`s while the image keeps its data beside them.
///
/// That happens when an image moves its data up a folder, as PostgreSQL 18 did. The volume and its backups then stay empty.
enum MisplacedVolumes {
    /// Returns a warning for each such volume.
    ///
    /// - Parameter dataPaths: the image's `VOLUME`s at which the component mounts nothing.
    static func warnings(about component: ComponentSpecification, dataPaths: [String], image: ImageSettings) -> [String]
    {
        let inherited = (image.env ?? []).filter { component.environment[String($0.prefix { $0 != "=" })] == nil }
        let settings = inherited + component.environment.values + component.arguments
        return (component.volumes ?? []).compactMap { volume in
            // A variable or an argument that names the volume's path shows that the program uses it.
            guard volume.isReadOnly != true, let path = volume.path, !settings.contains(where: { $0.contains(path) }),
                let outer = dataPaths.first(where: { path.hasPrefix($0 + "/") }),
                settings.contains(where: { $0.contains(outer + "/") })
            else { return nil }
            return "warning: the image keeps data in \(outer), and the volume \(volume.name) holds only \(path); "
                + "the rest has no backup and is lost when the instance moves, so mount the volume at \(outer)"
        }
    }
}
