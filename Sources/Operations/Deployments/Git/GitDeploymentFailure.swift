import AssemblySources
import EtcdClient
import LaunchModel
import Operations
import Refusals

/// Says why a commit has got no ordinary deployment.
enum GitDeploymentFailure: Sendable {
    /// The commit is at fault, so it gets a deployment that has failed.
    case broken(Deployment.Reason, log: [String])
    /// The fault may pass, so the commit is tried again.
    case fault(GitFault)
    /// There are as many open deployments or previews as there may be.
    case full

    /// Throws the errors of the store, and ``GitFactsOutdated``.
    init(_ error: any Error) throws {
        if error is EtcdError || error is CancellationError || error is GitFactsOutdated { throw error }
        if let fault = error as? GitFault {
            self = fault.isOfCommit ? .broken(Deployment.Reason(.invalidSource, fault.text), log: []) : .fault(fault)
        } else if let refusal = error as? OperationError {
            self = try Self.deploymentFailure(of: refusal)
        } else if let faults = error as? SourceError {
            self = .broken(faults.reasonOfDeployment, log: faults.linesOfDeployment)
        } else {
            self = .fault(GitFault(.other, "\(error)".printable(limit: 300)))
        }
    }

    private static func deploymentFailure(of refusal: OperationError) throws -> GitDeploymentFailure {
        let code = refusal.cause.code
        if refusal.kind == .unreachable || refusal.cause.mayHaveBeenDone == true || code == .storeFull { throw refusal }
        switch code {
        case .changed: throw GitFactsOutdated()
        case .limitReached where refusal.cause.subject == .deployment || refusal.cause.subject == .preview: return .full
        default: return .broken(Deployment.Reason(.refused, refusal.description, refusal: refusal.cause), log: [])
        }
    }
}
