import LaunchModel

/// The consequences of losing some nodes at once. `megam what-if` prints it.
package struct LossForecast: Codable, Sendable {
    package struct Move: Codable, Hashable, Sendable {
        package var instance: InstanceID
        package var from, to: String
    }

    /// An instance that would not run again on the nodes that are left.
    package struct Stranded: Codable, Sendable {
        package var instance: InstanceID
        package var node: String
        package var cause: Cause
        package var text: String
        /// It would run on a machine that a pool makes.
        package var getsMachine = false
    }

    package struct Purchase: Codable, Hashable, Sendable {
        package var pool, size: String
        package var count: Int
    }

    package struct UnservedRoute: Codable, Hashable, Sendable {
        package var address, assembly: String
        /// False if it is served again when its instances have moved.
        package var staysDark: Bool
    }

    package struct LostVolume: Codable, Hashable, Sendable {
        /// `INSTANCE:VOLUME`.
        package var volume: String
        package var instance: InstanceID
        package var node: String
        /// The newest backup that is not lost too.
        package var lastBackup: Timestamp?
        /// The hours since that backup, or else since the volume was made.
        package var hours: Double
    }

    package var nodes: [String]
    package var voters, votersLeft: Int
    package var keepsQuorum: Bool
    package var keepsEngine: Bool
    /// False if the cluster has ingress nodes, and all would be lost.
    package var keepsDoor: Bool
    /// The addresses in DNS that would lead nowhere.
    package var deadAddresses: [String] = []
    package var moves: [Move] = []
    package var stranded: [Stranded] = []
    package var machines: [Purchase] = []
    package var routes: [UnservedRoute] = []
    package var volumes: [LostVolume] = []
    /// The instances whose volumes would be gone, and have copies on other nodes.
    package var copies: [InstanceID]?
    /// The instances on other nodes whose backups would be gone.
    package var backups: [InstanceID] = []

    /// Returns the forecast with only the assemblies that a reader may see.
    package func showing(_ sees: (_ assembly: String) -> Bool) -> LossForecast {
        var shown = self
        shown.moves.removeAll { !sees($0.instance.assembly) }
        shown.stranded.removeAll { !sees($0.instance.assembly) }
        shown.routes.removeAll { !sees($0.assembly) }
        shown.volumes.removeAll { !sees($0.instance.assembly) }
        shown.copies?.removeAll { !sees($0.assembly) }
        shown.backups.removeAll { !sees($0.assembly) }
        return shown
    }
}
