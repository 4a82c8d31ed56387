import AssemblyFile
import AssemblySources
import Feedback
import LaunchModel
import SeededRandom
import Testing

@testable import APIHandlers

private let everyField = """
    name: running
    inputs: {password: running, url: "db://running@h", pin-key: "42"}
    components:
      db:
        image: postgres:16
        arguments: [-c, "${url}", "${pin-key}", "$${HOME}"]
        network: bridge
        pull: never
        limits: {cores: 2, memory: 500MB}
        ports: {sql: {port: 5432, inside: 5}, other: auto}
        volumes: {data: /data, more: }
        health: {tcp: }
        stop-signal: TERM
      web:
        command: serve --as x${password}
        env: {name: "${password}"}
        working-directory: /tmp
        user: nobody
        depends-on: [db]
        binds: {db: SIGUSR1}
        requirements: {cores: 0.125, memory: 1GiB, zone: west, labels: {disk: ssd}}
        restart: {when: on-failure, attempts: 5, backoff: 500ms}
        on-disconnect: stop
        stop-grace: 1m30s
        health: {http: /up, port: 80, interval: 9s, timeout: 1s, threshold: 2, grace: 0, host: h, headers: {A: b}}
        secrets: {TOKEN: {key: /app/token}}
        update: {stable-for: 3s}
      ledger:
        command: serve
        ports: [api]
        volumes: {data: {copy: true}}
        binds: [main.other]
        primary: {http: /primary, interval: 2s, hand-over: [step, down], hand-over-within: 9s, rebuild-after: 1m}
        offer: {env: {URL: "x://${client.name}@${self.host}"}, organisations: [acme]}
      reader: {command: read, binds: [ledger-replicas]}
      migrate: {kind: job, command: migrate, restart: {attempts: 2}}
    policies:
      mend: {heal: {brake: 70%}}
      evenly: {spread: "label:rack"}
      grow:
        components: web
        scale: {metric: cpu, target: 60.5%, maximum: 4, schedules: [{from: "08:00", until: "09:00", days: mon, minimum: 2}]}
    """

private func specification() throws -> AssemblySpecification { try AssemblyFile.read(Array(everyField.utf8), file: "") }

@Test func everyFieldAndAnyTextComeBackFromTheEditableFile() throws {
    var specification = try specification()
    let added = ["db-arguments-1", "db-arguments-2", "web-command-2", "web-env-name"]
    #expect(EditableFile(specification, version: "").secretInputs == (added + ["password", "pin-key", "url"]).sorted())
    let pieces =
        Array(" \t\n\r'\"\\#:,-&*![]{}$%~é😀\u{85}\u{A0}\u{2028}\u{200B}\u{7F}").map(String.init) + ["${", "null", "a"]
    var random = SplitMix64(seed: 1)
    for _ in 0..<200 {
        let text = (0..<Int.random(in: 0...4, using: &random)).compactMap { _ in pieces.randomElement(using: &random) }
            .joined()
        specification.components[1].environment["A"] = text
        specification.components[1].arguments[0] = text
        let file = try #require(EditableFile(specification, version: "").text, "\(text.debugDescription)")
        try #require(file.ranges(of: "running").count == 1)
    }
}

@Test func aWrittenFileDoesNotGuessWhereAnInputStood() throws {
    let file = """
        name: x
        inputs: {db-password: postgres}
        components:
          db: {command: serve, env: {PGDATA: /var/lib/postgresql/data, PASSWORD: "${db-password}", USER: postgres}}
        """
    let written = EditableFile.written(from: try AssemblyFile.read(Array(file.utf8), file: ""))
    #expect(!written.text.contains("postgres") && !written.text.contains("${db-password}"))
    let inputs = written.added.merging(["db-password": "unused", "db-env-PASSWORD": "Fresh-9"]) { $1 }
    let environment = try AssemblyFile.read(Array(written.text.utf8), file: "", inputs: inputs).components[0]
        .environment
    #expect(environment == ["PGDATA": "/var/lib/postgresql/data", "PASSWORD": "Fresh-9", "USER": "postgres"])
}

@Test func aSecretThatIsACommonWordLeavesTheStructureWhole() throws {
    let redaction = Redaction([try specification()])
    let shown = try redaction.hide(in: specification())
    #expect(
        [shown.name, shown.components[1].environment["name"], shown.inputs["pin-key"]] == [
            "running", "(secret)", "(secret)",
        ])
    #expect(try redaction.hide(in: Wanted(.running)).state == .running)
    #expect(redaction.hide("running\u{301} at 1420") == "(secret)\u{301} at 1420")
    #expect(Redaction(inputs: ["key": "line one\nline two"]).hide("> line two") == "> (secret)")
}

@Test func aComponentCannotNameAPersonInTheTimeline() {
    let text = "a.b.0 on n has ended (code 1); its last lines: x (asked by boss@x.org)"
    let event = AssemblyEvent(time: .now, state: .running, text: text, instance: InstanceID("a.b.0"), node: "n")
    let moment = TimelineEntry(event, of: "a", sequence: 1)
    #expect(moment.by == nil && moment.lastLines == ["x (asked by boss@x.org)"])
}

@Test func graphsAverageOverTimeAndAddOverInstances() {
    let measured: [(end: Int64, span: Int64, instance: String, cpu: Double)] = [
        (1_000, 1_000, "a.web.0", 1), (2_000, 1_000, "a.web.0", 3), (4_000, 4_000, "a.web.1", 10),
        (7_000, 1_000, "a.web.0", 5),
    ]
    let frames = measured.map {
        Frame(time: $0.end, spanMilliseconds: $0.span, samples: [$0.instance: Sample(["cpu": $0.cpu])])
    }
    let graphs = FeedbackSeries(frames, until: Timestamp(milliseconds: 10_000), spanMilliseconds: 10_000, points: 5)
    let expected: [[Double]] = [[2_000, 12], [4_000, 10], [8_000, 5]]
    #expect(graphs.series.first?.points == expected)
    #expect(Array(graphs.latest.keys) == ["a.web.0"])
}

@Test func theLatenciesOfInstancesAreNotAddedUp() {
    let samples = ["a.web.0": Sample(["route-latency": 20]), "a.web.1": Sample(["route-latency": 30])]
    let frames = [Frame(time: 2_000, spanMilliseconds: 2_000, samples: samples)]
    let graphs = FeedbackSeries(frames, until: Timestamp(milliseconds: 10_000), spanMilliseconds: 10_000, points: 5)
    let expected: [[Double]] = [[2_000, 30]]
    #expect(graphs.series.first?.points == expected)
}
