import AssemblyFile
import LaunchModel
import Testing

private let bundle = FileBundle(digest: String(repeating: "a", count: 64), bytes: 3)

/// Reads a component whose fields begin at line 5.
private func web(_ fields: String) throws -> ComponentSpecification {
    let text = "name: a\ncomponents:\n  db: {command: a}\n  web:\n    " + fields.replacing("\n", with: "\n    ")
    return try AssemblyFile.read(Array(text.utf8), file: "a.yaml") { path in
        guard path == "app" else { throw RecordError("\(path) does not exist") }
        return bundle
    }.components[1]
}

@Test func theShortFormsAreRead() throws {
    let web = try web("command: a\nports: [http]\nvolumes: [data]\nbinds: [db]\nfiles: app\nhealth: {http: /up}")
    #expect(web.ports == [PortSpecification(name: "http")])
    #expect(web.volumes == [VolumeSpecification(name: "data")])
    #expect(web.binds == [Binding(component: "db")])
    #expect(web.files == bundle)
    #expect(web.health == HealthCheck(.http, path: "/up"))
}

@Test func aContainerKeepsItsEntryPointAndHasTheLongForms() throws {
    let web = try web(
        """
        image: nginx:1.27
        arguments: [-g]
        network: bridge
        limits: {memory: 64MiB}
        ports: {http: {port: 8080, inside: 80}, admin: auto}
        volumes: {data: /srv}
        binds: {db: SIGUSR1}
        secrets: {TOKEN: {key: /app/a/token}}
        update: {max-unavailable: 2, healthy-within: 1m}
        """)
    #expect(web.kind == .container && web.command.isEmpty && web.arguments == ["-g"])
    #expect(web.container?.limits.memoryBytes == 64 << 20)
    #expect(web.ports == [PortSpecification(name: "http", number: 8080, inside: 80), PortSpecification(name: "admin")])
    #expect(web.volumes?.first?.path == "/srv")
    #expect(web.binds == [Binding(component: "db", onChange: .signal, signal: "SIGUSR1")])
    #expect(web.secrets == [SecretReference(variable: "TOKEN", source: .key, location: "/app/a/token")])
    #expect(web.update?.maxUnavailable == 2 && web.update?.healthyWithinMilliseconds == 60_000)
}

@Test func aJobIsAProcessOrAContainerThatRunsOnceUnlessItIsGivenAttempts() throws {
    let process = try web("kind: job\ncommand: a\nupdate: {max-unavailable: 2}")
    #expect(process.isJob == true && process.kind == .process && process.restart.when == .never)
    #expect(process.update?.healthyWithinMilliseconds == UpdateRule.defaultJobMilliseconds)
    let container = try web("kind: job\nimage: a\nrestart: {attempts: 2}")
    #expect(container.isJob == true && container.kind == .container)
    #expect(container.restart == RestartPolicy(when: .onFailure, attempts: 2))
}

@Test(arguments: [
    ("ports: [8080]", "write `http: 8080`"), ("ports: {a: '80:80'}", "inside: 80"), ("ports: {a: 0}", "65535"),
    ("ports: {a: 80, b: 80}", "80 is there twice"), ("ports: {a: {inside: 80}}", "network: bridge"),
    ("ports: [{a: 80}]", "without a dash"), ("health: {interval: 1s}", "exactly one of"),
    ("health: {http: /}", "it has none"), ("health: {http: 'http://a/', port: 80}", "such as /health"),
    ("health: {http: \"/a\\r\\nHost: b\", port: 80}", "without spaces"), ("health: {tcp: 1, interval: 1ms}", "100ms"),
    ("volumes: [../x]", "needs a name"), ("volumes: {data: /srv}", "MEGAM_VOLUME_DATA"),
    ("secrets: {A: hunter2}", "never written here"), ("secrets: {A: {secret: ../b}}", "a secret's name"),
    ("secrets: {A: {file: a}}", "absolute path"),
    ("binds: [bd]", "no component \"bd\""), ("binds: [web]", "web → web"), ("binds: {db: reload}", "SIGHUP"),
    ("files: nothing", "nothing does not exist"), ("pull: never", "only a container"),
    ("limits: {memory: 512}", "between 6MiB"),
    ("image: a/../b", "is no image"), ("update: {max-unavailable: 0}\nvolumes: [a]", "stops first"),
    ("restart: always\nkind: job", "never completes"), ("update: {stable-for: 25h}", "a day"),
    ("health: {http: /, port: 80, host: 'http://a/'}", "without a scheme"),
    ("health: {command: a, host: b}", "belongs to `http`"), ("health: {tcp: 80, headers: {A: b}}", "belongs to `http`"),
    ("health: {http: /, port: 80, headers: {A: \"hunter2\\r\\nB: c\"}}", "one line"),
    ("health: {http: /, port: 80, headers: {'A: b': c}}", "needs a name"),
    ("health: {http: /, port: 80, headers: {a: b, A: c}}", "twice"),
    ("health: {http: /, port: 80, headers: {Content-Length: 5}}", "the agent decides"),
    ("health: {http: /, port: 80, host: a, headers: {host: b}}", "also set by `host`"),
])
func aMistakeInAPartNamesItsLineAndWhatToDo(fields: String, advice: String) throws {
    let error = try #require(throws: AssemblyFileError.self) { try web("command: a\n" + fields) }
    #expect(error.line == 6 && error.text.contains(advice) && !error.description.contains("hunter2"), "\(error)")
}
