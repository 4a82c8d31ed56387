import CloudModel
import LaunchModel

/// The answers and moments that one leader remembers about a machine. Moments are milliseconds of uptime.
struct MachineMemory: Sendable {
    /// No creation can take effect after this moment. Nil: this leader wrote the record, and none has taken effect.
    var createdBy: Int64?
    /// A creation has been called, so the machine has a join URL.
    var wasTried = false
    /// The planner has decided against the machine. That write may still land, so nothing may be created.
    var isAbandoned = false
    var refusal: CloudError?

    /// The cloud's machines of this name that are not known to be gone, in the order of their ids.
    var found: [CloudMachine] = []
    var goneIDs: Set<String> = []
    /// The cloud's reason for the end of one of them. EC2 may accept a machine, and then end it for lack of capacity.
    var goneFault: CloudError?
    /// The start of the newest list that `found` includes.
    var surveyedAt: Int64?
    var lookedUpAt: [String: Int64] = [:]
    var deletedAt: [String: Int64] = [:]
    var console: [String]?

    var isCalling = false
    var isCreating = false
    var nextCallAt = Int64.min
    var isReleased = false
    var isRetired = false
    /// Why its last call has failed.
    var problem: PoolReason?

    var state: PoolMachine.State?
    var stateSince: Int64 = 0
    var isAlive: Bool?
    /// Since when its node has been up, or absent.
    var presenceSince: Int64 = 0
    var silentSince: Int64?
    var idleSince: Int64?

    mutating func note(_ machine: CloudMachine) {
        guard machine.state != .gone else {
            goneFault = machine.fault ?? goneFault
            return noteGone(machine.id)
        }
        goneIDs.remove(machine.id)
        found.removeAll { $0.id == machine.id }
        found.insert(machine, at: found.firstIndex { $0.id > machine.id } ?? found.count)
    }

    mutating func noteGone(_ id: String) {
        goneIDs.insert(id)
        found.removeAll { $0.id == id }
    }
}

/// The newest list of a cloud, and the pace of the calls to it.
struct CloudMemory: Sendable {
    /// Limits one kind of call by a token bucket, and pauses it after a failure.
    struct Pace: Sendable {
        /// The moment at which the bucket is full again.
        private var fullAt = Int64.min / 2
        private var pausedUntil = Int64.min
        private var failures = 0

        mutating func take(_ habits: CloudTiming, at now: Int64) -> Bool {
            let interval = 60_000 / Int64(max(1, habits.changesPerMinute)) + 1
            let next = max(fullAt, now) + interval
            guard now >= pausedUntil, next - now <= interval * Int64(min(max(1, habits.burst), 1_000)) else {
                return false
            }
            fullAt = next
            return true
        }

        mutating func note(hasFailed: Bool, at now: Int64) {
            guard hasFailed else {
                failures = 0
                return
            }
            // The calls that were in flight together count as one failure.
            guard now >= pausedUntil else { return }
            pausedUntil = now + doubled(1_000, failures, upTo: 60_000)
            failures += 1
        }
    }

    let revision: Int64
    var habits: CloudTiming?
    var listed: [String: [CloudMachine]] = [:]
    /// When the call for `listed` began.
    var listedAt: Int64?
    var isListing = false
    var lastListEnded: Int64?
    var listFailures = 0
    var problem: CloudError?
    var calls = 0
    var creations = Pace()
    var deletions = Pace()
    var reads = Pace()
}

/// A refusal by the cloud, and the zones that it has called full.
struct PoolMemory: Sendable {
    /// The revisions of the pool and its cloud. A change of either ends the pause.
    let revisions: [Int64]
    var problem: CloudError?
    var refusals = 0
    var pausedUntil = Int64.min
    var fullUntil: [String: Int64] = [:]
}

func doubled(_ first: Int64, _ times: Int, upTo longest: Int64) -> Int64 {
    min(longest, first << Int64(min(times, 20)))
}

func milliseconds(_ seconds: Int) -> Int64 { Int64(min(max(0, seconds), 1 << 40)) * 1_000 }
