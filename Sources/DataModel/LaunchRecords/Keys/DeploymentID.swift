/// Names one deployment, and builds its keys.
///
/// The organisation is part of the name, so the next owner of an assembly's name sees none of the former one's deployments.
public struct DeploymentID: Record {
    public var organisation: String
    public var assembly: String
    /// Counts from 1 for each assembly of an organisation.
    public var number: Int

    public init(organisation: String, assembly: String, number: Int) {
        self.organisation = organisation
        self.assembly = assembly
        self.number = number
    }

    /// Parses the key of a deployment's record. Returns nil for any other key.
    public init?(key: String) {
        guard let (kind, names) = KeyKind.match(key), kind == .deployment, let number = Int(names[2]) else {
            return nil
        }
        self.init(organisation: names[0], assembly: names[1], number: number)
    }

    /// The key of its `Deployment`.
    public var key: String { KeyKind.deployment.key(organisation, assembly, Self.padded(number)) }
    /// The key of its `DeploymentOrder`.
    public var orderKey: String { KeyKind.deploymentOrder.key(organisation, assembly, Self.padded(number)) }
    /// The prefix of its log.
    public var logPrefix: String { KeyKind.deploymentLog.key(organisation, assembly, Self.padded(number)) }

    /// Returns the key of a `DeploymentLogPiece`.
    public func logKey(piece: Int) -> String { logPrefix + Self.padded(piece) }

    /// With ten digits, the order of the keys is that of the numbers.
    private static func padded(_ number: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, 10 - digits.count)) + digits
    }
}

extension Keys {
    /// Prefix of the records of all deployments. Their orders and logs are stored apart, so that a list reads neither.
    public static let deployments = KeyKind.deployment.key()
    /// Prefix of the records of an organisation's deployments.
    public static func deployments(in organisation: String) -> String { KeyKind.deployment.key(organisation) }
    /// Prefix of the records of one assembly's deployments.
    public static func deployments(of assembly: String, in organisation: String) -> String {
        KeyKind.deployment.key(organisation, assembly)
    }

    /// Prefix of an organisation's `WaitingSettings`.
    public static func waitingSettings(in organisation: String) -> String { KeyKind.waitingSettings.key(organisation) }
    /// `WaitingSettings`.
    public static func waitingSettings(of assembly: String, in organisation: String) -> String {
        KeyKind.waitingSettings.key(organisation, assembly)
    }
}
