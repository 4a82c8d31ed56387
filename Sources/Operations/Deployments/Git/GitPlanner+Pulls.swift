import Digests
import LaunchModel

/// The state of the pull requests, as the forge has given it after one look.
struct PullListing: Sendable {
    var open: [PullRequest] = []
    /// The followed requests of which the forge has said that they are closed.
    var closed: [Int] = []
}

/// The text that a pull request's comment should have.
struct PullComment: Sendable {
    var pull: GitStatus.Pull
    var text: String
    /// The request is closed and its preview is gone, so no other text follows.
    var isLast = false

    var digest: String { Digest.sha256(Array(text.utf8)).prefix(8).hexadecimal }
}

/// Decides the previews of pull requests, and their comments.
extension GitPlanner {
    var wantsPreviews: Bool {
        guard source.removedAt == nil, forge != nil, facts.assembly?.isDestroyed == false else { return false }
        return facts.settings?.rules.pullRequests == true
    }

    /// The numbers of the requests that have a preview or wait for one.
    var followedPulls: [Int] {
        let known: [Int] = status.pulls.filter { $0.isClosed != true }.map { $0.number }
        let served: [Int] = facts.previews.filter { $0.isLive }.compactMap { $0.pullRequest }
        return Set(known + served).sorted()
    }

    /// The keys of the previews whose requests are closed.
    var previewsToRemove: [String] {
        let closed = status.pulls.filter { $0.isClosed == true }
        return closed.compactMap { preview(of: $0) }.filter { $0.isLive }.map { $0.key }
    }

    /// Begins a request's comment, so that a new leader finds one whose id was not stored.
    ///
    /// Nobody can guess it. Otherwise a stranger could post it first, and later edit the addresses in that comment.
    func commentMarker(of number: Int) -> String {
        let secret: [UInt8] = Array((facts.login.hookSecret ?? "").utf8)
        // An HMAC by the secret itself would be the signature of a webhook's body.
        let proof: String = Digest.hmacSHA256(of: Array("\(number)".utf8), key: Array("comment ".utf8) + secret)
            .hexadecimal
        return "<!-- megam preview \(source.organisation)/\(source.assembly) \(proof.prefix(16)) -->"
    }

    mutating func note(_ listing: PullListing) {
        let forks = listing.open.filter { $0.isFork }.count
        status.forks = forks == 0 ? nil : forks
        for number in listing.closed { closePull(number) }
        let wanted: [Int] = listing.open.filter { mayPreview($0) }.map { $0.number }.sorted()
        let bots = listing.open.count - forks - wanted.count
        status.bots = bots == 0 ? nil : bots
        var unfollowed = 0
        defer { status.unfollowed = unfollowed == 0 ? nil : unfollowed }
        for number in wanted {
            if let index = status.pulls.firstIndex(where: { $0.number == number }) {
                guard status.pulls[index].isClosed == true else { continue }
                status.pulls[index].isClosed = nil
                status.pulls[index].attempt = nil
            } else if status.pulls.count < GitLimits.pulls {
                status.pulls.append(GitStatus.Pull(number: number))
            } else {
                unfollowed += 1
            }
        }
        for (index, pull) in status.pulls.enumerated() {
            if let title = listing.open.first(where: { $0.number == pull.number })?.title {
                status.pulls[index].title = title
            }
        }
    }

    /// Marks the requests that have no preview for lack of a place.
    mutating func noteWaiting(in listing: PullListing) {
        for (index, pull) in status.pulls.enumerated() {
            let waits: Bool =
                pull.isClosed != true && preview(of: pull)?.isLive != true && unreadHead(of: pull, in: listing) != nil
            status.pulls[index].isWaiting = waits ? true : nil
        }
    }

    /// Whether a request has no preview, so that a commit which changes nothing of the assembly needs none.
    func lacksPreview(_ number: Int) -> Bool {
        status.pulls.first { $0.number == number }.map { preview(of: $0)?.isLive != true } ?? false
    }

