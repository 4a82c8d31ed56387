import CloudOperations
import LaunchModel
import REST

/// The request to delete a machine.
package struct MachineRemoval: Codable, Sendable, Exemplified {
    package static let examples = [#"{"volumes": ["shop.db.0:data"]}"#]

    /// The volumes that may be lost with it.
    package var volumes: [String]?

    package init(volumes: [String]) { self.volumes = volumes }
}

extension CloudDefinition: Exemplified {
    package static var examples: [String] {
        [#"{"kind": "command", "settings": {"program": "/opt/lab/provision"}, "credentials": {"token": "…"}}"#]
    }
}

extension PoolChange: Exemplified {
    package static var examples: [String] { [#"{"cloud": "lab", "size": "small", "minimum": 1, "maximum": 10}"#] }
}

extension Reservation: CustomSchema {
    public static var schema: JSONSchema { .string() }
    public static var placeholder: Self { Reservation("shop.server.0")! }
}
