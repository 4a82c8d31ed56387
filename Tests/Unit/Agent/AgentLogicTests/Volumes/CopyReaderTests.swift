import AgentClient
import BackupBucket
import LaunchModel
import LocalNode
import Testing

@testable import Agent

@Suite struct CopyReaderTests {
    private let saver = InstanceID(assembly: "shop", component: "db", index: 0)
    private let reader = InstanceID(assembly: "shop--trial-0123abcd", component: "db", index: 0)

    private func seed(to place: String) -> VolumeSeed {
        var source = VolumeSeed.Source(volume: "data")
        source.saver = saver
        source.backup = BackupSpecification(schedule: "", to: place, password: place == "offsite" ? "" : "word")
        return VolumeSeed([source])
    }

    private func call(_ action: VolumeCall.Action, _ name: String = "config", isOffsite: Bool = false) -> VolumeCall {
        var call = VolumeCall(action, saver, name: name)
        call.reader = reader
        call.isOffsite = isOffsite ? true : nil
        return call
    }

    @Test func aSeedPermitsOnlyTheReadsOfItsOwnPlace() {
        let offsite = seed(to: "offsite")
        let held = seed(to: "node:m1")
        #expect(offsite.permits(call(.readFile, isOffsite: true), on: "m1"))
        #expect(offsite.permits(call(.password, isOffsite: true), on: "m1"))
        #expect(!offsite.permits(call(.readFile), on: "m1"))
        #expect(held.permits(call(.listFiles), on: "m1"))
        #expect(!held.permits(call(.listFiles), on: "m2"))
        #expect(!held.permits(call(.password, isOffsite: true), on: "m1"))
        for action in [VolumeCall.Action.writeFile, .deleteFile, .export, .archive] {
            #expect(!offsite.permits(call(action, isOffsite: true), on: "m1"))
            #expect(!held.permits(call(action), on: "m1"))
        }
        var foreign = call(.readFile)
        foreign.instance = InstanceID(assembly: "blog", component: "db", index: 0)
        #expect(!held.permits(foreign, on: "m1"))
    }

    @Test func aSeedPermitsOnlyTheSecretsThatItsPlaceNames() {
        #expect(seed(to: "node:m1").permits(call(.secret, "word"), on: "m2"))
        #expect(!seed(to: "node:m1").permits(call(.secret, "other"), on: "m1"))
        #expect(!seed(to: "offsite").permits(call(.secret, ""), on: "m1"))
    }

    @Test func aReaderSendsNoChangeAndGivesUpAtAShortPack() async throws {
        let files = RemoteRepository(pattern: call(.listFiles)) { _, _ in [1, 2, 3] }
        await #expect(throws: OffsiteError.self) { try await files.write([1], as: "locks/a") }
        await #expect(throws: OffsiteError.self) { try await files.delete("data/a") }
        await #expect(throws: OffsiteError.self) { _ = try await files.read("data/a", offset: 0, length: 4) }
        let whole = try await files.read("data/a", offset: 0, length: 3)
        #expect(whole?.count == 3)
    }

    @Test func threeFailuresInARowAreAFaultUntilOneSuccess() async throws {
        let restores = CopyRestores()
        for _ in 0..<3 {
            #expect(restores.faults.isEmpty)
            try? await restores.attempt(reader) { throw AgentError("no answer") }
        }
        #expect(restores.faults[reader] == TrialObservation.RestoreFault.unreadable)
        try await restores.attempt(reader) {}
        #expect(restores.faults.isEmpty)
    }

    @Test func aTruncatedDumpIsAFaultAtOnceAndIsNotFetchedAgain() async {
        let restores = CopyRestores()
        var attempts = 0
        for _ in 0..<2 {
            try? await restores.attempt(reader) {
                attempts += 1
                throw CopyRestoreFailure(fault: .truncated, description: "cut short")
            }
            #expect(restores.faults[reader] == TrialObservation.RestoreFault.truncated)
        }
        #expect(attempts == 1)
    }
}
