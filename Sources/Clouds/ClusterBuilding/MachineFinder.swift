import CloudModel
import ClusterPlanning

/// Finds the SSH target for a machine of a cluster whose machines and addresses may have changed since its creation.
package struct MachineFinder {
    private let shell: SecureShell
    private let listMachines: () async throws -> [CloudMachine]
    /// If the recorded `host` does not answer SSH, it is replaced here by the address of a voter that does.
    package private(set) var entry: ClusterEntry
    package private(set) var hasWayIn = true

    /// - Parameter listMachines: asks the cloud. That needs credentials, so it is the last resort.
    package init(_ entry: ClusterEntry, shell: SecureShell, listMachines: @escaping () async throws -> [CloudMachine])
        async throws
    {
        self.entry = entry
        self.shell = shell
        self.listMachines = listMachines
        guard entry.servers == nil else { return }
        if try await shell.reaches(entry.host, for: ShellTarget(entry)) { return }
        // Without a quorum no engine moves the cluster's address away from a dead machine, and that is when a person needs
        // SSH. So try each running voter at its own address.
        let voters = ((try? await listMachines()) ?? []).filter { $0.pool == Handover.voters }
        for voter in voters where voter.state == .running {
            guard let host = voter.publicAddress ?? voter.address, host != entry.host,
                try await shell.reaches(host, for: ShellTarget(entry))
            else { continue }
            self.entry.host = host
            self.entry.innerAddress =
                voters.first { $0.name == entry.machine }?.address ?? entry.innerAddress ?? entry.host
            return
        }
        hasWayIn = false
    }

    /// Returns the SSH target of a machine; for nil, that of the first machine, or else of another voter that answers.
    package func target(_ name: String?) async throws -> ShellTarget {
        if let servers = entry.servers { return try await target(name, among: servers) }
        guard let name else { return await answeringVoter() ?? ShellTarget(entry) }
        if let voter = knownVoters.first(where: { $0.machine == name }) { return voter }
        let machines = try await presentMachines()
        guard let machine = machines.first(where: { $0.name == name }) else {
            let names = machines.map(\.name).sorted().joined(separator: ", ")
            throw BuildProblem(.creator, detail: "--machine: \(entry.name) has no machine \(name); it has \(names)")
        }
        return ShellTarget(machine, in: entry)
    }

    private func target(_ name: String?, among servers: [Server]) async throws -> ShellTarget {
        func target(_ server: Server) -> ShellTarget {
            var target = ShellTarget(entry)
            (target.machine, target.address) = (server.name, server.destination)
            return target
        }
        if let name {
            if let server = servers.last(where: { $0.name == name || $0.destination == name }) {
                return target(server)
            }
            throw BuildProblem(
                .creator,
                detail:
                    "--machine: \(entry.name) has no server \(name); it has \(servers.map(\.name).joined(separator: ", "))"
            )
        }
        let present = servers.filter { $0.isVoter && $0.hasLeft != true }
        let voters = present.isEmpty ? servers.filter(\.isVoter) : present
        let ordered = (voters.filter { $0.publicAddress != nil } + voters.filter { $0.publicAddress == nil }).map(
            target)
        // A retired server still answers SSH, but cannot ask the store. Without a quorum none can.
        var answering: ShellTarget?
        for voter in ordered {
            do throws(BuildProblem) {
                _ = try await RemoteShell(voter, shell).report()
                return voter
            } catch {
                if error.shellFailure == nil { answering = answering ?? voter }
            }
        }
        return answering ?? ordered.first ?? ShellTarget(entry)
    }

    /// The voters of the creation, the first machine first.
    private var knownVoters: [ShellTarget] {
        [ShellTarget(entry)]
            + (entry.voters ?? []).filter { $0.name != entry.machine }.map { ShellTarget($0, in: entry) }
    }

    /// Prefers those whose host keys are known.
    private func answeringVoter() async -> ShellTarget? {
        if await shell.reaches(ShellTarget(entry)) { return ShellTarget(entry) }
        // The cloud's list spares the waits for machines that are gone.
        let listed = try? await listedMachines().filter(\.isVoter)
        let known = knownVoters.dropFirst().filter { voter in listed?.contains { $0.name == voter.machine } != false }
        let later = (listed ?? []).filter { machine in !knownVoters.contains { $0.machine == machine.name } }
        for voter in known + later.map({ ShellTarget($0, in: entry) }) where await shell.reaches(voter) { return voter }
        return nil
    }

    /// Asks a voter whose host key is known, since only the cluster knows the keys of later machines.
    private func presentMachines() async throws -> [KnownMachine] {
        for voter in knownVoters where !voter.hostKeys.isEmpty {
            if let machines = try? await RemoteShell(voter, shell).report().machines { return machines }
        }
        return try await listedMachines()
    }

    private func listedMachines() async throws -> [KnownMachine] {
        try await listMachines().compactMap { machine in
            machine.address.map {
                KnownMachine(name: machine.name, address: $0, isVoter: machine.pool == Handover.voters)
            }
        }
    }
}
