import Foundation
import LaunchModel
import REST

/// The request to start an instance again from a backup.
public struct RestoreOrder: Codable, Sendable, Exemplified {
    public static let examples = ["{}"]

    /// The newest backup up to this time is taken; nil for the newest of all.
    public var from: Timestamp?
    /// nil for the instance's own node, or the best one if that is lost.
    public var to: String?

    public init(from: Timestamp?, to: String?) {
        self.from = from
        self.to = to
    }
}

/// The request to export a volume.
public struct ExportOrder: Codable, Sendable {
    /// nil for the node with the newest data.
    public var node: String?

    public init(node: String?) { self.node = node }
}

/// A piece of an archive that is imported.
public struct ImportPiece: Codable, Sendable, Exemplified {
    public static let examples = [#"{"offset": 0, "data": "AAAA"}"#]
    /// In base64 this stays below the usual limit of a body.
    public static let mostBytes = 512 << 10
    /// A gateway takes so many since release 0.6, unless a proxy before it refuses them.
    package static let longBytes = 8 << 20

    public var offset: Int
    public var data: Data

    public init(offset: Int, data: Data) {
        self.offset = offset
        self.data = data
    }
}

/// The request to try an assembly's backups on a trial copy.
public struct DrillOrder: Codable, Sendable {
    /// nil for the command of the assembly's settings, if they have one.
    public var command: DrillCommand?
    /// A failed copy stays for some hours; nil for false.
    public var keep: Bool?

    public init(command: DrillCommand?, keep: Bool?) {
        self.command = command
        self.keep = keep
    }
}

/// The recent trials of an assembly, and the results of its drills.
public struct TrialList: Codable, Sendable {
    /// The newest first.
    public var items: [Trial]
    /// nil before the first drill has ended.
    public var status: DrillStatus?

    public init(items: [Trial], status: DrillStatus?) {
        self.items = items
        self.status = status
    }
}
