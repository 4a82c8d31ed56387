import LaunchModel
import Testing

@testable import Deployments
@testable import Operations

private let address = "https://forge.test/acme/shop.git"

private func draft(after earlier: GitDraft? = nil, _ edit: (inout GitChange) -> Void = { _ in }) throws -> GitDraft {
    var change = GitChange(url: earlier == nil ? address : nil)
    edit(&change)
    return try GitDraft(
        GitSourceID(organisation: "red", assembly: "shop"), stored: earlier?.source,
        login: earlier?.login ?? GitLogin(), change: change, order: earlier == nil ? "first" : "next", now: .now)
}

/// Returns the name in the cause of the refusal, which is the field's; nil if the change is accepted.
private func refused(after earlier: GitDraft? = nil, _ edit: (inout GitChange) -> Void) -> String? {
    do {
        _ = try draft(after: earlier, edit)
        return nil
    } catch {
        return (error as? OperationError)?.cause.name
    }
}

@Suite struct GitDraftTests {
    @Test func aBadValueIsRefusedByItsField() {
        let cases: [(String, (inout GitChange) -> Void)] = [
            ("url", { $0.url = "file:///srv/shop" }), ("url", { $0.url = "https://ann:secret@forge.test/shop" }),
            ("branch", { $0.branch = "a\nb" }), ("folder", { $0.folder = "a/../../b" }),
            ("file", { $0.file = "/etc/passwd" }), ("pollSeconds", { $0.pollSeconds = 1 }),
            ("token", { $0.token = "a\r\nHost: b" }), ("user", { $0.user = "a:b" }), ("forge", { $0.forge = "svn" }),
            ("forgeURL", { $0.forgeURL = "https://other.test" }), ("forgeURL", { $0.forgeURL = "http://forge.test" }),
        ]
        for (field, edit) in cases {
            let found = refused(edit)
            #expect(found == field)
        }
    }

    @Test func aTokenGoesOnlyWhereItsGiverHasSaid() throws {
        let plain = refused { change in
            change.url = "http://forge.test/acme/shop.git"
            change.token = "T"
        }
        #expect(plain == "token")
        let stored = try draft { $0.token = "T" }
        let otherPort = refused(after: stored) { $0.forgeURL = "https://forge.test:8443" }
        #expect(otherPort == "forgeURL")
        let otherURL = refused(after: stored) { $0.url = "https://other.test/acme/shop.git" }
        #expect(otherURL == "shop")
    }

    @Test func aPageForBrowsersIsRefusedWithItsCloneURL() throws {
        let pages: [(String, String)] = [
            ("acme/shop/tree/main", "acme/shop.git --branch main"),
            ("acme/shop/blob/main/web/compose.yaml", "acme/shop.git --branch main --folder web"),
            ("acme/team/shop/-/tree/next/a/b", "acme/team/shop.git --branch next --folder a/b"),
            ("acme/shop/src/branch/main/web", "acme/shop.git --branch main --folder web"),
        ]
        for (path, words) in pages {
            let made = try draft { $0.url = "https://forge.test/\(path)" }
            let refusal = made.refusal(for: GitFault(.denied, "hidden"))
            #expect(refusal.cause.name == "url")
            #expect(refusal.description.hasSuffix("https://forge.test/\(words)"))
        }
    }

    @Test func aDenialNamesTheFlagOrBothSuspects() throws {
        let fault = GitFault(.denied, "hidden")
        let without = try draft()
        let given = try draft { $0.token = "T" }
        #expect(without.refusal(for: fault).description.contains("--token-file"))
        #expect(given.refusal(for: fault).description.contains("either the URL or the token"))
    }

    @Test func aBranchAndTagsReplaceEachOther() throws {
        let branch = try draft { $0.branch = "main" }
        let tags = try draft(after: branch) { $0.tags = "v*" }
        #expect(tags.source.branch == nil)
        let back = try draft(after: tags) { $0.branch = "next" }
        #expect(back.source.choice == GitChoice.branch("next"))
        let both = refused { change in
            change.branch = "main"
            change.tags = "v*"
        }
        #expect(both == "tags")
    }

    @Test func onlyOtherFilesOrAPersonsWordDeployAgain() throws {
        let stored = try draft { $0.folder = "apps/shop" }
        let orders: [String] = [
            try draft(after: stored) { $0.folder = "./apps/shop/" }.source.order,
            try draft(after: stored) { $0.token = "T" }.source.order,
            try draft(after: stored) { $0.folder = "" }.source.order,
            try draft(after: stored) { $0.deploys = true }.source.order,
        ]
        #expect(orders == ["first", "first", "next", "next"])
    }

    @Test func aForgeBelowAPathNamesItsRepositoryWithoutThat() throws {
        let made = try draft { change in
            change.url = "https://forge.test/tea/acme/shop.git"
            change.forge = "gitea"
            change.forgeURL = "https://forge.test/tea/"
        }
        let expected = GitSource.Forge(.gitea, api: "https://forge.test/tea/api/v1", repository: "acme/shop")
        #expect(made.possibleForges == [expected])
    }

    @Test func aRevisionHasTheCommitOfItsFiles() throws {
        let causes: [RevisionNote.Cause] = [.launch, .update, .scale, .rollback, .update]
        var revisions: [Int: Stored<AssemblySpecification>] = [:]
        for (index, cause) in causes.enumerated() {
            var note = RevisionNote(number: index + 1, cause: cause, time: .now, restores: cause == .rollback ? 1 : nil)
            if index < 2 { note.commit = GitCommit(id: "c\(index + 1)", ref: "refs/heads/main") }
            var specification = AssemblySpecification(name: "shop", components: [])
            specification.revision = note
            revisions[index + 1] = Stored(value: specification, createRevision: 1, modRevision: 1)
        }
        let history = History(current: try #require(revisions[5]), earlier: revisions)
        let commits: [String?] = history.entries.map { $0.commit?.id }
        #expect(commits == ["c1", "c2", "c2", "c1", nil])
    }
}
