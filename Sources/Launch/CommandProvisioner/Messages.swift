import CloudModel
import LaunchModel

/// The JSON object that the program reads from its standard input.
struct Request: Record {
    enum Call: String, Codable {
        case check, size, image, create, list, get, delete, console
        case cleanUp = "clean-up"

        var isChange: Bool { [.create, .delete, .cleanUp].contains(self) }
    }

    var version = 1
    var call: Call
    var owner = ""
    var settings: [String: String] = [:]
    var credentials: [String: String] = [:]
    var size: String?
    var image: String?
    var machine: MachineRequest?
    var id: String?
}

/// The part of every answer that says whether the call has failed.
struct Verdict: Record {
    var error: Failure?
}

/// A `CloudError` whose text is not cleaned yet, and of which only the kind is required.
struct Failure: Record {
    var kind: CloudError.Kind
    var subject: String?
    var detail: String?
    var advice: String?
}

/// A machine in an answer. It names its owner, so that the driver can drop those of other clusters.
struct ListedMachine: Record {
    var id: String
    var owner: String?
    var name: String?
    var pool: String?
    var state: CloudMachine.State
    var zone: String?
    var address: String?
    var publicAddress: String?
    var fault: Failure?
}

/// The field is required even if it is null, because an empty answer must not declare a machine gone.
struct MachineAnswer: Record {
    var machine: ListedMachine?

    init(from decoder: any Decoder) throws {
        machine = try decoder.container(keyedBy: CodingKeys.self).decode(ListedMachine?.self, forKey: .machine)
    }
}

struct ListAnswer: Record {
    var machines: [ListedMachine]
}

struct ImageAnswer: Record {
    var image: String
}

struct ConsoleAnswer: Record {
    var console: String
}
