import AssemblySources
import LaunchModel
import Operations
import SecretRedaction

/// Says whose records are whose, and what must be hidden in them.
extension ClusterSnapshot {
    /// Returns the organisation of an assembly; nil if there is no such assembly.
    public func organisation(of name: String) -> String? {
        entries[name] == nil ? nil : inventory.organisations[name] ?? Ownership.standard
    }

    /// Returns the assembly of which this is a trial copy, or else the name itself. A limited key is judged by it.
    func original(of name: String) -> String { records.marks[name]?.original ?? name }

    /// Returns the organisation that had a name at a revision of the store, or had it last.
    ///
    /// Only requests tell of a destroyed launch. The result is nil once the engine has dropped them.
    public func owner(of name: String, at revision: Int64 = .max) -> String? {
        if let entry = entries[name], entry.launch <= revision { return organisation(of: name) }
        let bySubject = memo.value {
            Dictionary(grouping: requests.filter { $0.value.action != .drain }, by: \.value.subject)
        }
        guard let earlier = bySubject[name]?.prefix(while: { $0.position <= revision }), !earlier.isEmpty else {
            return nil
        }
        // An older megam leaves the organisation out, so any request since the launch counts.
        return earlier.last { $0.value.organisation != nil || $0.value.action == .launch }?.value.organisation
            ?? Ownership.standard
    }

    /// Returns the organisation of a volume or a directory. A new launch of the name takes over only the volumes.
    public func owner(of data: NodeData) -> String? {
        guard data.state != .foreign else { return nil }
        return owner(of: data.instance.assembly, at: KeptDirectory.ID(data.directory)?.token ?? .max)
    }

    /// The volumes and kept directories of all organisations.
    public var data: [NodeData] { memo.value { inventory.data } }

    /// Returns the volumes that a launch of this name would take over.
    func volumes(leftBy name: String) -> [NodeData] {
        data.filter {
            $0.kind == .volume && $0.instance.assembly == name && $0.state != .deleting && $0.state != .foreign
        }
    }

    private var requests: [TrackedRequest] { memo.value { inventory.queue } }

    /// Returns the names of the assemblies in a scope, in order.
    public func names(in scope: Scope) -> [String] {
        memo.value("names \(scope)") { entries.keys.filter { scope.includes(organisation(of: $0)) }.sorted() }
    }

    /// Returns the requests in a scope, the oldest first. A drain names everybody's instances, so only admins see it.
    public func requests(in scope: Scope) -> [TrackedRequest] {
        memo.value("\(scope)") {
            requests.compactMap { request -> TrackedRequest? in
                let name = request.value.subject
                guard request.value.action != .drain else { return scope == .everything ? request : nil }
                guard scope.includes(owner(of: name, at: request.position)) else { return nil }
                var shown = request
                if request.value.state != .done, let reason = request.value.reason {
                    (shown.value.reason, shown.value.cause) = hide(
                        reason, because: request.value.cause, of: name, at: request.position)
                }
                return shown
            }
        }
    }

    /// Returns the redaction for answers about an assembly.
    ///
    /// - Parameter further: secrets that are not stored yet.
    public func redaction(of name: String, and further: Set<String> = []) -> Redaction {
        var secrets: Set<String> =
            entries[name]?.revisionsMemo.value {
                let all =
                    [inventory.specifications[name]].compactMap(\.self) + (inventory.revisions[name] ?? [:]).values
                return SecretInputs.values(of: all.map(\.value)).union(storedSecrets.values(of: name))
                    .union(Redaction.revealingDigests(of: all.map(\.value)))
            } ?? storedSecrets.values(of: name)
        secrets.formUnion(further)
        if entries[name] == nil { secrets.formUnion(departed[name]?.secrets ?? []) }
        let own = organisation(of: name)
        var redaction = Redaction(secrets: secrets) { [organisations = inventory.organisations] in
            $0 == name || organisations[$0] ?? Ownership.standard == own
        }
        if let specification = records.specifications[name]?.value {
            redaction.isPublicAddress = { specification.hasAutomaticAddress($0) }
        }
        return redaction
    }

    /// Returns the redaction for a file whose name is not launched. It leaves out the secrets that are stored under the
    /// name, because they may be another organisation's, and their mark in an answer would confirm a guess.
    public func redaction(ofFile secrets: Set<String>, named name: String) -> Redaction {
        Redaction(secrets: secrets) { $0 == name }
    }

    /// Returns an organisation's permissions, quota and usage.
    public func status(ofOrganisation name: String) -> OrganisationStatus {
        memo.value(name) { memo.value { Survey(inventory) }.status(ofOrganisation: name) }
    }

    /// Redacts an event that was written at a revision.
    public func hide(_ event: AssemblyEvent, of name: String, at revision: Int64) -> AssemblyEvent {
        var event = event
        (event.text, event.cause) = hide(event.text, because: event.cause, of: name, at: revision)
        return event
    }

    /// Redacts the record of the launch at a revision.
    public func hide(_ record: AssemblyRecord, of name: String, at revision: Int64) -> AssemblyRecord {
        var shown = record
        shown.notes = nil
        (shown.cause, shown.rolloutCause, shown.blockers) = (nil, nil, record.hindrances.map { _ in [:] })
        if let reason = record.reason {
            (shown.reason, shown.cause) = hide(reason, because: record.cause, of: name, at: revision)
        }
        if let rollout = record.rollout {
            (shown.rollout, shown.rolloutCause) = hide(rollout, because: record.rolloutCause, of: name, at: revision)
        }
        for (instance, text) in record.hindrances ?? [:] {
            let hidden = hide(text, because: record.blockers?[instance], of: name, at: revision)
            shown.hindrances?[instance] = hidden.sentence
            shown.blockers?[instance] = hidden.cause
        }
        return shown
    }

    /// Redacts a sentence that was written at a revision, or withholds it if that launch's secrets are not known.
    private func hide(_ sentence: String, because cause: Cause?, of name: String, at revision: Int64)
        -> (sentence: String, cause: Cause?)
    {
        if let entry = entries[name], entry.launch <= revision {
            return redaction(of: name).hide(sentence, because: cause)
        }
        guard let (launch, secrets) = departed[name], launch <= revision else {
            let bare = cause?.map { ($0.detail, $0.lastLines, $0.text, $0.holder) = (nil, nil, nil, nil) }
            return ("(not shown, because it may quote a secret of the destroyed assembly)", bare)
        }
        return Redaction(secrets: secrets) { $0 == name }.hide(sentence, because: cause)
    }
}
