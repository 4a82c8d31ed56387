/// The outcome of starting, signalling and removing one container on a node.
package struct ContainerTest: Record {
    package enum Outcome: String, Codable, Sendable, CaseIterable {
        case passed
        /// The engine has not taken the image, or has not started the container.
        case notStarted = "not-started"
        /// The container's program has ended before it was told to.
        case ended
        /// The container runs, but signals do not reach its processes.
        case deaf
        /// The test goes on, and the next check gets its outcome.
        case unfinished
        /// The test cannot be made on this node.
        case unknown

        package init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .unknown }
    }

    package var outcome: Outcome
    /// The engine's own words, or the program's exit code.
    package var detail: String?

    package init(_ outcome: Outcome, detail: String? = nil) {
        self.outcome = outcome
        self.detail = detail?.printable(limit: 400)
    }
}
