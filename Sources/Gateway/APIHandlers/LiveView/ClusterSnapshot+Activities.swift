import AssemblySources
import Deployments
import LaunchModel

extension ClusterSnapshot {
    /// Returns the redacted activities of a scope's applications, by name.
    func activities(in scope: Scope) -> [Activity] {
        activityMemo.value("\(scope)") {
            activityMemo.value { activityBook.activities.compactMap(shown) }.filter { scope.includes($0.organisation) }
        }
    }

    /// The engine has hidden the secrets that it knew. This hides those that were marked since.
    func redaction(ofDeployed name: String, in organisation: String) -> Redaction {
        self.organisation(of: name) == organisation ? redaction(of: name) : redaction(ofFile: [], named: name)
    }

    private func shown(_ stored: Activity) -> Activity? {
        var activity = stored.withoutOutdatedFailure(in: records)
        guard !activity.isEmpty else { return nil }
        // A branch chooses the texts of its preview, and hiding production's secrets in those would confirm its guesses.
        if let deployment = activity.deployment {
            activity.deployment = try? redaction(ofDeployed: activity.assembly, in: activity.organisation)
                .hide(in: deployment)
        }
        return activity
    }
}
