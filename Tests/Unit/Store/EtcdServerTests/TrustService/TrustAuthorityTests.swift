import Certificates
import EtcdClient
import Foundation
import LaunchModel
import TestSupport
import Testing
import TrustService

@testable import Trust

/// An authority over a real store. The test plays the machines and says who calls.
private struct Site {
    let store: EtcdClient
    let trust: MachineTrust
    let authority: TrustAuthority
    let time: Shared<Date>

    static let root = TrustCaller(identity: nil, isRoot: true)
    static let stranger = TrustCaller(identity: nil, isRoot: false)

    func ask<Call: TrustCall>(_ call: Call, as caller: TrustCaller = root) async throws -> Call.Answer {
        let bytes = try await authority.answer(Call.method, request: TrustJSON.bytes(of: call), from: caller)
        switch try TrustJSON.value(TrustOutcome<Call.Answer>.self, from: bytes) {
        case .answer(let answer): return answer
        case .refusal(let refusal): throw refusal
        }
    }

    func ticket(_ terms: TicketTerms) async throws -> JoinURL {
        try JoinURL(#require(await ask(TicketCall.create(terms)).first).url)
    }

    @discardableResult
    func join(_ name: String, _ key: PrivateKey, by secret: SecretKey, hosts: [String] = []) async throws -> Admission {
        let application = Application(
            name: name, key: key.publicKey, hosts: hosts, ticket: secret.id, certificate: nil, version: nil, nonce: "")
        return try #require(
            await ask(JoinCall(application: Signed(application, by: key, secret: secret)), as: Self.stranger).claim)
    }

    @discardableResult
    func renew(_ name: String, _ key: PrivateKey, _ last: Admission) async throws -> Admission {
        try await renew(name, key, last, labels: last.labelsProof)
    }

    func renew(_ name: String, _ key: PrivateKey, _ last: Admission, labels: Signed<RecordedLabels>?) async throws
        -> Admission
    {
        let application = Application(
            name: name, key: key.publicKey, hosts: last.certificate.hosts, ticket: nil, certificate: last.certificate,
            version: last.version, nonce: "", labelsProof: labels)
        return try #require(
            await ask(RenewCall(application: Signed(application, by: key, secret: nil)), as: Self.stranger).claim)
    }
}

private func withSite(_ body: (Site) async throws -> Void) async throws {
    let directory = NSTemporaryDirectory() + "trust-\(UUID().uuidString)"
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let server = try StoreProcess(in: directory)
    try await server.start()
    var options = EtcdClientOptions()
    options.requestTimeout = .seconds(60)
    let store = try EtcdClient(endpoints: [server.endpoint], options: options)
    await #expect(throws: Never.self) {
        let trust = try MachineTrust.found(
            in: TrustDirectory(dataDirectory: directory), name: "m1", hosts: ["10.0.0.1"],
            keyring: Keyring(authority: Authority(at: Date())),
            founding: MachineTrust.Founding(secret: .random(), discoveryURL: nil, founders: [:]))
        let time = Shared(Date(timeIntervalSince1970: 1_900_000_000))
        let authority = TrustAuthority(trust, store: store) { time.value }
        _ = try await store.get("ready")
        try await authority.publish()
        try await body(Site(store: store, trust: trust, authority: authority, time: time))
    }
    await store.close()
    try await server.kill()
}

