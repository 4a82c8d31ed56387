import Bundles
import Foundation
import LaunchModel
import Testing

@testable import AssemblySources
@testable import Operations

func assign(_ values: [String: String], of component: String? = nil) -> SettingChanges {
    SettingChanges(set: values.map { SettingChanges.Value(name: $0.key, component: component, value: $0.value) })
}

func removal(_ name: String) -> SettingChanges { SettingChanges(unset: [SettingChanges.Name(name: name)]) }

/// Reads the revisions of one assembly as the cluster does.
struct SettingsProject {
    var earlier: EarlierRevision?
    var notes: [SettingNote] = []
    var warnings: [String] = []
    /// The variables that wait for the first deployment.
    var waiting: [SettingChanges.Value] = []

    var list: SettingList? { earlier.map { SettingList($0) } }

    func component(_ name: String) -> ComponentSpecification? { earlier?.specification.component(name) }

    mutating func deploy(_ text: String, files: [String: [UInt8]] = [:], with changes: SettingChanges = .init()) throws
    {
        let reading = try Self.open(text, files).excerptToDeploy(name: "shop", inputs: [:])
        var source = try SourceFile(reading.excerpt)
        source.settingOrder.changes = try changes.resolved()
        source.settingOrder.waiting = earlier == nil ? waiting : []
        source.settingOrder.deployment = earlier.map { SettingOrder.Deploying(lastFromFile: $0.specification) }
        try store(source.load(name: "shop", inputs: [:], resetting: [], after: earlier))
    }

    mutating func update(_ text: String, files: [String: [UInt8]] = [:]) throws {
        try store(Self.open(text, files).load(name: "shop", inputs: [:], resetting: [], after: earlier))
    }

    mutating func change(_ changes: SettingChanges) throws {
        let last = try #require(earlier)
        var source = try last.open(text: last.requireFile().text)
        source.settingOrder.changes = try changes.resolved()
        try store(source.load(name: "shop", inputs: [:], resetting: [], after: last, isEdit: true))
    }

    mutating func scale(to count: Int) throws {
        let last = try #require(earlier)
        var scaled = last.specification
        for index in scaled.components.indices where scaled.components[index].name == "web" {
            scaled.components[index].count = count
        }
        scaled.revision = RevisionNote(number: scaled.revisionNumber + 1, cause: .scale, time: .now)
        earlier = EarlierRevision(scaled, file: last.file)
    }

    private mutating func store(_ loaded: LoadedAssembly) throws {
        var specification = loaded.specification
        try specification.requireSound()
        let number = (earlier?.specification.revisionNumber ?? 0) + 1
        specification.revision = RevisionNote(number: number, cause: .update, time: .now)
        specification.revision?.keepsChanges = loaded.keepsChanges ? true : nil
        let file = try KeptFile(json: loaded.source.json ?? [])
        earlier = EarlierRevision(try AssemblySpecification(json: specification.json), file: file)
        notes = loaded.settingNotes
        warnings = loaded.warningsWithNotes
    }

    private static func open(_ text: String, _ files: [String: [UInt8]]) throws -> SourceFile {
        var entries = files.map { BundleEntry(path: $0.key, content: .file($0.value, isExecutable: false)) }
        for path in files.keys where path.contains("/") {
            entries.append(BundleEntry(path: String(path.prefix { $0 != "/" }), content: .folder))
        }
        return try SourceFile(Array(text.utf8), at: "compose.yaml", in: FileTree(entries))
    }
}
