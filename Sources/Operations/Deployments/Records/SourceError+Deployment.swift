import AssemblySources
import Refusals

extension SourceError {
    /// The first error, as the reason of a deployment that has failed.
    package var reasonOfDeployment: Deployment.Reason {
        let more = errors.count > 1 ? " (and \(errors.count - 1) more, see the log)" : ""
        let lack: RefusalCause? = errors.contains { $0.lacksValue == true } ? RefusalCause(.notFound, .setting) : nil
        return Deployment.Reason(.invalidSource, (errors.first?.message ?? "") + more, refusal: lack)
    }

    /// The lines that such a deployment's log has before its reason.
    package var linesOfDeployment: [String] { errors.count > 1 ? errors.prefix(100).map { $0.message } : [] }
}
