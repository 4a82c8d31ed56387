import AssemblyFile
import LaunchModel
import Testing

private func read(_ web: String, policy: String? = nil, inputs: String = "") throws -> (AssemblySpecification, [UInt8])
{
    let command = web.hasPrefix("command:") || web.hasPrefix("image:") ? "" : "command: web, "
    let text = """
        name: x
        inputs: {\(inputs)}
        components:
          db: {command: db, ports: [sql]}
          web: {\(command)\(web)}
        policies: {\(policy.map { "p: {components: [web], \($0)}" } ?? "")}
        """
    return (try AssemblyFile.read(Array(text.utf8), file: "x.yaml"), Array(text.utf8))
}

/// The fields that are warned of, without the component or the policy before them.
private func warned(_ web: String, policy: String? = nil, inputs: String = "", unknown: Set<String> = []) throws
    -> String
{
    let (specification, bytes) = try read(web, policy: policy, inputs: inputs)
    let warnings = AssemblyFile.warnings(
        about: specification, readFrom: bytes, file: "x.yaml", unknownInputs: unknown,
        now: Timestamp(milliseconds: 1_795_611_723_000))
    for warning in warnings {
        #expect(warning.line == ["inputs": 2, "components": 5, "policies": 6][warning.field.prefix { $0 != "." }])
    }
    return warnings.map { $0.field.replacing("components.web.", with: "").replacing("policies.p.", with: "") }.joined(
        separator: " ")
}

/// Each row has the field, settings that are warned of, and similar ones that work.
@Test(arguments: [
    ("ready-after", "health: {command: ok}, ready-after: 1s", "ready-after: 30s"),
    ("ready-after", "kind: job, ready-after: 1h", "kind: job"),
    ("restart.attempts", "restart: {when: never, attempts: 3}", "restart: {when: on-failure, attempts: 3}"),
    ("restart.backoff", "restart: {attempts: 0, backoff: 2s}", "restart: {backoff: 2s}"),
    ("stop-grace", "stop-signal: KILL, stop-grace: 1m", "stop-signal: KILL"),
    ("stop-signal", "stop-signal: INT, stop-grace: 0", "stop-grace: 0"),
    ("update.linger", "update: {linger: 5s}", "ports: [http], update: {linger: 5s}"),
    (
        "update.healthy-within", "ports: [a], restart: on-failure, ready-after: 5m, update: {}",
        "ports: [a], ready-after: 5m, update: {}"
    ),
    ("env.PORT", "ports: [http], env: {PORT: 3000}", "ports: {http: 3000}, env: {PORT: 3000}"),
    (
        "env.PORT", "ports: {http: 8080}, env: {PORT: 80}",
        "image: a, network: bridge, ports: {http: {inside: 80}}, env: {PORT: 80}"
    ),
    ("health.tcp", "ports: [http], health: {tcp: 8000}", "health: {tcp: 8000}"),
    ("ports.http", "user: www, ports: {http: 80}", "ports: {http: 80}"),
    ("requirements.memory", "requirements: {memory: 512}", "requirements: {memory: 512m}"),
    ("requirements.cores", "requirements: {cores: 500}", "requirements: {cores: 500m}"),
    ("limits.memory", "image: a, limits: {memory: 1g}, requirements: {memory: 2g}", "image: a, limits: {memory: 1Gi}"),
    ("env.URL", "binds: [db], env: {URL: 'pg://$DB_HOST/a'}", "env: {URL: 'pg://a:pa$DB_HOST@b'}"),
    ("env.PATH", "env: {PATH: '/opt:$${PATH}'}", "env: {HASH: '$2y$10$abc'}"),
    ("command", "command: [serve, --port, $PORT]", "command: [tini, --, sh, -c, 'serve $PORT']"),
    ("command", "command: [a], arguments: ['&&', b]", "image: a, arguments: [$PORT]"),
    ("command", "command: [python3 app.py]", "command: python3 app.py"),
    ("command", "command: sh -c python3 app.py", "command: [sh, -c, 'exec \"$0\"', app]"),
    ("health.command", "health: {command: [CMD, curl]}", "health: {command: [curl]}"),
])
func aComponentsUselessSettingIsWarnedOf(_ field: String, _ useless: String, _ sound: String) throws {
    #expect(try warned(useless) == field)
    #expect(try warned(sound) == "")
}

