extension Megam_LogLine {
    /// Whether the agent says here that rotation has deleted lines before they were read.
    public var reportsLoss: Bool { lostBytes > 0 || (stream == .agent && isReleasedLossReport) }

    /// Agents of 0.1 and 0.2 send no `lost_bytes`, only this sentence. It is frozen with those releases.
    private var isReleasedLossReport: Bool {
        text.drop { (48...57).contains($0) }.elementsEqual(" bytes of older lines are kept no more".utf8)
    }
}