    /// Notes a commit that gives the assembly the same files as production's head. Returns false for any other.
    mutating func skip(_ reading: GitReading, pull number: Int, besides production: String?) -> Bool {
        guard let index = status.pulls.firstIndex(where: { $0.number == number }), let digest = reading.digest,
            // Production may have moved on since the branch began.
            digest == production || digest == status.pulls[index].unrelatedContent
        else { return false }
        (status.pulls[index].unrelatedCommit, status.pulls[index].unrelatedContent) = (reading.commit.id, digest)
        status.pulls[index].generation = facts.settings?.generation
        return true
    }

    mutating func closeAllPulls() {
        (status.forks, status.bots, status.unfollowed) = (nil, nil, nil)
        for number in followedPulls { closePull(number) }
        guard forge == nil else { return }
        // Without a forge there is no comment to edit.
        let served = status.pulls.filter { preview(of: $0)?.isLive == true }
        status.pulls = served
    }

    /// Marks the failed previews as outdated, so that their heads are deployed once more.
    mutating func retryFailedPreviews() {
        for index in status.pulls.indices {
            let found: PreviewSummary? = preview(of: status.pulls[index])
            if found?.state == .failed { status.pulls[index].generation = nil }
        }
    }

    /// Returns the lowest request whose head must be read now.
    ///
    /// - Parameter isFull: the organisation has just been refused a further preview.
    func nextPreview(in listing: PullListing, isFull: Bool) -> (number: Int, head: GitCommit)? {
        let limit: Int = facts.settings?.rules.limit ?? 0
        let hasRoom: Bool = !isFull && facts.previews.filter { $0.isLive }.count < limit
        for pull in status.pulls.sorted(by: { $0.number < $1.number }) {
            guard let head = unreadHead(of: pull, in: listing) else { continue }
            let last = facts.previews.first { $0.key == String(pull.number) }
            // A new copy needs the host names that the old one still has.
            if last?.state == .removing { continue }
            if hasRoom || last?.isLive == true { return (number: pull.number, head: head) }
        }
        return nil
    }

    /// Whether a request's preview is there, and its last deployment is the recorded one, with the present settings.
    func hasCurrentPreview(_ number: Int) -> Bool {
        guard let pull = status.pulls.first(where: { $0.number == number }), let attempt = pull.attempt,
            let found = preview(of: pull), found.isLive, pull.generation == facts.settings?.generation
        else { return false }
        let last: Int = found.deployment ?? 0
        return found.copy == attempt.assembly && last <= attempt.deployment
    }

    /// Returns the comments that differ from those at the forge, and the last ones.
    ///
    /// - Parameter listing: nil while it is unknown which requests wait.
    func dueComments(in listing: PullListing?) -> [PullComment] {
        let all: [PullComment] = status.pulls.compactMap { comment(on: $0, in: listing) }
        return all.filter { $0.isLast || $0.digest != $0.pull.commentDigest }
    }

    mutating func noteSent(_ comment: PullComment, id: Int64?) {
        guard let index = status.pulls.firstIndex(where: { $0.number == comment.pull.number }) else { return }
        status.pulls[index].commentID = id
        status.pulls[index].commentDigest = comment.digest
        if comment.isLast { status.pulls.remove(at: index) }
    }

    /// A bot's branch has the new code of strangers, which no person has read.
    private func mayPreview(_ request: PullRequest) -> Bool {
        !request.isFork && (!request.isOfBot || facts.settings?.rules.bots == true)
    }

    /// A preview that `megam preview` has made under the same key is not the request's.
    private func preview(of pull: GitStatus.Pull) -> PreviewSummary? {
        facts.previews.first { $0.pullRequest == pull.number || $0.copy == pull.attempt?.assembly }
    }

