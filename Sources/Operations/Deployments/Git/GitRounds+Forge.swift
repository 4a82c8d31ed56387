import LaunchModel

/// The calls of the forge's API. A fault ends only the job that has met it.
extension GitRounds {
    private static let mostPages = 4
    private static let mostRedirects = 3

    mutating func sendReports(_ plan: inout GitPlanner) async throws {
        guard let forge = plan.forge, faults[.reports] == nil else { return }
        do {
            for report in plan.dueReports {
                if try await send(plan.commitStatus(of: report), to: forge) {
                    plan.noteSent(report)
                } else {
                    plan.drop(report)
                }
            }
        } catch let fault as GitFault {
            faults[.reports] = fault
        }
    }

    /// Returns nil after a fault, so that a failed listing ends no preview.
    mutating func listPulls(_ plan: GitPlanner) async throws -> PullListing? {
        guard let forge = plan.forge, faults[.listing] == nil else { return nil }
        do {
            var found = PullListing()
            var seen: Set<Int> = []
            for page in 1...Self.mostPages {
                let pulls = try await listPage(page, at: forge)
                for pull in pulls where !pull.isClosed && seen.insert(pull.number).inserted { found.open.append(pull) }
                if pulls.count < ForgeAPI.pullsPerPage { break }
            }
            // A listing misses a request that moves between two pages, or is beyond the last.
            for number in plan.followedPulls where !seen.contains(number) {
                let answer = try await call(forge.readPull(number), at: forge)
                // The token has just listed the requests, so a 404 means that this one was deleted.
                var pull: PullRequest?
                if answer.status != 404 { pull = try forge.pull(in: answer) }
                if let pull, !pull.isClosed { found.open.append(pull) } else { found.closed.append(number) }
            }
            return found
        } catch let fault as GitFault {
            faults[.listing] = fault
            return nil
        }
    }

    mutating func sendComments(_ comments: [PullComment], _ plan: inout GitPlanner) async throws {
        guard let forge = plan.forge, faults[.comments] == nil else { return }
        do {
            for comment in comments {
                let id = try await send(comment, marker: plan.commentMarker(of: comment.pull.number), to: forge)
                plan.noteSent(comment, id: id)
            }
        } catch let fault as GitFault {
            faults[.comments] = fault
        }
    }

    /// Sets or clears the status's fault of the forge. Only an answer clears it.
    mutating func concludeForgeFault(_ plan: inout GitPlanner) async throws {
        guard let forge = plan.forge else { return }
        if plan.status.forgeFault != nil, gravestFault == nil, !hasForgeAnswered {
            do {
                try forge.requireRepository(in: try await call(forge.readRepository(), at: forge))
            } catch let fault as GitFault {
                faults[.probe] = fault
            }
        }
        plan.note(forgeFault: gravestFault)
    }

    private var gravestFault: GitFault? {
        var all: [GitFault] = []
        for job in Job.allCases {
            // Any other fault of a preview's fetch soon becomes a failed deployment.
            if let fault = faults[job], job != .previews || fault.kind == .busy { all.append(fault) }
        }
        return all.first(where: { $0.kind == .denied }) ?? all.first
    }

    /// Asks with the tag of the last answer, because GitHub does not count a call whose answer is the same.
    private mutating func listPage(_ page: Int, at forge: ForgeAPI) async throws -> [PullRequest] {
        var request = forge.listPulls(page: page)
        let known = forgeMemory.pages[page]
        request.headers["If-None-Match"] = known?.tag
        let answer = try await call(request, at: forge)
        if answer.status == 304, let known { return known.pulls }
        let pulls = try forge.pulls(in: answer)
        let tag: String? = answer.headers["etag"].flatMap {
            $0.utf8.count <= 200 && $0.printable(limit: 200) == $0 ? $0 : nil
        }
        forgeMemory.pages[page] = tag.map { (tag: $0, pulls: pulls) }
        return pulls
    }

    /// Follows a repository that has moved. While the forge wants no calls, it answers with the refusal that said so.
    private mutating func call(_ given: ForgeRequest, at forge: ForgeAPI) async throws -> ForgeAnswer {
        if let pause = forgeMemory.pause, world.uptime < pause.until { return pause.refusal }
        var request = given
        var answer = try await world.call(request)
        hasForgeAnswered = true
        for _ in 0..<Self.mostRedirects {
            if let next = forge.following(answer, of: request) {
                request = next
            } else if answer.status == 405, forge.isGitLab, request.method != "GET", request.url == given.url {
                // GitLab redirects only a GET, but a project's number stays.
                let id = try forge.repositoryID(in: try await call(forge.readRepository(), at: forge))
                request = forge.naming(project: id, in: given)
            } else {
                break
            }
            answer = try await world.call(request)
        }
        forgeMemory.note(answer, now: world.now, uptime: world.uptime)
        return answer
    }

    /// Returns false if the forge will never take a status for this commit.
    private mutating func send(_ status: CommitStatus, to forge: ForgeAPI) async throws -> Bool {
        let answer = try await call(forge.post(status), at: forge)
        if answer.status == 422 { return false }
        // GitLab refuses "running" while the commit has that state. It takes a final state any number of times.
        if answer.status == 400, forge.isGitLab, status.state == .pending { return true }
        // After a force push, GitLab and Gitea may not find the commit. GitHub says 404 for a missing right.
        var isMissing: Bool = answer.status == 404 && forge.forge.kind != .github
        // Gitea says 500 for a commit that it lacks, as for any trouble of its own.
        if answer.status == 500, forge.forge.kind == .gitea {
            let commit = try await call(forge.readCommit(status.commit), at: forge)
            isMissing = commit.status == 404
        }
        if isMissing {
            try forge.requireRepository(in: try await call(forge.readRepository(), at: forge))
            return false
        }
        try forge.requireSuccess(answer, to: .setStatus)
        return true
    }

    /// Edits or posts a comment, and returns its id. A closed request gets no new comment.
    private mutating func send(_ comment: PullComment, marker: String, to forge: ForgeAPI) async throws -> Int64? {
        let number = comment.pull.number
        var known: Int64? = comment.pull.commentID
        if known == nil { known = try await findComment(on: comment.pull, marker: marker, at: forge) }
        if let known {
            let answer = try await call(forge.editComment(known, on: number, to: comment.text), at: forge)
            if !ForgeAPI.isOutOfReach(answer) {
                try forge.requireSuccess(answer, to: .editComment)
                return known
            }
        }
        if comment.pull.isClosed == true { return nil }
        return try forge.commentID(in: try await call(forge.postComment(comment.text, on: number), at: forge))
    }

    private mutating func findComment(on pull: GitStatus.Pull, marker: String, at forge: ForgeAPI) async throws
        -> Int64?
    {
        var ids: [Int64] = []
        for page in 1...Self.mostPages {
            let answer = try await call(forge.listComments(on: pull.number, page: page), at: forge)
            if pull.isClosed == true, ForgeAPI.isOutOfReach(answer) { return nil }
            let comments = try forge.comments(in: answer)
            ids += comments.filter { $0.body?.hasPrefix(marker) == true }.map { $0.id }
            if !forge.pagesComments || comments.count < ForgeAPI.commentsPerPage { break }
        }
        // Take the oldest comment with the marker. Anybody can copy the marker into a later comment.
        return ids.min()
    }
}