@Suite(.serialized) struct TrustAuthorityTests {
    @Test func theEngineGetsOneURLForEachMachineAndNoOther() async throws {
        try await withSite { site in
            let engine = TrustCaller(identity: .program(.engine, on: site.trust.machine), isRoot: false)
            func issue(_ name: String, lifetime: TimeInterval = 60) async throws -> SecretKey {
                let call = MachineTicketCall.issue(
                    name: name, role: .voter, labels: ["a": "b"], lifetimeSeconds: lifetime)
                return try JoinURL(#require(await site.ask(call, as: engine).first).url).secret
            }
            await #expect(throws: TrustRefusal.notPermitted) { try await site.ask(TicketCall.list, as: engine) }
            await #expect(throws: TrustRefusal.self) { try await issue("p1", lifetime: 1e9) }
            let (secret, key, end) = (try await issue("p1"), try PrivateKey(), site.time.value + 60)
            #expect(try await issue("p2") != secret)
            await #expect(throws: TrustRefusal.otherMachinesURL(name: "p1")) {
                try await site.join("p2", key, by: secret)
            }
            site.time.change { $0 = end }
            await #expect(throws: TrustRefusal.expiredURL(at: end)) { try await site.join("p1", key, by: secret) }

            _ = try await site.ask(ChangeKeysCall.rotateSealingKey)
            #expect(try await issue("p1") == secret)
            #expect(try await site.join("p1", key, by: secret).labels == ["a": "b"])
            #expect(try await issue("p1") == secret)
            await #expect(throws: TrustRefusal.usedURL) { try await site.join("p1", PrivateKey(), by: secret) }
            for name in ["p1", "p1", "p2"] { _ = try await site.ask(MachineTicketCall.delete(name: name), as: engine) }
            #expect(try await site.ask(TicketCall.list).map(\.terms.machine) == [nil, nil])
        }
    }