    private mutating func closePull(_ number: Int) {
        let isServed = facts.previews.contains { $0.pullRequest == number && $0.isLive }
        if isServed, !status.pulls.contains(where: { $0.number == number }) {
            status.pulls.append(GitStatus.Pull(number: number))
        }
        guard let index = status.pulls.firstIndex(where: { $0.number == number }) else { return }
        (status.pulls[index].isClosed, status.pulls[index].isWaiting) = (true, nil)
        // The removal makes an open deployment fail, and that is no fault of its commit.
        let copy: String? = status.pulls[index].attempt?.assembly
        for place in status.reports.indices {
            let report = status.reports[place]
            if report.assembly == copy, report.verdict == nil { status.reports[place].verdict = .cancelled }
        }
    }

    /// An expired or removed preview returns only with the next push. A preview that gave way to production returns at once.
    private func unreadHead(of pull: GitStatus.Pull, in listing: PullListing) -> GitCommit? {
        guard let request = listing.open.first(where: { $0.number == pull.number }), mayPreview(request),
            let head = request.head, head.id != pull.unrelatedCommit || pull.generation != facts.settings?.generation
        else { return nil }
        if pull.attempt?.commit.id != head.id || pull.generation != facts.settings?.generation { return head }
        guard let found = preview(of: pull) else { return nil }
        if found.isLive { return hasCurrentPreview(pull.number) ? nil : head }
        return found.ending == .gaveWay ? head : nil
    }

    /// A comment never has a password or a reason, because the repository may be public.
    private func comment(on pull: GitStatus.Pull, in listing: PullListing?) -> PullComment? {
        let found = preview(of: pull)
        let isGone: Bool = found == nil || found?.state == .removed
        let lines: [String]
        if pull.isClosed == true {
            lines = [isGone ? "The preview was removed." : "The preview is being removed."]
        } else if let found, found.isLive {
            guard let attempt = pull.attempt, hasCurrentPreview(pull.number) else { return nil }
            lines = describe(found, attempt)
        } else if let listing, isGone, unreadHead(of: pull, in: listing) != nil {
            lines = ["The preview waits for a free place."]
        } else if pull.unrelatedCommit != nil {
            // Only edit an existing comment. Otherwise every assembly of a repository would comment on every unrelated pull
            // request.
            guard pull.commentID != nil else { return nil }
            lines = ["This changes no file of \(source.assembly), so it gets no preview."]
        } else if listing != nil, isGone, pull.attempt != nil {
            lines = ["The preview was removed. The next push brings it back."]
        } else {
            return nil
        }
        let heading = "\(commentMarker(of: pull.number))\n**\(source.assembly)**"
        let text: String = ([heading] + lines).joined(separator: "\n\n")
        return PullComment(pull: pull, text: text, isLast: pull.isClosed == true && isGone)
    }

    private func describe(_ preview: PreviewSummary, _ attempt: GitStatus.Attempt) -> [String] {
        var lines: [String]
        switch preview.state {
        case .running: lines = ["The preview is running."]
        case .failed: lines = ["The preview's last deployment has failed."]
        case .deploying, .removing, .removed, .other: lines = ["The preview is being deployed."]
        }
        // The request's own file chooses the paths, and must not write Markdown in the token's name.
        let addresses = preview.addresses.filter { $0.consists(ofLettersDigitsAnd: ":/.-_~%") }.prefix(20)
        if !addresses.isEmpty { lines.append(addresses.map { "- \($0)" }.joined(separator: "\n")) }
        let log: String = link(toDeployment: attempt.deployment, of: attempt.assembly).map { " ([log](\($0)))" } ?? ""
        lines.append("Commit: \(attempt.commit.id)\(log)")
        let servesNothing: Bool = preview.state == .failed && preview.addresses.isEmpty
        if !servesNothing, facts.settings?.rules.isPublic != true {
            lines.append("It asks for a password: `megam preview password \(source.assembly)`")
        }
        return lines
    }
}

extension PreviewSummary {
    fileprivate var isLive: Bool { state != .removing && state != .removed }
}
