import Digests
import Foundation
import LaunchModel
import Testing

@testable import Agent

@Suite final class RestoreChecksTests {
    private let stage = NSTemporaryDirectory() + "restore-\(UUID().uuidString)"
    private let cutDump = Array("-- MySQL dump 10.13\nINSERT INTO orders VALUES (1".utf8)

    deinit { try? FileManager.default.removeItem(atPath: stage) }

    private func write(_ path: String, _ bytes: [UInt8]) throws {
        let file = URL(fileURLWithPath: "\(stage)/data/\(path)")
        try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(bytes).write(to: file)
    }

    private func inspect(savedAt time: Timestamp = .now) throws -> FolderSize {
        try RestoreChecks.inspect(stage, of: "data", savedAt: time)
    }

    @Test func theCountLeavesOutLinksAndTheLogsOfDatabases() throws {
        try write("rows", [1, 2, 3])
        try write("a/b/c/tool-bin.txt", [1, 2])
        for log in ["pg_wal/0001", "ib_logfile0", "binlog.000001", "db-bin.000002", "app.db-wal", "a/1.incr.aof"] {
            try write(log, [1])
        }
        try FileManager.default.createSymbolicLink(atPath: "\(stage)/data/link", withDestinationPath: "a")
        let size = try inspect()
        #expect(size == FolderSize(files: 2, bytes: 5))
    }

    @Test func onlyAFreshDumpNearTheTopIsJudged() throws {
        try write("a/b/c/deep.sql", cutDump)
        _ = try inspect()
        try write("a/b/dump.sql", cutDump)
        #expect(throws: CopyRestoreFailure.self) { _ = try self.inspect() }
        let later = Timestamp(milliseconds: Timestamp.now.milliseconds + 3_600_000)
        let size = try inspect(savedAt: later)
        #expect(size.files == 2)
    }

    @Test func dataThatWouldFillTheDiskIsRefused() {
        #expect(throws: CopyRestoreFailure.self) {
            try RestoreChecks.requireSpace(for: 1 << 60, at: NSTemporaryDirectory())
        }
    }

    @Test func theClustersDrillNamesEachDamagedPart() throws {
        func finding() -> String? {
            do { _ = try ClusterDrill.check("\(stage)/data") } catch { return (error as? TrialProblem)?.text }
            return nil
        }
        let store: [UInt8] = [1, 2, 3]
        let digest: [UInt8] = Digest.sha256(store)
        try write("store.db", [1, 2] + digest)
        #expect(finding()?.hasPrefix("the store") == true)
        try write("store.db", store + digest)
        try write("sealing-key.json", Array("{".utf8))
        #expect(finding()?.hasPrefix("the sealing key") == true)
    }
}