    @Test func aURLAdmitsOnlyOnItsTerms() async throws {
        try await withSite { site in
            let end = site.time.value + 60
            let url = try await site.ticket(
                TicketTerms(role: .worker, labels: ["gpu": "yes"], expires: end, isForOneUse: true))
            let (key, other) = (try PrivateKey(), try PrivateKey())
            await #expect(throws: TrustRefusal.unknownURL) { try await site.join("w1", key, by: .random()) }
            await #expect(throws: TrustRefusal.self) { try await site.join("w1/assignments", key, by: url.secret) }

            let admission = try await site.join(
                "w1", key, by: url.secret, hosts: ["10.0.0.1", "10.0.0.4", "bank.example", "::1"])
            #expect(
                admission.certificate.identity == .machine(Machine(role: .worker, name: "w1", id: key.publicKey.id)))
            #expect(admission.certificate.hosts == ["10.0.0.4", "::1"])
            #expect(admission.labels == ["gpu": "yes"] && admission.keyring == nil)
            // A machine that has lost the answer asks again.
            try await site.join("w1", key, by: url.secret)
            await #expect(throws: TrustRefusal.usedURL) { try await site.join("w2", other, by: url.secret) }
            site.time.change { $0 = end }
            await #expect(throws: TrustRefusal.expiredURL(at: end)) { try await site.join("w1", key, by: url.secret) }

            let standing = try await site.ticket(TicketTerms(role: .worker))
            await #expect(throws: TrustRefusal.nameTaken(name: "w1")) {
                try await site.join("w1", other, by: standing.secret)
            }
            _ = try await site.ask(TicketCall.rotate(id: standing.secret.id, expires: nil))
            await #expect(throws: TrustRefusal.unknownURL) { try await site.join("w2", other, by: standing.secret) }
        }
    }

    @Test func aMachineRenewsByItsKeyUntilItIsRevoked() async throws {
        try await withSite { site in
            let (key, url) = (try PrivateKey(), try await site.ticket(TicketTerms(role: .worker)))
            let first = try await site.join("w1", key, by: url.secret)
            site.time.change { $0 += 2 * 365 * 86_400 }
            let revision = try await site.store.get("any").header.revision
            #expect(try await site.renew("w1", key, first).certificate.validity.contains(site.time.value))
            #expect(try await site.store.get("any").header.revision == revision)
            await #expect(throws: TrustRefusal.self) { try await site.renew("w1", PrivateKey(), first) }

            // A restore can lose the record. The certificate then stands in for it, but only under its own name.
            try await site.store.delete(.key(TrustKeys.machines + "w1"))
            await #expect(throws: TrustRefusal.unknownMachine) { try await site.renew("w2", key, first) }
            try await site.renew("w1", key, first)

            #expect(try await site.ask(RevokeCall.machine(name: "w1")).map(\.id) == [key.publicKey.id])
            let refusal = await #expect(throws: TrustRefusal.self) { try await site.renew("w1", key, first) }
            let proof: RevocationProof? = if case .revokedWithProof(let proof) = refusal { proof } else { nil }
            #expect(proof?.revokes(key.publicKey, for: first.trusted) == true)
            await #expect(throws: TrustRefusal.revoked) { try await site.join("w1", key, by: url.secret) }
            try await site.join("w1", PrivateKey(), by: url.secret)
        }
    }

    @Test func aWorkerWhoseRecordIsLostGetsItsLabelsBackAndNoOthers() async throws {
        try await withSite { site in
            let (key, labels) = (try PrivateKey(), ["zone": "a"])
            let url = try await site.ticket(TicketTerms(role: .worker, labels: labels))
            let own = try await site.join("w1", key, by: url.secret)
            let other = try await site.join("w2", PrivateKey(), by: url.secret)
            try await site.store.delete(.key(TrustKeys.machines + "w1"))
            let forged = try Signed(RecordedLabels(key: key.publicKey, labels: ["zone": "b"]), by: key, secret: nil)
            for proof in [nil, forged, other.labelsProof] {
                await #expect(throws: TrustRefusal.unknownMachine) {
                    try await site.renew("w1", key, own, labels: proof)
                }
            }
            #expect(try await site.renew("w1", key, own).labels == labels)
        }
    }

    @Test func aRevokedVoterDoesNotGetTheNextKeysAndTheLastCannotBeRevoked() async throws {
        try await withSite { site in
            let url = try await site.ticket(TicketTerms(role: .voter))
            let (kept, stolen) = (try PrivateKey(), try PrivateKey())
            try await site.join("m1", kept, by: url.secret)
            try await site.join("v2", stolen, by: url.secret)
            await #expect(throws: TrustRefusal.lastVoter(name: "m1")) {
                try await site.ask(RevokeCall.machine(name: "m1"))
            }
            _ = try await site.ask(RevokeCall.machine(name: "v2"))
            let state = try await site.ask(ChangeKeysCall.rotateSealingKey)
            let sealed = try #require(
                await site.store.trustRecords(SealedKeyring.self, in: .key(TrustKeys.keyring)).first)
            #expect(sealed.open(asVoter: kept)?.sealingKey.id == state.sealingKeyID)
            #expect(sealed.open(asVoter: stolen) == nil)
            #expect(site.trust.keyring?.sealingKey.id == state.sealingKeyID)
        }
    }

    @Test func aMachineGetsCertificatesOnlyForItsOwnAssignments() async throws {
        try await withSite { site in
            let key = try PrivateKey().publicKey
            let machines = ["w1", "w2"].map { Machine(role: .worker, name: $0, id: $0) }
            let callers = machines.map { TrustCaller(identity: .machine($0), isRoot: false) }
            let revision = try await site.store.put(Keys.assignments("w1") + "shop.web.0", "{}").header.revision
            let call = ComponentCertificateCall(instance: "shop.web.0", assignment: revision, key: key)
            let identity = try await site.ask(call, as: callers[0]).certificate.identity
            #expect(identity == .component(instance: "shop.web.0", assignment: revision, on: machines[0]))
            await #expect(throws: TrustRefusal.notAssigned(instance: "shop.web.0")) {
                try await site.ask(call, as: callers[1])
            }
            let component = TrustCaller(identity: identity, isRoot: false)
            await #expect(throws: TrustRefusal.notPermitted) { try await site.ask(call, as: component) }
            await #expect(throws: TrustRefusal.notPermitted) { try await site.ask(ExportKeysCall(), as: callers[0]) }
        }
    }
}
