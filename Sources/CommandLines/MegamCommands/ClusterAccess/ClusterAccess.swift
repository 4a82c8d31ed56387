import AssemblySources
import Bundles
import EventStream
import GatewayClient
import LaunchModel
import Operations

/// # ClusterAccess: one interface to a cluster, with or without a gateway
///
/// ```
///                         ┌─ LaunchStore ───────────────────────────────────────────┐
///   megam ──▶ Cluster ────┤                                                         ├──▶ the store, the agents
///                         └─ RemoteCluster ──REST──▶ megam-gateway ──▶ LaunchStore ─┘
/// ```
///
/// Each command is written once against this protocol. The methods mean what those of `LaunchStore` mean. Through a
/// gateway they throw `GatewayError`, see only the caller's organisations, and hide secret inputs. Methods that wait
/// or follow go on where they were after an outage of the store or of the gateway.
public protocol Cluster: DeploymentAccess,
    SecretAccess, RegistryAccess, OrganisationAccess, WorkflowAccess, VolumeAccess, CommandAccess,
    SettingAccess, TrialAccess, GitAccess, PreviewAccess, Sendable
{
    /// Takes a warning as soon as it is known.
    typealias Warn = @Sendable (String) -> Void

    // MARK: Assemblies

    func list() async throws -> [AssemblySummary]
    func show(_ name: String) async throws -> AssemblyDetail
    func specification(of name: String) async throws -> AssemblySpecification
    func revisions(of name: String) async throws -> [History.Entry]
    /// A gateway decides by itself about loopback addresses.
    func why(_ name: String, probesLoopback: Bool) async throws -> Explanation
    func checkVisitors(of name: String) async throws -> VisitorCheck
    func launch(_ file: GivenFile, organisation: String?, warn: Warn) async throws -> Launched
    /// - Parameter organisation: counts only if the assembly is not launched.
    func plan(_ file: GivenFile, organisation: String?) async throws -> Plan
    func update(_ file: GivenFile, warn: Warn) async throws -> Revised
    func plan(_ inputs: GivenInputs) async throws -> Plan
    func update(_ inputs: GivenInputs, warn: Warn) async throws -> Revised
    /// Whether the gateway and all holders are new enough for a context that is packed in parts.
    func takesParts(of list: PackedBundle) async throws -> Bool
    /// Returns the current revision's file, as its author wrote it.
    func keptFile(of name: String) async throws -> ShownFile
    func cancelUpdate(_ name: String) async throws -> Revised
    func rollBack(_ name: String, to number: Int?) async throws -> Revised
    func scale(_ name: String, to counts: [String: Int]) async throws -> Revised
    func restart(_ name: String, components: [String]) async throws -> Revised
    func addRoute(_ order: RouteOrder, to name: String) async throws -> Revised
    func removeRoute(_ address: String, from name: String) async throws -> Revised
    func requestLog(of name: String, count: Int) async throws -> RequestLog
    func schedules(of name: String) async throws -> ScheduleList
    func stop(_ name: String) async throws -> WantedChange
    func start(_ name: String, again: [String]) async throws -> WantedChange
    func destroy(_ name: String, withVolumes: Bool, evenIfUsed: Bool) async throws -> WantedChange

    // MARK: Following

    func engineWarning() async -> String?
    func hasLeadingEngine() async throws -> Bool
    func requests() async throws -> [TrackedRequest]
    func request(_ id: String) async throws -> TrackedRequest
    func end(of request: TrackedRequest) async throws -> TrackedRequest
    func progress(of name: String) async throws -> AssemblyProgress
    func followProgress(
        of name: String, launch: Int64, after position: Int64, until isDone: (AssemblyProgress) async throws -> Bool
    ) async throws
    /// Reads a page of the events of one assembly or of all. The position nil is the present.
    func events(of name: String?, from position: EventPosition?) async throws -> EventPage
    /// Waits a while for the next page.
    func nextEvents(of name: String?, from position: EventPosition) async throws -> EventPage
    func logs(
        of subject: String, tail: Int64?, since: Timestamp?, follow: Bool, connectTimeout: Duration,
        receive: @escaping LogReader.Receiver) async throws

    // MARK: Feedback and policies

    /// - Parameter isRepeated: the caller watches, so a subject that has gone since the first call is no error.
    func feedback(of subject: String?, lastMilliseconds: Int64, isRepeated: Bool) async throws -> Recording
    func policies(of name: String) async throws -> [PolicyStatus]
    func setPolicies(of name: String, _ bytes: [UInt8], file: String) async throws -> Revised
    func removePolicies(of name: String, _ policies: [String]) async throws -> Revised
    /// Replays stored or proposed policies on the recent feedback.
    func replay(_ name: String, proposed: [UInt8]?, file: String, only: String?, lastMilliseconds: Int64) async throws
        -> ReplayOutcome

    // MARK: Nodes, volumes and queues

    func nodes() async throws -> NodeList
    func drain(_ node: String) async throws -> Draining
    func drain(_ node: String, withData: Bool) async throws -> Draining
    func endDrain(of node: String) async throws
    func forget(node: String) async throws
    func adopt(node: String) async throws
    /// Does not wait. Call it again until the stage is `retired`.
    func retire(node: String, abandonsVolumes: Bool) async throws -> Retiring
    func move(_ instance: InstanceID, to node: String?, withoutData: Bool) async throws -> Moving
    func data() async throws -> [NodeData]
    func deleteData(named names: [String], on node: String?) async throws -> [NodeData]
    func queues(of assembly: String?, named name: String?, group: String?) async throws -> [ListedQueue]
    func deleteQueue(of assembly: String, named name: String, group: String?) async throws
    func releaseGivenUp(of assembly: String, queue name: String, group: String?, position: Int64?, retry: Bool)
        async throws -> Int
}

/// A file on this machine, with the name and the inputs that a person has given beside it.
public struct GivenFile: Sendable {
    var source: SourceFile
    let name: String?
    let inputs: [String: String]
    let reset: [String]
    /// Whether a launch, or its plan, gives each component a machine of its own.
    public var hasOwnMachines = false
    public var progress: BuildProgress = { _ in }

    /// - Parameter reset: inputs that return to the file's default in an update.
    public init(_ source: SourceFile, name: String?, inputs: [String: String], reset: [String]) {
        (self.source, self.name, self.inputs, self.reset) = (source, name, inputs, reset)
    }
}

/// A replay, and the reasons to doubt it.
public struct ReplayOutcome: Decodable, Sendable {
    public let replayed: Replayed
    public let warnings: [String]
    /// A sentence for each agent that could not be asked.
    public let gaps: [String]

    /// Runs the replay.
    public init(_ trial: PolicyReplay, _ recording: Recording, warnings: [String] = []) throws {
        (replayed, gaps) = (try trial.replay(recording), recording.gaps)
        self.warnings = warnings + trial.warnings(about: recording)
    }

    private enum CodingKeys: CodingKey { case warnings, gaps }

    public init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        replayed = try Replayed(from: decoder)
        warnings = try fields.decode([String].self, forKey: .warnings)
        gaps = try fields.decode([String].self, forKey: .gaps)
    }
}

extension Error {
    /// Whether a ``Cluster`` of either kind says that there is no such thing.
    public var isNotFound: Bool {
        (self as? OperationError)?.kind == .notFound || (self as? GatewayError)?.status == 404
    }
}
