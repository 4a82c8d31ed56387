import StoreSimulation

/// The action of a scenario's step: a person's command, or a fault.
enum Verb: String, CaseIterable {
    case deploy, scale, restart, stop, destroy, restore, move, drain, reboot, upgrade, secure, drill, rehearse, pool,
        watch
    case replacePool = "replace-pool"
    case rollBack = "roll-back"
    case destroyVolumes = "destroy-with-volumes"
    case backUp = "back-up"
    case cancelRestore = "cancel-restore"
    case undoRestore = "undo-restore"
    case drainData = "drain-with-data"
    case rebootAll = "reboot-all"

    case kill, isolate, cut, sicken, compact, crash, hang
    case killAgent = "kill-agent"
    case killEngine = "kill-engine"
    case killMember = "kill-member"
    case pauseAgent = "pause-agent"
    case pauseEngine = "pause-engine"
    case loseAnswers = "lose-answers"
    case loseReplies = "lose-people's-answers"
    case loseCloudAnswers = "lose-cloud's-answers"
    case killPoolMachine = "kill-pool-machine"
    case emptyBucket = "empty-bucket"
    case spoilBackups = "spoil-backups"
    case setClock = "set-clock"

    /// A word that follows a verb.
    enum Parameter: String, CaseIterable {
        case application, flaw, count, index, minimum, machine, voter, sickness, offset
        case engineHost = "engine"

        var choices: [String] {
            switch self {
            case .application: Application.allCases.map(\.rawValue)
            case .flaw: Release.Flaw.allCases.map(\.rawValue)
            case .count: ["1", "2", "3", "4"]
            case .index, .minimum: ["0", "1", "2"]
            case .machine: Machine.names
            case .voter: Machine.voters
            case .engineHost: Machine.engineHosts
            case .sickness: FaultKind.sicknesses.map(\.rawValue)
            case .offset: ["-3600", "-90", "+90", "+3600"]
            }
        }
    }

    struct Form {
        let isFault: Bool
        let parameters: [Parameter]
        /// Whether it ends after a duration.
        let lasts: Bool
        /// How often a seed draws it, relative to the others.
        let weight: Int
        let meaning: String
    }

    var isFault: Bool { form.isFault }

    /// These need `secure`.
    static let ofTrials: [Verb] = [.drill, .rehearse]
    /// These need an open cluster, because the simulated authority admits no further machine.
    static let ofPools: [Verb] = [.pool, .replacePool, .loseCloudAnswers, .killPoolMachine]

    var form: Form {
        func command(_ parameters: Parameter..., lasts: Bool = false, weight: Int = 2, means meaning: String) -> Form {
            Form(isFault: false, parameters: parameters, lasts: lasts, weight: weight, meaning: meaning)
        }
        func fault(_ parameters: Parameter..., lasts: Bool = true, weight: Int = 2, means meaning: String) -> Form {
            Form(isFault: true, parameters: parameters, lasts: lasts, weight: weight, meaning: meaning)
        }
        return switch self {
        case .deploy: command(.application, .flaw, weight: 12, means: "deploys a new release")
        case .scale: command(.application, .count, means: "changes the count")
        case .restart: command(.application, means: "restarts all instances in turn")
        case .stop: command(.application, lasts: true, weight: 1, means: "stops it, and starts it again")
        case .destroy: command(.application, weight: 1, means: "destroys it, and keeps its volumes")
        case .destroyVolumes: command(.application, weight: 1, means: "destroys it with its volumes")
        case .rollBack: command(.application, means: "goes back to the revision before")
        case .backUp: command(means: "backs up files")
        case .restore: command(means: "restores files from its newest backup")
        case .cancelRestore: command(weight: 0, means: "calls that off")
        case .undoRestore: command(means: "takes the last restore of files back")
        case .move: command(.application, means: "moves the first instance with its data")
        case .drain: command(.machine, lasts: true, means: "drains a node")
        case .drainData: command(.machine, lasts: true, means: "drains a node with its volumes")
        case .reboot: command(.machine, means: "orders a reboot")
        case .rebootAll: command(weight: 1, means: "orders a round of reboots")
        case .upgrade: command(weight: 1, means: "orders an upgrade of all machines")
        case .secure: command(weight: 0, means: "gives the cluster an authority, which trial copies need")
        case .drill: command(weight: 4, means: "drills the backup of files")
        case .rehearse: command(.flaw, weight: 4, means: "deploys files after a rehearsal")
        case .pool: command(.minimum, weight: 4, means: "sets the minimum of a pool of workers")
        case .replacePool: command(means: "changes the pool's template")
        case .watch: command(.application, lasts: true, weight: 0, means: "none of its runs may start or end meanwhile")
        case .kill: fault(.machine, weight: 4, means: "a machine loses its power")
        case .isolate: fault(.machine, weight: 4, means: "a machine loses all its links")
        case .cut: fault(.machine, .machine, means: "one link breaks")
        case .sicken: fault(.voter, .sickness, means: "a member of the store is sick")
        case .compact: fault(lasts: false, means: "the store forgets its history")
        case .crash: fault(.application, .index, lasts: false, means: "an instance ends by itself")
        case .hang: fault(.application, .index, means: "an instance answers nothing")
        case .killAgent: fault(.machine, weight: 3, means: "kill -9 of an agent")
        case .killEngine: fault(.engineHost, weight: 3, means: "kill -9 of an engine")
        case .killMember: fault(.voter, means: "kill -9 of a member")
        case .pauseAgent: fault(.machine, means: "SIGSTOP of an agent")
        case .pauseEngine: fault(.engineHost, means: "SIGSTOP of an engine")
        case .loseAnswers: fault(.machine, means: "a machine's connections often break just before an answer")
        case .loseReplies: fault(weight: 1, means: "so do those of people's commands")
        case .loseCloudAnswers: fault(means: "so do those of the cloud")
        case .killPoolMachine: fault(means: "the pool's oldest machine loses its power")
        case .emptyBucket: fault(lasts: false, weight: 0, means: "all backups vanish")
        case .spoilBackups: fault(lasts: false, weight: 0, means: "files crashes on the data of all present backups")
        case .setClock: fault(.machine, .offset, means: "a machine's wall clock is off by so many seconds")
        }
    }

    /// The verb with its parameters, as in a scenario.
    var usage: String {
        ([rawValue] + form.parameters.map { $0.rawValue.uppercased() } + (form.lasts ? ["for SECONDS"] : []))
            .joined(separator: " ")
    }
}
