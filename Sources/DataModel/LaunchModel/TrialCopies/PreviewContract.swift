/// The names on which the engine, the agents and the components of a preview agree.
///
/// The isolation rules depend on these variables. So every copy loses those of its file, and only the engine sets them.
public enum PreviewContract {
    /// The preview's key, such as the number of its pull request.
    public static let variable = "MEGAM_PREVIEW"
    /// The preview's first address.
    public static let addressVariable = "MEGAM_PREVIEW_URL"
    /// It is `1` if a person has allowed the internet.
    public static let internetVariable = "MEGAM_PREVIEW_INTERNET"
    static let variables: [String] = [variable, addressVariable, internetVariable]
    /// The user of the password in front of a preview.
    public static let user = "preview"

    /// Returns the first label of a preview's host, such as `preview-12--shop`.
    ///
    /// - Parameter index: counts the preview's hosts from 0.
    public static func label(of key: String, assembly: String, index: Int) -> String {
        let room = 63 - "preview---".count - PreviewLimits.keyBytes - "--5".count
        var name = assembly
        if name.utf8.count > room {
            name = "\(name.prefix(room - 9))-\(String(assembly.stableHash, radix: 16).suffix(8))"
        }
        return "preview-\(key)--\(name)" + (index == 0 ? "" : "--\(index + 1)")
    }

    /// Whether a host's first label has the form of a preview's. The engine orders such a host's certificate after those of
    /// production, and within lower limits.
    public static func isPreview(host: String) -> Bool {
        let label = String(host.prefix { $0 != "." })
        return label.hasPrefix("preview-") && label.contains("--")
    }

    /// Says how a preview gets into a database that begins with production's data.
    package static func adviceOnPassword(of database: String, assembly: String) -> String {
        "\(database) keeps production's password, so a generated one does not open it; give previews that password by "
            + "megam preview env set VARIABLE --secret --name \(assembly), which shows it to everybody who can push a "
            + "branch, or change it in the copy as docs/reference/previews.md shows"
    }

    /// Says why a text cannot be the key of a preview; nil if it can.
    public static func complaint(aboutKey key: String) -> String? {
        if key.utf8.count <= PreviewLimits.keyBytes, Names.complaint(about: key) == nil, !key.contains("--") {
            return nil
        }
        return "a preview's name has 1 to \(PreviewLimits.keyBytes) lower-case letters, digits and single hyphens, "
            + "such as the number of its pull request"
    }
}

/// The bounds of previews.
public enum PreviewLimits {
    public static let keyBytes = 20
    /// The previews that have not ended. An assembly's settings choose its number.
    public static let usualPerAssembly = 3
    public static let perAssembly = 10
    public static let perOrganisation = 20
    /// The host names of one preview.
    public static let hosts = 5
    /// How long a preview lasts after its last deployment was ordered.
    public static let usualLifetimeSeconds = 7 * 86_400
    public static let lifetimeSeconds = 10...(90 * 86_400)
    /// A preview gets a certificate from ACME only while previews have had fewer than the first number in a week, and all
    /// names below the cluster's domain fewer than the second.
    public static let weeklyCertificates = 16
    public static let weeklyCertificatesOfAll = 32
    /// The same for the orders of three hours, by all names.
    public static let recentOrders = 100
}
