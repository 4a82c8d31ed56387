import AgentClient
import ComposeFile
import EtcdClient
import Foundation
import LaunchModel
import Operations

/// Lists settings, and keeps those that wait for a launch.
extension LaunchStore {
    /// Lists the variables of an organisation's assembly, or those that wait for its launch. It has no secret's value.
    public func settingList(of name: String, organisation: String) async throws -> SettingList {
        try Self.requireSound(name: name, organisation: organisation)
        let assembly = Assembly(name, in: try await inventory(Assembly.ranges(name)))
        if let assembly, (assembly.organisation ?? Ownership.standard) == organisation {
            var earlier = try await EarlierRevision(assembly, in: self)
            await earlier.fetchPackedFiles(BundleDownload(client).fetch)
            return try await ReadingThreads.run { [earlier] in SettingList(earlier) }
        }
        let order = try await waitingSettings(of: name, organisation: organisation)
        let waiting = order.waiting
        guard !waiting.isEmpty || order.waitingRecord?.previewSettings != nil else {
            throw OperationError(
                .notFound, "there is no assembly \(name), and no variables wait for its launch",
                cause: .init(.notFound, .assembly, name))
        }
        return SettingList(name: name, waiting: SettingValues(waiting: waiting))
    }

    /// Returns the order with which a launch takes the settings that wait for it.
    public func waitingSettings(of name: String, organisation: String) async throws -> SettingOrder {
        var order = SettingOrder()
        // The launch refuses such a name with a better message.
        guard Names.complaint(about: name) == nil, Names.complaint(about: organisation) == nil else { return order }
        let key = Keys.waitingSettings(of: name, in: organisation)
        let stored = try await client.get(.key(key)).first
        order.waitingRecord = RevisionSource.Waiting(key: key, modRevision: stored?.modRevision ?? 0)
        guard let stored else { return order }
        guard let record = try? WaitingSettings(json: stored.value) else {
            throw OperationError(
                .refused, "the variables that wait for \(name) cannot be read; delete them by gulpctl del \(key)",
                cause: .init(.unreadable, .setting, name))
        }
        order.waiting = record.variables
        order.waitingRecord?.previewSettings = record.previewSettings.map { Array($0) }
        return order
    }

    /// Changes the variables that wait for a launch. It throws the cause `changed` if the name is launched.
    ///
    /// - Parameter namesOthers: whether a refusal may name the organisation's other assemblies.
    public func storeWaiting(_ changes: SettingChanges, of name: String, organisation: String, namesOthers: Bool)
        async throws
        -> [SettingNote]
    {
        let key = Keys.waitingSettings(of: name, in: organisation)
        while true {
            let change = try await changeWaiting(
                changes, of: name, organisation: organisation, namesOthers: namesOthers)
            if try await write(change.record, at: key, if: change.compares) { return change.notes }
        }
    }

    /// Replaces the record of the previews' settings that waits for a launch. It throws as ``storeWaiting`` does.
    package func storeWaitingPreviewSettings(
        of name: String, organisation: String, _ change: ([UInt8]?) throws -> [UInt8]?
    ) async throws {
        let key = Keys.waitingSettings(of: name, in: organisation)
        while true {
            var found = try await changeWaiting(
                SettingChanges(), of: name, organisation: organisation, namesOthers: true, needsRoom: true)
            found.record.previewSettings = try change(found.record.previewSettings.map { Array($0) }).map { Data($0) }
            if try await write(found.record, at: key, if: found.compares) { return }
        }
    }

    /// Returns the record of the previews' settings that waits for a launch.
    package func waitingPreviewSettings(of name: String, organisation: String) async throws -> [UInt8]? {
        try await waitingSettings(of: name, organisation: organisation).waitingRecord?.previewSettings
    }

    private func write(_ record: WaitingSettings, at key: String, if compares: [Transaction.Compare]) async throws
        -> Bool
    {
        let isEmpty: Bool = record.variables.isEmpty && record.previewSettings == nil
        let write: Transaction.Operation = isEmpty ? .delete(.key(key)) : .put(key, record.json)
        return try await client.change(Transaction.if(compares).then(write)).succeeded
    }

    /// Returns the notes of ``storeWaiting(_:of:organisation:namesOthers:)``, and writes nothing.
    public func previewWaiting(_ changes: SettingChanges, of name: String, organisation: String, namesOthers: Bool)
        async throws
        -> [SettingNote]
    {
        try await changeWaiting(changes, of: name, organisation: organisation, namesOthers: namesOthers).notes
    }

    private func changeWaiting(
        _ changes: SettingChanges, of name: String, organisation: String, namesOthers: Bool, needsRoom: Bool = false
    )
        async throws -> (
            record: WaitingSettings, notes: [SettingNote], compares: [Transaction.Compare]
        )
    {
        try Self.requireSound(name: name, organisation: organisation)
        guard changes.backups?.isEmpty != false, changes.unsetBackups?.isEmpty != false else {
            throw OperationError.field("backups", "\(name) is not launched; deploy it first")
        }
        guard changes.rehearses == nil, changes.drill == nil else {
            let field = changes.drill == nil ? "rehearses" : "drill"
            throw OperationError.field(field, "\(name) is not launched; deploy it first")
        }
        try OperationError.refuseCopy(name)
        var options = GetOptions()
        options.keysOnly = true
        let prefix = Keys.waitingSettings(in: organisation)
        let others = try await client.get(.prefix(prefix), options: options)
        guard try await client.get(.key(Keys.specification(name)), options: options).first == nil else {
            throw OperationError(
                .refused, "\(name) was launched meanwhile; try again", cause: .init(.changed, .assembly, name))
        }
        var order = try await waitingSettings(of: name, organisation: organisation)
        order.changes = try changes.resolved()
        let step = try SettingStep(order, inputs: [:], reset: [], after: nil, kept: KeptValues())
        if let unknown = step.unknown.first { throw step.notSet(unknown) }
        let most = WaitingSettings.maximumPerOrganisation
        if order.waitingRecord?.modRevision == 0, needsRoom || !step.settings.isEmpty, others.kvs.count >= most {
            let names = others.kvs.map { String($0.keyText.dropFirst(prefix.count)) }.joined(separator: ", ")
            let list = namesOthers ? ": \(names)" : ""
            throw OperationError(
                .refused,
                "variables wait for \(most) assemblies already\(list); deploy one, or unset its variables",
                cause: .init(.limitReached, .setting))
        }
        var notes = step.unset.map { SettingNote(.removed, name: $0.name, text: "\($0.name) is removed") }
        for value in order.changes.set ?? [] {
            let text = "\(value.name) waits for the first deployment of \(name)"
            notes.append(SettingNote(.waiting, name: value.name, text: text))
        }
        let compares: [Transaction.Compare] = [
            .isAbsent(Keys.specification(name)),
            .modRevision(
                .key(Keys.waitingSettings(of: name, in: organisation)), .equal, order.waitingRecord?.modRevision ?? 0),
            .createRevision(.prefix(prefix), .less, others.header.revision + 1),
        ]
        var record = WaitingSettings(variables: step.settings.waiting, time: .now, by: caller)
        record.previewSettings = order.waitingRecord?.previewSettings.map { Data($0) }
        return (record, notes, compares)
    }

    /// Throws unless the names can be parts of a key.
    package static func requireSound(name: String, organisation: String) throws {
        if let complaint = Names.complaint(about: name) { throw OperationError.field("name", complaint) }
        if let complaint = Names.complaint(about: organisation) {
            throw OperationError.field("organisation", complaint)
        }
    }
}
