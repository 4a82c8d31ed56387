import LaunchModel
import Operations
import Testing

@testable import Deployments

private typealias Attempt = (kind: Deployment.Source.Kind, state: Deployment.State)

/// Returns the number of the notable deployment among some, which are numbered from 1.
private func notable(among attempts: [Attempt]) -> Int? {
    var book = ActivityIndex()
    for (index, attempt) in attempts.enumerated() {
        let id = DeploymentID(organisation: "default", assembly: "shop", number: index + 1)
        let time = Timestamp(milliseconds: Int64(index))
        var deployment = Deployment(id, source: Deployment.Source(attempt.kind), time: time, by: nil)
        deployment.state = attempt.state
        if ![.queued, .running].contains(attempt.state) { deployment.endedAt = time }
        book.apply(id.key, deployment.json)
    }
    return book.activities.first?.deployment?.number
}

@Suite struct ActivityBookTests {
    @Test func aFailedPushOutlastsWhatDeploysNoOtherFiles() {
        #expect(notable(among: [(.git, .succeeded), (.git, .failed), (.settings, .succeeded)]) == 2)
        #expect(notable(among: [(.git, .failed), (.settings, .failed), (.settings, .succeeded)]) == 1)
        #expect(notable(among: [(.git, .failed), (.upload, .cancelled), (.git, .superseded)]) == 1)
        #expect(notable(among: [(.git, .failed), (.upload, .succeeded)]) == nil)
    }

    @Test func aFailedChangeOfSettingsEndsWithTheNextDeployment() {
        #expect(notable(among: [(.git, .succeeded), (.settings, .failed)]) == 2)
        #expect(notable(among: [(.git, .succeeded), (.settings, .failed), (.settings, .succeeded)]) == nil)
    }

    @Test func theDeploymentThatRunsComesBeforeFailedAndQueuedOnes() {
        #expect(notable(among: [(.git, .failed), (.git, .running), (.git, .queued)]) == 2)
    }

    @Test(arguments: [
        (GitSource.Forge.Kind.github, "https://api.github.com", "https://github.com/acme/shop/pull/7"),
        (.github, "https://hub.test/api/v3", "https://hub.test/acme/shop/pull/7"),
        (.gitlab, "https://lab.test/sub/api/v4", "https://lab.test/sub/acme/shop/-/merge_requests/7"),
        (.gitea, "https://api.tea.test:3000/api/v1", "https://api.tea.test:3000/acme/shop/pulls/7"),
    ])
    func aPullRequestsLinkFollowsFromTheForgesAPI(kind: GitSource.Forge.Kind, api: String, link: String) {
        #expect(GitSource.Forge(kind, api: api, repository: "acme/shop").link(toPull: 7) == link)
    }
}
