import LaunchModel

/// The committed keys of the store. The checks read them here, and not through the views of the programs that they judge.
final class StoredRecords {
    private struct Entry {
        let json: [UInt8]
        let createRevision: Int64
        var decoded: (any Record)?
    }

    private var entries: [String: Entry] = [:]

    func apply(_ change: StoreChange) {
        entries[change.key] = change.record.map { Entry(json: $0.value, createRevision: $0.createRevision) }
    }

    func has(_ key: String) -> Bool { entries[key] != nil }

    func value<Value: Record>(_ key: String, as type: Value.Type = Value.self) -> Value? {
        guard let entry = entries[key] else { return nil }
        if entry.decoded == nil { entries[key]?.decoded = try? Value(json: entry.json) }
        return entries[key]?.decoded as? Value
    }

    func keys(under prefix: String) -> [String] { entries.keys.filter { $0.utf8.starts(with: prefix.utf8) }.sorted() }

    func values<Value: Record>(under prefix: String, as type: Value.Type = Value.self) -> [Value] {
        keys(under: prefix).compactMap { value($0) }
    }

    /// The revision that launched an application; nil if it does not exist.
    func launch(of application: Application) -> Int64? {
        entries[Keys.specification(application.rawValue)]?.createRevision
    }

    func component(of application: Application) -> ComponentSpecification? {
        value(Keys.specification(application.rawValue), as: AssemblySpecification.self)?.components.first
    }

    func wantedState(of application: Application) -> Wanted.State? {
        value(Keys.wanted(application.rawValue), as: Wanted.self)?.state
    }

    func record(of application: Application) -> AssemblyRecord? { value(Keys.state(application.rawValue)) }

    func servers(of application: Application) -> [PublishedRoutes.Server] {
        value(Keys.routes(application.rawValue), as: PublishedRoutes.self)?.targets.flatMap(\.servers) ?? []
    }
}
