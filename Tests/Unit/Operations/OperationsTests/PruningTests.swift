import LaunchModel
import Testing

@testable import Operations

/// Makes the revisions 1, 2, … by these causes. A failure restores the revision before the failed one.
private func history(
    _ causes: [RevisionNote.Cause], change: (Int, inout AssemblySpecification) -> Void = { _, _ in }
) throws -> History {
    var revisions: [Int: Stored<AssemblySpecification>] = [:]
    for (number, cause) in zip(1..., causes) {
        var specification = AssemblySpecification(name: "shop", components: [])
        let restores = cause == .failure ? number - 2 : nil
        specification.revision = RevisionNote(number: number, cause: cause, time: .now, restores: restores)
        change(number, &specification)
        revisions[number] = Stored(value: specification, createRevision: 1, modRevision: 1)
    }
    return History(current: try #require(revisions[causes.count]), earlier: revisions)
}

@Suite struct PruningTests {
    private let updates: [RevisionNote.Cause] = [.launch, .update, .update, .update, .update, .update]

    @Test func theNewestRevisionsStayAndThoseThatTheEngineNeeds() throws {
        #expect(try history(updates).pruning(to: 3, settled: 5, announced: 5, files: []).deleted == [1, 2, 3])
        #expect(try history(updates).pruning(to: 2, settled: 2, announced: 5, files: []).deleted == [1, 3, 4])
        #expect(try history(updates).pruning(to: 2, settled: 2, announced: 2, files: []).deleted == [1])
        #expect(try history(updates).pruning(to: 2, settled: nil, announced: 0, files: []).deleted == [])
        let scaled = try history([.launch, .update, .update, .scale, .scale, .scale])
        #expect(scaled.pruning(to: 2, settled: 1, announced: 5, files: []).deleted == [2, 4])
    }

    @Test func aFileIsCopiedOnceForTheRevisionsThatShareIt() throws {
        let shared = try history([.launch, .scale, .update, .failure, .scale, .update])
        let pruning = shared.pruning(to: 3, settled: 5, announced: 5, files: [1, 3, 6])
        #expect(pruning == Pruning(deleted: [1, 2, 3], copies: [.init(from: 1, to: 4)]))
    }

    @Test func theLastRevisionWithAnOldSecretStaysAndIsStillKnownToHaveFailed() throws {
        let rotated = try history([.launch, .update, .failure, .update, .update, .update]) { number, specification in
            specification.inputs["password"] = number == 2 ? "mistyped-password" : "usual-password"
        }
        #expect(rotated.pruning(to: 2, settled: 5, announced: 5, files: []).deleted == [1, 4])
    }
}
