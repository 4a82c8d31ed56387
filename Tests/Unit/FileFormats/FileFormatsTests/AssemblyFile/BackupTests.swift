import AssemblyFile
import LaunchModel
import Testing

private func db(_ backup: String) throws -> ComponentSpecification {
    let text = "name: a\ncomponents:\n  db: {command: a, volumes: [data, copy], backup: {\(backup)}}"
    return try AssemblyFile.read(Array(text.utf8), file: "a.yaml") { _ in throw RecordError("no files") }.components[0]
}

private let least = "schedule: '0 3 * * *', password: {secret: word}"

@Test func aBackupIsReadAndItsChangeRestartsNothing() throws {
    let plain = try db("\(least), to: 'node:n2'")
    #expect(plain.backup?.holder == "n2" && plain.backedUpVolumes.map(\.name) == ["data", "copy"])
    let full = try db(
        "\(least), to: 's3:https://s3.example.com/b/p', access-key: {secret: id}, secret-key: {secret: key}, "
            + "before: dump now, keep: {daily: 2}, verify: 100%, volumes: {data: copy}")
    #expect(full.backup?.keep == ["daily": 2] && full.backup?.verify == 100 && full.backup?.before == ["dump", "now"])
    #expect(full.backedUpVolumes == [.init(name: "data", copy: "copy")] && full.runsLike(plain))
}

@Test(arguments: [
    ("schedule: '0 3 * * *', to: 'node:n2', password: hunter2", "backup.password"),
    ("\(least), to: 's3:https://id:hunter2@example.com/b'", "backup.to"),
    ("\(least), to: /mnt/backups", "backup.to"),
    ("\(least), to: 's3:https://example.com/b'", "backup.access-key"),
    ("\(least), to: 'node:n2', keep: {daily: 0}", "backup.keep"),
    ("\(least), to: 'node:n2', verify: 101%", "backup.verify"),
    ("\(least), to: 'node:n2', volumes: [logs]", "backup.volumes"),
    ("\(least), to: 'node:n2', volumes: {data: copy}", "backup.before"),
    ("schedule: never, to: 'node:n2', password: {secret: word}", "backup.schedule"),
])
func aWrongBackupNamesItsFieldAndQuotesNoSecret(backup: String, field: String) {
    let error = #expect(throws: AssemblyFileError.self) { try db(backup) }
    #expect(error?.field == "components.db.\(field)" && error?.description.contains("hunter2") == false)
}
