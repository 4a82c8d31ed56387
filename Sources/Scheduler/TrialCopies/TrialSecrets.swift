import LaunchModel
import SecretRedaction

/// Gives a trial's copies their stored secrets. The view has no values, so the driver reads ``sources`` first.
package struct TrialSecrets: Sendable {
    /// A secret as the store has it.
    package struct Found: Sendable {
        package var value: [UInt8]
        /// nil if the key was written by hand.
        package var record: [UInt8]?

        package init(value: [UInt8], record: [UInt8]?) {
            self.value = value
            self.record = record
        }
    }

    private struct Item: Sendable {
        /// nil for a binding's password, which is drawn anew.
        var source: SecretID?
        var target: SecretID
        var organisation: String
    }

    private var items: [Item] = []
    /// A step without operations, which succeeds while the trial and its originals are unchanged.
    private var unchanged: Step
    private let finishing: Step.Put

    /// Returns nil unless the trial waits for its secrets.
    package init?(of id: TrialID, in view: ClusterView) {
        guard let entry = view.trials[id], var trial = entry.value, trial.isWorking, trial.hasSecrets != true else {
            return nil
        }
        trial.hasSecrets = true
        finishing = Step.Put(key: id.key, value: entry.rewritten(trial))
        unchanged = Step(.trial(id))
        unchanged.compares = [Step.Compare(key: id.key, modRevision: entry.modRevision)]
        // A preview's own copy gets no secret of production, and is launched before its providers.
        for copy in trial.copies where !copy.isLaunched {
            if trial.purpose == .preview, copy.original == trial.assembly { return nil }
            guard let stored = view.original(of: copy)?.specification, let original = stored.value else { return nil }
            // Only a launch writes the organisation, so the specification's revision stands for that too.
            unchanged.compares += [
                Step.Compare(key: Keys.specification(copy.original), modRevision: stored.modRevision),
                Step.Compare(key: Keys.specification(trial.name(of: copy)), modRevision: 0),
            ]
            var revisions = [original]
            if copy.original == trial.assembly, let next = view.rehearsedRevision(of: trial) { revisions.append(next) }
            addItems(of: revisions, for: copy, in: id)
        }
    }

    /// The secrets to read.
    package var sources: [SecretID] { items.compactMap(\.source) }

    /// Returns the steps to commit in this order, until one fails. The last one notes that the copies have their secrets.
    ///
    /// - Parameter found: a secret that is missing here is left out, and its component fails as the original would.
    package func steps(with found: [SecretID: Found], at now: Timestamp, newPassword: () -> String) -> [Step] {
        var steps: [Step] = []
        var step = unchanged
        var bytes = 0
        for item in items {
            let puts = Self.puts(for: item, found, at: now, newPassword: newPassword)
            let size: Int = puts.reduce(0) { $0 + $1.value.count }
            if !step.puts.isEmpty, bytes + size > Step.maximumBytes || step.puts.count + 3 > Step.maximumOperations {
                steps.append(step)
                step = unchanged
                bytes = 0
            }
            step.puts += puts
            bytes += size
        }
        step.puts.append(finishing)
        return steps + [step]
    }

    private mutating func addItems(of revisions: [AssemblySpecification], for copy: Trial.Copy, in id: TrialID) {
        let name = id.name(ofCopyOf: copy.original)
        let bindings = Set(revisions.flatMap(\.components).flatMap(\.foreignBindings))
        var seen: Set<String> = []
        for binding in bindings.sorted() {
            guard let target = SecretID(assembly: name, name: binding.secretName(in: id)),
                seen.insert(target.name).inserted
            else { continue }
            items.append(Item(source: nil, target: target, organisation: copy.organisation))
        }
        // Never copy production's passwords of bindings and backups. Collect their names from both revisions, because one
        // may use as an ordinary secret a name that is such a password in the other.
        seen.formUnion(bindings.map(\.description))
        for revision in revisions { seen.formUnion(revision.backupSecrets) }
        let components = revisions.flatMap { $0.trialCopy(in: id, archive: .none).components }
        for reference in components.flatMap({ $0.secrets ?? [] }) {
            guard let target = SecretID(valueKey: reference.location), target.assembly == name,
                let source = SecretID(assembly: copy.original, name: target.name), seen.insert(target.name).inserted
            else { continue }
            items.append(Item(source: source, target: target, organisation: copy.organisation))
        }
    }

    private static func puts(for item: Item, _ found: [SecretID: Found], at now: Timestamp, newPassword: () -> String)
        -> [Step.Put]
    {
        var secret: Found
        if let source = item.source {
            // An agent refuses a longer value, and a secret of another organisation.
            guard let stored = found[source], stored.value.count <= SecretRecord.maximumBytes else { return [] }
            if let json = stored.record, (try? SecretRecord(json: json))?.organisation != item.organisation {
                return []
            }
            secret = stored
        } else {
            secret = Found(value: Array(newPassword().utf8), record: nil)
        }
        if secret.record == nil {
            let text = String(decoding: secret.value, as: UTF8.self)
            secret.record = SecretRecord(organisation: item.organisation, time: now, by: nil, given: text).json
        }
        return [
            Step.Put(key: item.target.valueKey, value: secret.value),
            Step.Put(key: item.target.recordKey, value: secret.record ?? []),
        ]
    }
}

extension ClusterView {
    /// Returns the assembly that a copy is to be made of; nil if that has another launch, revision or owner by now.
    func original(of copy: Trial.Copy) -> AssemblyView? {
        guard let assembly = assemblies[copy.original], let stored = assembly.specification,
            stored.createRevision == copy.launch, stored.value?.revisionNumber == copy.revision,
            assembly.organisation == copy.organisation
        else { return nil }
        return assembly
    }
}
