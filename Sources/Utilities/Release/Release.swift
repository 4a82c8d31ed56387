/// The release that all programs and packages belong to.
public enum Release {
    /// The one place of the version. The programs print it, and the Debian packages take it from `gulpd --version`.
    public static let version = "0.6.0"
}
