/// # BundleTransfer: carries packed files to the agents and between them
///
/// ```
///   megam ── BundleUpload ──▶ three agents ◀── PeerConnection ── any agent that lacks the bundle
/// ```
///
/// The store holds neither content nor a list of holders. Everybody ranks the live nodes in the same order for a digest
/// (``Peer``), and the first three keep the bundle. This is the client's side; `NodeFiles` is the agent's.
package enum BundleTransfer {
    /// The number of nodes that keep a bundle whether or not they run it.
    package static let copies = 3

    /// A worker of a secure cluster lists this among its features. It keeps only the bundles of its own instances.
    package static let holdsNoCopies = "holds-no-copies"

    /// An agent lists this among its features if it keeps and builds the parts of a `PartList`. Release 0.5 does not.
    package static let knowsParts = "context-parts"

    /// The methods of `files.proto`.
    package enum Method: String, CaseIterable, Sendable {
        case read = "/megam.Files/Read"
        case write = "/megam.Files/Write"
        case verify = "/megam.Files/Verify"
        case keep = "/megam.Files/Keep"
    }
}
