import AgentClient
import AgentCore
import Certificates
import EtcdClient
import GRPC
import LaunchModel
import LocalNode
import Trust

/// Lets the node of a trial copy read the original's backups. The seed in the copy's assignment is the only permit.
extension NodeVolumes {
    /// Returns the owner of a repository that a copy restores from. The copy has none of its secrets, so a voter gives them.
    func owner(_ saver: InstanceID, readBy reader: InstanceID, of organisation: String?) -> Repository.Owner {
        var borrowed = Repository.Owner(
            instance: saver, organisation: organisation, name: "\(saver)", secretInputs: owner(reader).secretInputs,
            secret: { [self] name in
                var call = VolumeCall(.secret, saver, name: name)
                call.reader = reader
                return try await askVoters(call).answer
            })
        borrowed.reader = reader
        return borrowed
    }

    /// Answers a call that names a reader, or throws if it is not permitted.
    func answerReader(_ named: VolumeCall, from machine: Machine) async throws -> [UInt8] {
        let call = try await admitReader(named, from: machine)
        if call.action == .secret { return try await readSecret(call) }
        if call.isOffsite == true { return try await answerOffsite(call, []) }
        let storage = RepositoryStore(root: "\(context.data.path)/backups")
        return try await blocking { try storage.answer(call, []) }
    }

    private func admitReader(_ named: VolumeCall, from machine: Machine) async throws -> VolumeCall {
        let denial = RPCError(
            .permissionDenied, "permission denied: no copy on \(machine.name) restores \(named.instance) from here")
        guard let reader = named.reader, reader.trial != nil, let own = context.configuration.trust?.machine else {
            throw denial
        }
        if own.role == .worker {
            let readsBundleStore = named.isOffsite != true && (named.action == .listFiles || named.action == .readFile)
            guard readsBundleStore else { throw denial }
            // A worker cannot read another node's assignments. It believes a voter, as it does for a backup.
            if machine.role == .voter { return named }
            guard machine == own else {
                throw RPCError(
                    .permissionDenied, "a worker gives no backups to other workers; name a voter in backup.to")
            }
        }
        guard let assignment = try await storedAssignment(of: reader, on: machine.name),
            assignment.seed?.permits(named, on: context.configuration.nodeName) == true
        else { throw denial }
        var call = named
        call.organisation = assignment.organisation ?? Ownership.standard
        return call
    }

    /// The original may have been destroyed since, and its name launched by another organisation.
    private func readSecret(_ call: VolumeCall) async throws -> [UInt8] {
        let assembly = call.instance.assembly
        let stored = try await context.client.get(.key(Keys.organisation(assembly))).first
        var organisation: String = Ownership.standard
        if let stored { organisation = try Ownership(json: stored.value).organisation }
        guard organisation == call.organisation else {
            throw RPCError(.permissionDenied, "permission denied: \(assembly) is another organisation's")
        }
        return Array(try await services.secret(call.name, assembly).utf8)
    }
}

extension VolumeSeed {
    /// Whether the restore of this seed needs a call that `node` has got. No call that writes is among those.
    func permits(_ call: VolumeCall, on node: String) -> Bool {
        let own: [Source] = sources.filter { $0.keeper == call.instance }
        let places: [BackupSpecification] = own.compactMap { $0.backup ?? backup }
        let isOffsite = call.isOffsite == true
        switch call.action {
        case .listFiles, .readFile: return places.contains { isOffsite ? $0.isOffsite : $0.holder == node }
        case .password: return isOffsite && places.contains { $0.isOffsite }
        case .secret:
            return places.contains { place in
                let names: [String?] = [place.password, place.accessKey, place.secretKey]
                return !place.isOffsite && names.contains(call.name)
            }
        case .export, .read, .write, .finish, .lend, .backUp, .repair, .listBackups, .writeFile, .deleteFile, .archive:
            return false
        }
    }
}

extension VolumeSeed.Source {
    /// The instance whose repository has the snapshot; nil without a ``saver``.
    var keeper: InstanceID? { saver?.formerly(snapshot?.formerComponent) }
}

extension InstanceID {
    /// Returns the instance as it was called before its component was renamed.
    func formerly(_ component: String?) -> InstanceID {
        InstanceID(assembly: assembly, component: component ?? self.component, index: index)
    }
}
