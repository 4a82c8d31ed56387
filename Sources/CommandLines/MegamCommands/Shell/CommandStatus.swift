import AssemblyFile
import AssemblySources
import BackupBucket
import Bundles
import ClusterPlanning
import EtcdClient
import GatewayClient
import LaunchModel
import Operations

/// How a command went, for scripts.
enum CommandStatus: Int32, Sendable {
    case done = 0
    /// There is no such thing, the store refused it, an agent cannot be reached …
    case failed = 1
    /// The command line or the assembly's file is wrong; nothing was done.
    case usage = 2
    /// The assembly is in `preerror` or `posterror`, or the engine has given the request up.
    case assemblyError = 3
    /// It did not come to pass within --wait-timeout.
    case timedOut = 4
    case storeUnreachable = 5

    static let help = """
        Exit codes:
          0  done
          1  failed: not found, exists, refused, an unreachable agent, output that cannot be written
          2  the command line or the file is wrong; nothing was done
          3  the assembly cannot be placed or is failing, or the request has failed
          4  not reached within --wait-timeout
          5  the store or the gateway cannot be reached
          130  ended by Ctrl-C
        """
}

/// Why a command ends, in one line for people.
struct CommandFailure: Error {
    var status: CommandStatus
    var text: String
    /// Complaints that come before the text, each on a line of its own.
    var details: [String] = []

    init(_ status: CommandStatus, _ text: String) {
        self.status = status
        self.text = text
    }

    /// Returns nil for an error that none of the libraries has thrown.
    init?(known error: any Error) {
        switch error {
        case let failure as CommandFailure: self = failure
        case let error as SourceError: self.init(error)
        case let error as OperationError: self.init(error)
        case let error as GatewayError: self.init(error)
        case let error as EtcdError: self.init(error)
        case let problem as BuildProblem: self.init(problem)
        case is GatewayLacksReading: self.init(.failed, "\(error)")
        case is AssemblyFileError: self.init(.usage, "\(error)")
        case is BundleError, is RecordError, is OffsiteError: self.init(.failed, "\(error)")
        default: return nil
        }
    }

    init(_ error: OperationError) {
        switch error.kind {
        case .invalid: self.init(.usage, error.description)
        case .notFound, .refused, .tooLarge: self.init(.failed, error.description)
        case .unreachable: self.init(.storeUnreachable, "\(error); is gulpd running, and --endpoints right?")
        }
        if error.cause.isFailedBuild { showLog(in: error.description) }
    }

    init(_ error: SourceError) {
        self.init(.usage, error.description)
        if error.errors.count > 1 { details = error.errors.map(\.message) }
    }

    init(_ error: GatewayError) {
        let text = printable(error.description)
        switch error.status {
        case 400, 422: self.init(.usage, text)
        case 401: self.init(.failed, "\(text) (megam login URL, or MEGAM_KEY)")
        case nil where error.isOutage:
            self.init(
                .storeUnreachable, "\(text); for a created cluster, megam clusters login NAME looks for the cause")
        default: self.init(error.isOutage ? .storeUnreachable : .failed, text)
        }
        if error.faults.count > 1 { details = error.faults.map(printable) }
        if error.cause?.isFailedBuild == true { showLog(in: error.description) }
    }

    /// The log of a failed build follows the first line of its error. It is printed before that line.
    private mutating func showLog(in description: String) {
        let lines = description.split(separator: "\n").map { printable(String($0)) }
        text = lines.first ?? text
        details = lines.dropFirst().map { "| \($0)" }
    }

    init(_ error: EtcdError, isChange: Bool = false) { self.init(OperationError(error, isChange: isChange)) }
}
