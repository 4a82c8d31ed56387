/// The systems on which the packages install. A cloud's default image is of the latest one that it has.
package enum DebianRelease: Int, CaseIterable, Sendable {
    case trixie = 13
    case bookworm = 12

    /// The beginning of the names that Debian gives its cloud images.
    package var imagePrefix: String { "debian-\(rawValue)" }

    /// - Parameter word: a number such as `12`, or a code name.
    package init?(named word: String) {
        guard let found = Self.allCases.first(where: { word == "\($0.rawValue)" || word == "\($0)" }) else {
            return nil
        }
        self = found
    }
}
