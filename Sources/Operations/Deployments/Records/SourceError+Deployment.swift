import AssemblyFile
import AssemblySources
import LaunchModel
import Refusals

extension SourceError {
    /// The first error, as the reason of a deployment that has failed.
    package var reasonOfDeployment: Deployment.Reason {
        let more = errors.count > 1 ? " (and \(errors.count - 1) more, see the log)" : ""
        var reason = Deployment.Reason(.invalidSource, (errors.first?.message ?? "") + more)
        var seen: Set<MissingValue> = []
        let missing = errors.compactMap(\.missing).filter { seen.insert($0).inserted }
        guard !missing.isEmpty else { return reason }
        reason.refusal = RefusalCause(.notFound, .setting)
        // The record must stay small, and a name that was cut would be another name.
        let usual = missing.filter { value in
            let text: String = value.name ?? value.file ?? ""
            return text.utf8.count <= 120 && text.printable(limit: 120) == text
        }
        reason.missing = Array(usual.prefix(DeploymentLimits.missingValues))
        return reason
    }

    /// The lines that such a deployment's log has before its reason.
    package var linesOfDeployment: [String] { errors.count > 1 ? errors.prefix(100).map { $0.message } : [] }
}
