import EtcdClient
import LaunchModel

/// Orders drills, and reads and cancels trials. The leading engine carries them out.
extension LaunchStore {
    /// Stores a drill. It returns the assembly's open drill if that does the same, so the call may be repeated.
    ///
    /// - Parameters:
    ///   - command: nil for that of the assembly's settings, if they have one.
    ///   - keepsFailed: a failed copy stays for a while.
    public func orderDrill(of name: String, command: DrillCommand?, keepsFailed: Bool) async throws -> Trial {
        try OperationError.refuseCopy(name)
        while true {
            let found = try await readTrials(beside: name)
            let assembly = found.assembly
            try assembly.wanted?.refuseDestroyed(name)
            if let command { try command.check(in: assembly.specification) }
            if let obstacle = assembly.specification.trialObstacle {
                throw OperationError(.refused, "\(name) cannot be copied for a drill: \(obstacle.text)")
            }
            let organisation: String = assembly.organisation ?? Ownership.standard
            let open: [Trial] = found.all.map(\.trial).filter { $0.result == nil && $0.organisation == organisation }
            for trial in open where trial.purpose == .drill && trial.isCancelled != true && trial.concerns(assembly) {
                if trial.command == command, trial.keepsFailed == true || !keepsFailed { return trial }
            }
            guard open.count < TrialLimits.openPerOrganisation else {
                throw OperationError(
                    .refused, "\(organisation) has \(open.count) open drills and rehearsals; wait until one has ended")
            }
            // Only a weekly drill has nobody who has ordered it.
            var trial = Trial(
                TrialID.random(), .drill, of: name, in: organisation, launch: assembly.launch, time: .now,
                by: caller ?? "unknown")
            trial.verified = verified
            trial.command = command
            trial.keepsFailed = keepsFailed ? true : nil
            let write = Transaction.if(
                .modRevision(.key(Keys.specification(name)), .equal, assembly.stored.modRevision),
                .createRevision(.key(trial.id.key), .equal, 0),
                .createRevision(.prefix(Keys.trials), .less, found.revision + 1)
            ).then(.put(trial.id.key, trial.json))
            if try await client.change(write, mayRepeat: true).succeeded { return trial }
        }
    }

    /// Lists the trials of an assembly's present launch, the newest first.
    public func trials(of name: String) async throws -> [Trial] {
        let found = try await readTrials(beside: name)
        let own: [Trial] = found.all.map(\.trial).filter { $0.concerns(found.assembly) }
        return own.sorted { $0.time > $1.time }
    }

    /// Returns the results of an assembly's drills; nil before the first.
    public func drillStatus(of name: String) async throws -> DrillStatus? {
        let key = Keys.drill(name)
        let (_, keys) = try await inventoryAndKeys([.key(Keys.specification(name)), .key(key)])
        guard let stored = keys.first(where: { $0.keyText == key }) else { return nil }
        return try? DrillStatus(json: stored.value)
    }

    /// Orders the end of a trial and the removal of its copies, and does not wait for either.
    public func cancelTrial(_ id: TrialID, of name: String) async throws -> Trial {
        while true {
            let found = try await readTrials(beside: name)
            guard let entry = found.all.first(where: { $0.trial.id == id }), entry.trial.concerns(found.assembly) else {
                throw OperationError(
                    .notFound, "\(name) has no trial \(id); its record goes an hour after its copies",
                    cause: .init(.notFound, .trial, "\(id)"))
            }
            var trial = entry.trial
            guard trial.isCancelled != true, trial.removedAt == nil else { return trial }
            trial.isCancelled = true
            let write = Transaction.if(.modRevision(.key(id.key), .equal, entry.stored.modRevision))
                .then(.put(id.key, trial.json(keepingUnknownFieldsOf: entry.stored.value)))
            if try await client.change(write, mayRepeat: true).succeeded { return trial }
        }
    }

    /// Reads an assembly and the readable trials of the whole cluster as of one revision. It leaves out previews.
    private func readTrials(beside name: String) async throws -> TrialReading {
        let ranges: [KeyRange] = Assembly.ranges(name) + [KeyRange.prefix(Keys.trials)]
        let (inventory, keys) = try await inventoryAndKeys(ranges)
        guard let assembly = Assembly(name, in: inventory) else { throw try await notFound(name) }
        var reading = TrialReading(assembly: assembly, revision: inventory.revision)
        for stored in keys {
            guard let id = TrialID(key: stored.keyText), let trial = try? Trial(json: stored.value), trial.id == id,
                trial.purpose != .preview
            else { continue }
            reading.all.append(TrialReading.Entry(trial: trial, stored: stored))
        }
        return reading
    }
}

private struct TrialReading {
    struct Entry {
        let trial: Trial
        let stored: KeyValue
    }

    let assembly: Assembly
    let revision: Int64
    var all: [Entry] = []
}

extension Trial {
    /// An earlier launch of the name may have been another organisation's.
    fileprivate func concerns(_ present: Assembly) -> Bool { assembly == present.name && launch == present.launch }
}

extension DrillCommand {
    fileprivate func check(in specification: AssemblySpecification) throws {
        guard words.first?.isEmpty == false, !words.contains(where: { $0.utf8.contains(0) }) else {
            throw OperationError.field("command.words", "give a program and its arguments, without the character NUL")
        }
        let bytes: Int = words.reduce(0) { $0 + $1.utf8.count + 1 }
        guard bytes <= Self.maximumBytes else {
            throw OperationError.field(
                "command.words", "they are longer than \(Self.maximumBytes >> 10) KiB; put a script into the image")
        }
        let names: [String] = specification.components.map(\.name)
        let only: String? = names.count == 1 ? names.first : nil
        guard let chosen = component ?? only else {
            let choice = names.joined(separator: ", ")
            throw OperationError.field("command.component", "say by --component where the command runs: \(choice)")
        }
        guard try specification.requireComponent(chosen).schedule == nil else {
            throw OperationError.field("command.component", "\(chosen) has a schedule, and is not copied; name another")
        }
    }
}
