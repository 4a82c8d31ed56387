import AssemblyFile
import LaunchModel
import Testing

@testable import APIHandlers

@Test func namesReferencesAndSchedulesComeBackFromTheEditableFile() throws {
    let text = """
        name: a
        names: true
        components:
          db:
            image: a
            network: bridge
            aliases: [My_DB]
            expose: [5432, 53/udp]
            ports: {dns: 53/udp, log: {inside: 514, protocol: udp}}
            shm-size: 256MiB
            env: {PW: x}
            mounts: {/run/pw: {variable: PW}}
            volumes: {data: {path: /data, from-image: true}}
          web: {command: a, binds: [db], env: {URL: "${db.host}/$${x}"}}
          nightly: {kind: job, command: a, schedule: {cron: "0 3 * * *", time-zone: UTC, timeout: 1h}}
        """
    let specification = try AssemblyFile.read(Array(text.utf8), file: "")
    let written = try #require(EditableFile(specification, version: "").text)
    #expect(try AssemblyFile.read(Array(written.utf8), file: "").components == specification.components)
}
