/// A request to a voter's agent, which makes all calls to repositories and forges for an organisation.
package struct GitCall: Record {
    package enum Work: Record {
        case look(url: String, choice: GitChoice)
        case fetch(url: String, commit: GitCommit)
        /// The answer is the next piece of a fetched commit's bundle, and no ``Answer``.
        case read(ticket: String, offset: Int)
        case forge(ForgeRequest)
        case key
    }

    /// A commit that waits on the agent until it is read.
    package struct Fetched: Record {
        package var commit: GitCommit
        package var bundle: FileBundle
        package var ticket: String
        package var warnings: [String]

        package init(commit: GitCommit, bundle: FileBundle, ticket: String, warnings: [String]) {
            self.commit = commit
            self.bundle = bundle
            self.ticket = ticket
            self.warnings = warnings
        }
    }

    /// It has a fault, or the fields for the kind of work.
    package struct Answer: Record {
        package var fault: GitFault?
        package var sighting: GitObservation?
        package var fetched: Fetched?
        package var forge: ForgeAnswer?
        package var privateKey: String?
        package var publicKey: String?

        package init() {}
    }

    /// The gRPC path. The call is unary, and its messages are JSON.
    package static let method = "/megam.Git/Call"
    /// How long an agent waits for a free slot before it answers `busy`.
    package static let queueSeconds = 10

    package var organisation: String
    package var work: Work
    package var login: GitLogin?

    /// Leaves the webhook's secret out, which no agent needs.
    package init(_ work: Work, for organisation: String, login: GitLogin? = nil) {
        self.organisation = organisation
        self.work = work
        self.login = login
        self.login?.hookSecret = nil
    }
}
