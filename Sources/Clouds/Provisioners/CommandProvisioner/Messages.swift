import CloudModel
import LaunchRecords

/// The JSON object that the program reads from its standard input.
struct Request: Record {
    enum Call: String, Codable {
        case check, size, image, create, list, get, delete, console, address, owners
        case cleanUp = "clean-up"
        case reserveAddress = "reserve-address"
        case moveAddress = "move-address"
        case doorPorts = "door-ports"

        var isChange: Bool { [.create, .delete, .cleanUp, .reserveAddress, .moveAddress, .doorPorts].contains(self) }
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
    var ports: [Int]?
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

/// The field is required even if it is null, because an empty answer must not declare the address lost.
struct AddressAnswer: Record {
    var address: CloudAddress?

    init(from decoder: any Decoder) throws {
        address = try decoder.container(keyedBy: CodingKeys.self).decode(CloudAddress?.self, forKey: .address)
    }
}

/// The abilities are beside the facts, in the same object.
struct CheckAnswer: Record {
    var facts: CloudFacts
    var abilities: [String]

    init(from decoder: any Decoder) throws {
        facts = try CloudFacts(from: decoder)
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        abilities = try fields.decodeIfPresent([String].self, forKey: .abilities) ?? []
    }
}

/// The part of the answer to `size` that is no capacity.
struct ArchitectureAnswer: Record {
    var architecture: String?
}

struct ListAnswer: Record {
    var machines: [ListedMachine]
}

struct OwnersAnswer: Record {
    var owners: [String]
}

struct ImageAnswer: Record {
    var image: String
}

struct ConsoleAnswer: Record {
    var console: String
}
