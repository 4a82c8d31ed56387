import LaunchModel

/// The pull requests that the engine follows for a git source, as people are shown them.
struct KnownPulls {
    private let forge: GitSource.Forge?
    private let pulls: [GitStatus.Pull]

    init(_ source: GitSource?, _ status: GitStatus?) {
        forge = source?.forge
        pulls = status?.pulls ?? []
    }

    /// nil for none.
    var waiting: [WaitingPull]? {
        let found = pulls.filter { $0.isWaiting == true }.sorted { $0.number < $1.number }
        guard !found.isEmpty else { return nil }
        return found.map { WaitingPull(number: $0.number, title: $0.title, link: forge?.link(toPull: $0.number)) }
    }

    /// Returns a preview with the title and the address of its pull request.
    func describing(_ preview: PreviewSummary) -> PreviewSummary {
        guard let number = preview.pullRequest else { return preview }
        var described = preview
        described.title = pulls.first { $0.number == number }?.title
        described.link = forge?.link(toPull: number)
        return described
    }
}
