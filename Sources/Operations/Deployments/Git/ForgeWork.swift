import LaunchModel

/// The purpose of a call to a forge's API. Its raw value completes "cannot".
enum ForgeWork: String, Sendable {
    case readRepository = "read the repository"
    case setStatus = "set a commit status"
    case listPulls = "list the pull requests"
    case readPull = "read a pull request"
    case readComments = "read comments"
    case writeComment = "write a comment"
    case editComment = "edit a comment"

    /// Names the rights that a token needs for it, in the forge's own words.
    func rights(at forge: GitSource.Forge.Kind) -> String {
        let needed: (hub: String, lab: String, tea: String)
        switch self {
        case .readRepository: needed = ("Metadata: read", "read_api", "read:repository")
        case .listPulls, .readPull: needed = ("Pull requests: read", "read_api", "read:repository")
        case .setStatus:
            needed = (
                "Commit statuses: write", "api and the role Maintainer, or the right to merge to the followed branch",
                "write:repository"
            )
        case .readComments, .writeComment, .editComment: needed = ("Pull requests: write", "api", "write:issue")
        }
        switch forge {
        case .github: return "the permission \"\(needed.hub)\", or as a classic token the scope repo"
        case .gitlab: return "the scope \(needed.lab)"
        case .gitea, .plain: return "the scope \(needed.tea)"
        }
    }
}
