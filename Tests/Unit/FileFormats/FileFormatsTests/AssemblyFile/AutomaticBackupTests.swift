import AssemblyFile
import LaunchModel
import Testing

private func read(_ components: String...) throws -> AssemblySpecification {
    let text = "name: shop\ncomponents:\n" + components.map { "  \($0)\n" }.joined()
    return try AssemblyFile.read(Array(text.utf8), file: "a.yaml") { _ in throw RecordError("no files") }
}

extension AssemblySpecification {
    fileprivate func given(_ offer: BucketOffer, after current: Self? = nil) -> (Self, notes: [String]) {
        var next = self
        let notes = next.addBackups(offer, after: current)
        #expect(next.complaint(named: nil) == nil)
        return (next, notes)
    }

    /// Each component's saved volumes, a copy behind its volume.
    fileprivate var saved: [[String]] {
        components.map { $0.backedUpVolumes.flatMap { [$0.name, $0.copy].compactMap(\.self) } }
    }
}

@Suite struct AutomaticBackupTests {
    @Test func volumesGetOneUnlessTheyHaveOneDeclineItOrAreCopies() throws {
        let file = try read(
            "plain: {command: a, volumes: [data, more]}", "none: {command: a, volumes: [data], backup: none}",
            "own: {command: a, volumes: [data, more], backup: {schedule: '@daily', volumes: [more]}}",
            "replica: {command: a, volumes: {data: {copy: true}}, primary: {command: a}}",
            "job: {command: a, kind: job, volumes: [data]}", "web: {command: a}")
        let (next, notes) = file.given(.automatic)
        #expect(next.saved == [["data", "more"], [], ["more"], [], [], []])
        #expect(notes.count == 1 && notes[0].contains("`backup: none` declines it"))
        #expect(zip(file.components, next.components).allSatisfy { $0.runsLike($1) })
        #expect(next.withoutAutomaticBackups == file && FileWriter(next).file().reads(as: next))
        #expect(file.given(.onRequest).0 == file && file.given(.noBucket).0 == file)
    }

    @Test func onlyTheFileTakesOneAwayAndAnUpdateSaysNothingTwice() throws {
        let file = try read("a: {command: a, volumes: [data]}", "b: {command: a, volumes: [data], archive: {to: auto}}")
        let (first, notes) = file.given(.automatic)
        #expect(notes.count == 2 && first.components[1].archive?.place == .offsite)
        for offer in [BucketOffer.automatic, .onRequest] {
            let (second, again) = file.given(offer, after: first)
            #expect(second == first && again.isEmpty)
        }
        let declining = try read(
            "a: {command: a, volumes: [data], backup: none}", "b: {command: a, volumes: [data], archive: {to: none}}")
        #expect(declining.given(.automatic, after: first).0 == declining)
    }

    @Test func aSharedVolumeIsSavedOnceByAWriter() throws {
        let reader = "a: {image: x, volumes: {files: {path: /f, shared: true, read-only: true}}}"
        let writer = "{image: x, volumes: {files: {path: /f, shared: true}}"
        #expect(try read(reader, "b: \(writer)}", "c: \(writer)}").given(.automatic).0.saved == [[], ["files"], []])
        #expect(
            try read(reader, "b: \(writer)}", "c: \(writer), backup: none}").given(.automatic).0.saved == [[], [], []])
        #expect(try read(reader).given(.automatic).0.saved == [[]])
    }

    @Test func withoutABucketAnOptionalBackupIsLeftOutAndNamed() throws {
        let file = try read("a: {command: a, volumes: [data], backup: {schedule: '@daily', to: auto}}")
        let (without, notes) = file.given(.noBucket)
        #expect(without.saved == [[]] && notes.first?.contains("no bucket") == true)
        #expect(try file.given(.onRequest).0 == read("a: {command: a, volumes: [data], backup: {schedule: '@daily'}}"))
    }

    @Test(arguments: [
        ("postgres:16", "/var/lib/postgresql/data", "A: b", true), ("postgres:18", "/var/lib/postgresql", "A: b", true),
        ("acme/own", "/pg", "POSTGRES_PASSWORD: a, PGDATA: /pg/data", true),
        ("postgres:16", "/dumps", "A: b", false), ("acme/own", "/var/lib/postgresql/data", "A: b", false),
        ("mariadb:11", "/var/lib/mysql", "MARIADB_ROOT_PASSWORD: a", true),
        ("mysql:8.4", "/var/lib/mysql", "MYSQL_ROOT_PASSWORD_FILE: /a", true),
        ("mysql:5.7", "/var/lib/mysql", "MYSQL_ROOT_PASSWORD: a", false),
        ("mysql:8.4", "/var/lib/mysql", "MYSQL_RANDOM_ROOT_PASSWORD: '1'", false),
    ])
    func aDatabaseIsCopiedFirst(image: String, path: String, variables: String, isCopied: Bool) throws {
        let file = try read("db: {image: '\(image)', volumes: {logs: /logs, data: \(path)}, env: {\(variables)}}")
        let next = file.given(.automatic).0
        #expect(next.saved == [isCopied ? ["data", "backup-copy", "logs"] : ["logs", "data"]])
        #expect((next.components[0].backup?.before != nil) == isCopied && next.withoutAutomaticBackups == file)
    }
}