@Test(arguments: [
    ("scale.target", "requirements: {cores: 0.5}", "scale: {metric: cpu, target: 60, maximum: 5}"),
    ("scale.target", "requirements: {cores: 0.5}", "scale: {metric: cpu, target: 0.6%, maximum: 5}"),
    ("scale.target", "", "scale: {metric: memory, target: 256, maximum: 5}"),
    ("scale.target", "image: a, limits: {cores: 1}", "scale: {metric: cpu, target: 1, maximum: 5}"),
    ("", "requirements: {cores: 16}", "scale: {metric: cpu, target: 12, maximum: 5}"),
    ("", "", "scale: {metric: cpu, target: 300m, maximum: 5}"),
    ("scale.metric", "", "scale: {metric: CPU, target: 0.3, maximum: 5}"),
    ("scale.metric", "", "scale: {metric: network-in, target: 1M, maximum: 5}"),
    ("", "", "scale: {metric: jobs, target: 60, maximum: 5}"),
    ("scale.window", "", "scale: {window: 1m, maximum: 5}"),
    ("scale.maximum", "", "scale: {metric: jobs, target: 1, minimum: 5, maximum: 5}"),
    ("scale.maximum", "count: 6", "scale: {maximum: 5}"),
    (
        "scale.schedules[0].until", "",
        "scale: {maximum: 5, schedules: [{from: 2025-01-01, until: 2025-01-02, minimum: 2}]}"
    ),
    ("scale.schedules[0].minimum", "", "scale: {maximum: 5, schedules: [{from: '08:00', until: '18:00', minimum: 1}]}"),
    (
        "scale.schedules[0].time-zone", "",
        "scale: {maximum: 5, schedules: [{from: '08:00', until: '18:00', minimum: 2, time-zone: EST}]}"
    ),
    ("heal", "", "heal: {restarts: 0, replacements: 0}"),
    ("heal.restarts", "volumes: [data]", "heal: {restarts: 0}"),
    ("", "volumes: [data]", "heal: {}"),
    ("apart", "count: 2, requirements: {zone: west}", "apart: zone"),
    ("spread", "count: 2, requirements: {labels: {rack: a}}", "spread: 'label:rack'"),
    ("", "count: 2, requirements: {zone: west}", "spread: node"),
])
func aPolicysUselessSettingIsWarnedOf(_ field: String, _ web: String, _ policy: String) throws {
    #expect(try warned(web, policy: policy) == field)
}

@Test func inputsAreWarnedOfOnlyAsFarAsTheyAreKnown() throws {
    #expect(try warned("", inputs: "colour: red") == "inputs.colour")
    #expect(try warned("requirements: {memory: '${m}'}", inputs: "m: 1") == "requirements.memory")
    #expect(try warned("requirements: {memory: '${m}'}", inputs: "m: 1", unknown: ["m"]) == "")
    #expect(try warned("env: {PASSWORD: '${p}'}", inputs: "p: a$HOME") == "")
}

@Test func aComponentThatOthersWaitForIsAskedToBeAJob() throws {
    let text =
        "name: x\ncomponents: {a: {command: a, restart: never}, b: {command: b, depends-on: [a], restart: never}}"
    let specification = try AssemblyFile.read(Array(text.utf8), file: "x")
    #expect(
        AssemblyFile.warnings(about: specification, readFrom: Array(text.utf8), file: "x").map(\.field) == [
            "components.a.restart"
        ])
}

@Suite struct WrittenScheduleTests {
    private func schedule(_ fields: String) throws -> ScaleRule.Schedule? {
        try read("", policy: "scale: {maximum: 5, schedules: [{minimum: 2, \(fields)}]}").0.policies?.first?.scale?
            .schedules?.first
    }

    @Test(arguments: ["BST", "IST", "CST", "ART"]) func anAmbiguousZoneIsRefusedUnlessItIsStored(_ zone: String) throws
    {
        let error = #expect(throws: AssemblyFileError.self) {
            try schedule("from: '08:00', until: '18:00', time-zone: \(zone)")
        }
        #expect(error?.field == "policies.p.scale.schedules[0].time-zone" && error?.text.contains("/") == true)

        var stored = try read(
            "", policy: "scale: {maximum: 5, schedules: [{minimum: 2, from: '08:00', until: '18:00'}]}"
        ).0
        stored.policies?[0].scale?.schedules?[0].timeZone = zone
        try AssemblyFile.readPolicies(Array("policies: {other: {heal: }}".utf8), file: "p", into: &stored)
        #expect(stored.complaint() == nil && stored.policies?[0].scale?.schedules?[0].timeZone == zone)
    }

    @Test func datesAreStoredInTheFormThatEveryEngineReads() throws {
        let days = try schedule("from: 2030-03-30, until: 2030-03-31, time-zone: Europe/Berlin")
        #expect(
            [days?.from, days?.until, days?.timeZone] == ["2030-03-29T23:00:00.000Z", "2030-03-31T22:00:00.000Z", nil])
        let times = try schedule("from: 2030-11-29 08:00 +0100, until: '2030-11-30T08:00:00+01:00'")
        #expect([times?.from, times?.until] == ["2030-11-29T07:00:00.000Z", "2030-11-30T08:00:00+01:00"])
        #expect(try schedule("from: '08:00', until: '18:00', days: [Monday, Tue]")?.days == ["mon", "tue"])
        #expect(throws: AssemblyFileError.self) { try schedule("from: 2030-02-30, until: 2030-03-01") }
    }

    @Test func aTargetsUnitFollowsItsMetric() {
        let amounts = [("cpu", "500m"), ("memory", "500m"), ("jobs", "500m"), ("heap", "1Gi")].map {
            ScaleRule(metric: $0, minimum: 1, maximum: 2).amount(withUnit: $1)
        }
        #expect(amounts == [0.5, 524_288_000, nil, 1_073_741_824])
    }
}
