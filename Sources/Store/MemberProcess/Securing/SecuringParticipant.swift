import AtomicFiles
import Certificates
import EtcdClient
import Foundation
import Logging
import Storage
import Trust
import Waiting

import struct EtcdClient.KeyValue

/// Does one gulpd's part of `gulpctl secure`: it reports its progress, and does its duty when it has the turn.
struct SecuringParticipant: Sendable {
    let configuration: MemberConfiguration
    /// The stage by which this process has made its listeners and clients.
    let startStage: Stage?
    let isMember: Bool
    let logger: Logger
    /// Stops this gulpd in order, and starts it again.
    let restart: @Sendable () -> Void

    private static let pollInterval = Duration.milliseconds(500)
    /// The agent renews its lease in this time, before the next turn may restart it again.
    private static let pauseBeforeReport = Duration.seconds(1)
    /// Rewriting a large state takes long.
    private static let erasingTimeout = Duration.seconds(3_600)

    private var name: String { configuration.name }
    private var files: TrustDirectory { TrustDirectory(dataDirectory: configuration.dataDirectory) }
    private var data: DataDirectory {
        DataDirectory(configuration.dataDirectory, walDirectory: configuration.logDirectory)
    }
    private var erasedFile: String { files.path + "/erased" }

    /// Returns when the store has no order.
    func follow(at store: EtcdClient) async throws {
        var reported: (progress: MachineProgress, order: Int64, lease: LeaseID?)?
        while let stored = try await store.get(.key(SecuringKeys.order)).first {
            if reported == nil { try await Task.sleep(for: Self.pauseBeforeReport) }
            let progress = try progress()
            if reported?.progress != progress || reported?.order != stored.createRevision
                || reported?.lease != stored.lease
            {
                try await report(progress, under: stored, at: store)
                reported = (progress, stored.createRevision, stored.lease)
            } else if let turn = try stored.trustRecord(SecuringOrder.self).turn {
                try await perform(turn, progress, under: stored, at: store)
            }
            try await Task.sleep(for: Self.pollInterval)
        }
    }

    private func progress() throws -> MachineProgress {
        var progress = MachineProgress(key: try files.key().publicKey, stage: startStage)
        if !data.isLogToBeErased, let text = try? String(contentsOfFile: erasedFile, encoding: .utf8) {
            progress.erasedRevision = Int64(text) ?? 0
        }
        progress.readableFolders = ([configuration.backups?.directory].compactMap { $0 } + data.setAsidePaths)
            .map { URL(fileURLWithPath: $0).path }
        guard startStage == nil else { return progress }
        // Without a name, the node is called after the host and the member is not.
        let lacksName = !configuration.isNamed && configuration.agent != nil
        if lacksName || !Machine.isValid(name: name) { progress.objection = .unusableName }
        if (try? configuration.refuseOwnCredentials()) == nil { progress.objection = .ownCredentials }
        return progress
    }

    @discardableResult
    private func report(_ progress: MachineProgress, under order: KeyValue, at store: EtcdClient) async throws -> Int64
    {
        try await store.putWhileSecuring(
            SecuringKeys.machines + name, TrustJSON.bytes(of: progress), lease: order.lease)
    }

    private func perform(_ turn: Turn, _ progress: MachineProgress, under order: KeyValue, at store: EtcdClient)
        async throws
    {
        guard turn.machine == name else {
            guard case .join(name, let terms) = turn.duty, isMember, startStage != nil else { return }
            return try await invite(turn.machine, on: terms, at: store)
        }
        guard !progress.hasDone(turn.duty), progress.objection == nil else { return }
        switch turn.duty {
        case .found:
            try found()
        case .join(let sponsor, let terms):
            guard try await join(through: sponsor, as: terms.role, progress.key, at: store) else { return }
        case .restart:
            guard let trust = configuration.trust, let state = try await store.trustState() else { return }
            try trust.advance(to: state.stage)
        case .erase(let revision):
            // A physical compaction waits for the removal of records only on the member that is asked, so each member makes
            // its own. Each needs a revision that is not compacted yet, which writing the report provides.
            if isMember { try await erase(upTo: report(progress, under: order, at: store), at: store) }
            try AtomicFile.replace(erasedFile, with: Array("\(revision)".utf8), isDurable: true)
        }
        logger.info("starting again for gulpctl secure", metadata: ["key": "\(progress.key.id)"])
        restart()
        await waitForCancellation()
        throw CancellationError()
    }

    private func found() throws {
        guard !files.isAdmitted else { return }
        // No URL carries this secret. The command replaces it when the ports are closed.
        let founding = MachineTrust.Founding(secret: .random(), discoveryURL: nil, founders: [:])
        _ = try MachineTrust.found(
            in: files, name: name, hosts: configuration.certifiedHosts,
            keyring: Keyring(authority: Authority(at: Date())),
            founding: founding, stage: .admitted)
    }

    /// Seals a join URL for the key that the machine has reported. The store and the network show it to nobody else.
    private func invite(_ machine: String, on terms: TicketTerms, at store: EtcdClient) async throws {
        let reports = try await store.trustRecords(MachineProgress.self, in: .key(SecuringKeys.machines + machine))
        guard let guest = reports.first, guest.stage == nil else { return }
        let key = SecuringKeys.invitation(of: guest.key, as: terms.role)
        guard try await store.get(.key(key)).first == nil,
            let ticket = try await store.ask(TicketCall.create(terms)).first
        else { return }
        try await store.putWhileSecuring(key, TrustJSON.bytes(of: guest.key.seal(Array(ticket.url.utf8))))
    }

    /// Returns false while the invitation is missing.
    private func join(through sponsor: String, as role: Machine.Role, _ key: PublicKey, at store: EtcdClient)
        async throws -> Bool
    {
        guard !files.isAdmitted else { return true }
        let invitation = SecuringKeys.invitation(of: key, as: role)
        guard let envelope = try await store.trustRecords(Envelope.self, in: .key(invitation)).first else {
            return false
        }
        guard let text = try files.key().open(envelope) else { throw TrustRefusal.unreadableRecord(key: invitation) }
        // The other members may have no authority yet. Both request and answer are signed, so they need no TLS.
        let endpoints = try await store.members().filter { $0.name == sponsor }.flatMap(\.clientURLs)
            .map { try EtcdEndpoint($0).withTLS(false) }
        let client = try EtcdClient(endpoints: endpoints)
        defer { Task { await client.close() } }
        _ = try await MachineTrust.join(
            in: files, name: name, hosts: configuration.certifiedHosts,
            by: JoinURL(String(decoding: text, as: UTF8.self)), at: client)
        return true
    }

    private func erase(upTo revision: Int64, at store: EtcdClient) async throws {
        _ = try await store.compact(to: revision, physically: true, timeout: Self.erasingTimeout)
        try await store.defragment(EtcdEndpoint(configuration.ownEndpoint), timeout: Self.erasingTimeout)
        try data.orderErasingOfLog()
    }
}
