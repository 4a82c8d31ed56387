import AgentClient
import BackupBucket
import LaunchModel
import Testing

@testable import Agent

@Suite struct RepositoryTests {
    private let pattern = VolumeCall(.listFiles, InstanceID(assembly: "a", component: "db", index: 0))

    @Test(arguments: [VolumeCall.pieceBytes, VolumeCall.longReadBytes], [0, 1_048_576, 2_500_000])
    func aFileArrivesWholeWhetherOrNotItsHolderCutsTheAnswers(mostBytes: Int, size: Int) async throws {
        let files = RemoteRepository(pattern: pattern) { call, _ in
            [UInt8](repeating: 0, count: min(size - call.offset, call.length, mostBytes))
        }
        let whole = try await files.read("config", offset: 0, length: nil)?.count
        let part = try await files.read("config", offset: size / 4, length: size / 2)?.count
        #expect(whole == size)
        #expect(part == size / 2)
    }

    @Test func aHoldersRefusalIsLastingAndItsLoadIsNot() async {
        let files = RemoteRepository(pattern: pattern) { call, _ in
            throw VolumeLink.Failure(
                code: call.name == "denied" ? .permissionDenied : .resourceExhausted, description: "")
        }
        await #expect(throws: OffsiteError.self) { try await files.delete("denied") }
        await #expect(throws: VolumeLink.Failure.self) { try await files.delete("busy") }
    }

    @Test(arguments: [
        (0, 600, true), (0, 500, false), (1_000, 1_600, true), (1_000, 1_400, false), (4_096, 90_000, false),
    ])
    func anOrganisationsCachesLeaveRoomForOthers(usedMiB: Int, freeMiB: Int, isAllowed: Bool) {
        let answer = RepositoryCache.allows(usedBytes: usedMiB << 20, freeBytes: freeMiB << 20)
        #expect(answer == isAllowed)
    }
}
