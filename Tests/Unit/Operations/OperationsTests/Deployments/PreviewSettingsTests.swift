import AssemblySources
import LaunchModel
import Operations
import Testing

@testable import Deployments

private let start = Timestamp(milliseconds: 1_000_000)
private let first = PreviewSettings(password: "the-first-password", time: start, by: nil)

private func makeChange(_ edit: (inout PreviewChange) -> Void) -> PreviewChange {
    var change = PreviewChange()
    edit(&change)
    return change
}

@Suite struct PreviewSettingsTests {
    @Test func onlySettingsOfRelease05HaveAllRegistryLoginsUnasked() throws {
        #expect(try !PreviewSettings(json: first.json).rules.hasAllLogins)
        var former = first
        former.rules.registryLogins = nil
        former = try PreviewSettings(json: former.json)
        #expect(former.rules.hasAllLogins)
        let limited = try former.applying(makeChange { $0.registryLogins = false })
        #expect(!limited.rules.hasAllLogins && limited.generation == 2 && !limited.differsInAccess(from: former))
    }

    @Test func onlyAChangeOfAccessEndsTheOpenPreviews() throws {
        let ofAccess: [PreviewChange] = [
            makeChange { $0.hasData = true }, makeChange { $0.hasInternet = true }, makeChange { $0.isPublic = true },
            makeChange { $0.renewsPassword = true },
        ]
        for change in ofAccess {
            let new = try first.applying(change)
            #expect(new.differsInAccess(from: first) && new.generation == 2)
        }
        let values = SettingChanges(set: [SettingChanges.Value(name: "MODE", value: "test")])
        let ofContent: [PreviewChange] = [
            makeChange { $0.file = "preview.yaml" }, makeChange { $0.variables = values },
        ]
        for change in ofContent {
            let new = try first.applying(change)
            #expect(!new.differsInAccess(from: first) && new.generation == 2)
            let repeated = try new.applying(change)
            #expect(repeated == new)
        }
        let bounded = try first.applying(makeChange { $0.limit = 10 })
        #expect(bounded.generation == 1 && bounded.rules.limit == 10)
    }

    @Test func badChangesAreRefused() {
        var stored = SettingChanges.Value(name: "TOKEN", component: "web")
        stored.storedSecret = "token"
        let secret = SettingChanges(set: [stored])
        let unknown = SettingChanges(unset: [SettingChanges.Name(name: "MODE")])
        var rehearsing = SettingChanges()
        rehearsing.rehearses = true
        let bad: [PreviewChange] = [
            makeChange { $0.limit = 0 }, makeChange { $0.limit = 11 }, makeChange { $0.lifetimeSeconds = 9 },
            makeChange { $0.lifetimeSeconds = Int.max }, makeChange { $0.file = "/etc/compose.yaml" },
            makeChange { $0.file = "a/../../b.yaml" }, makeChange { $0.variables = secret },
            makeChange { $0.variables = unknown }, makeChange { $0.variables = rehearsing },
        ]
        for change in bad { #expect(throws: OperationError.self) { try first.applying(change) } }
    }

    @Test func aSummaryKeepsTheAddressOfTheLastSuccess() {
        var trial = Trial(TrialID(bits: 1), .preview, of: "shop", in: "default", launch: 5, time: start, by: nil)
        trial.preview = Trial.Preview(key: "12", pullRequest: 12, expiresAt: start)
        let id = DeploymentID(organisation: "default", assembly: trial.copyName, number: 1)
        var good = Deployment(id, source: Deployment.Source(.git), time: start, by: nil)
        var bad = good
        bad.number = 2
        good.end(as: .succeeded, nil, at: start)
        good.addresses = ["https://preview-12--shop.example.com"]
        #expect(PreviewSummary(trial, deployments: [good]).state == .running)
        #expect(PreviewSummary(trial, deployments: [bad, good]).state == .deploying)
        bad.end(as: .failed, Deployment.Reason(.buildFailed, "no such file"), at: start)
        let failed = PreviewSummary(trial, deployments: [bad, good])
        #expect(failed.state == .failed && failed.reason == "no such file")
        #expect(failed.addresses == good.addresses)
        trial.isCancelled = true
        let ended = PreviewSummary(trial, deployments: [good])
        #expect(ended.state == .removing && ended.ending == .cancelled && ended.addresses.isEmpty)
    }

    @Test func previewsDoNotPushOutProductionsDeployments() {
        let own = DeploymentID(organisation: "default", assembly: "shop", number: 1)
        var entries = [DeploymentRetention.Entry(own, created: 1, hasEnded: true, bytes: 1)]
        for number in 1...(DeploymentLimits.keptPerOrganisation + 1) {
            let name = TrialID(bits: UInt32(number)).name(ofCopyOf: "shop")
            let id = DeploymentID(organisation: "default", assembly: name, number: 1)
            entries.append(DeploymentRetention.Entry(id, created: Int64(number + 1), hasEnded: true, bytes: 1))
        }
        #expect(DeploymentRetention.surplus(among: entries) == [entries[1].id])
    }
}
