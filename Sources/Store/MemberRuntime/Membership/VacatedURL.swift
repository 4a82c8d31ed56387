/// Marks a peer URL that its member has left and that another member has taken.
///
/// No two members may be listed at one URL, so members that have swapped addresses could never be updated. The first
/// to move therefore marks the other's entry. The mark keeps the old URL, by which the other proves that its data is
/// the newest, and it leads nowhere.
package enum VacatedURL {
    private static let prefix = "unix://vacated/"

    package static func mark(_ url: String) -> String { prefix + url }

    /// Whether the cluster lists a member at `urls`, marked or not.
    package static func list(_ listed: [String], equals urls: [String]) -> Bool {
        unmarked(listed) == unmarked(urls)
    }

    private static func unmarked(_ urls: [String]) -> Set<Substring> {
        Set(urls.map { $0.trimmingPrefix(prefix) })
    }
}
