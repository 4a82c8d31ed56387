/// The promises that a run judges. A shrunken scenario must break the same one.
enum Promise: String, CaseIterable, Codable {
    case oneWriter = "one-writer"
    case primary
    case nothingLost = "nothing-lost"
    case safeRelease = "safe-release"
    case truthful
    case incident
    case undisturbed
    case rest
    case store
    case noCrash = "no-crash"

    var meaning: String {
        switch self {
        case .oneWriter: "a volume has one writer"
        case .primary: "traffic goes to no former primary once its successor serves, and a reboot waits for a successor"
        case .nothingLost: "no data is deleted or left behind without a person's word"
        case .safeRelease: "a release drops no request, and one that fails leaves the former one serving"
        case .truthful: "what is reported as succeeded or running is so"
        case .incident: "an outage that lasts has an incident"
        case .undisturbed: "no run of an application starts or ends during its step watch"
        case .rest: "after the faults everything becomes as wanted, and then nothing is written"
        case .store: "the store keeps the invariants of its own simulator"
        case .noCrash: "no program ends by an error or a trap"
        }
    }
}

/// A broken promise. It ends the run.
struct Breach: Codable, CustomStringConvertible {
    let promise: Promise
    let finding: String

    var description: String { "\(promise.rawValue): \(finding)" }
}
