import AssemblyFile
import LaunchModel
import Testing

private func read(_ text: String, inputs: [String: String] = [:]) throws -> AssemblySpecification {
    try AssemblyFile.read(Array("name: a\n\(text)".utf8), file: "a.yaml", inputs: inputs) { _ in
        FileBundle(digest: String(repeating: "a", count: 64), bytes: 3)
    }
}

@Test func namesAndTheFieldsOfContainersAreRead() throws {
    let components = try read(
        """
        names: true
        components:
          db:
            image: a
            network: bridge
            aliases: [My_DB, db.local]
            expose: [5432, 53/udp]
            ports: {dns: 53/udp, zone: 53, log: {inside: 514, protocol: udp}}
            shm-size: 256MiB
            files: conf
            secrets: {PW: {secret: pw}}
            mounts: {/etc/a.conf: a.conf, /app: {file: ., writable: true}, /run/pw: {variable: PW}}
            volumes: {data: {path: /data, from-image: true}}
          web: {command: a, ports: {http: {inside: 80}}}
        """
    ).components
    let db = components[0]
    #expect(components.allSatisfy { $0.hasNames == true } && db.aliases == ["My_DB", "db.local"])
    #expect(db.container?.exposedPorts == [NetworkPort(5432), NetworkPort(53, isUDP: true)])
    #expect(db.ports?.map(\.isUDP) == [true, nil, true] && db.fixedPorts == [53])
    #expect(db.container?.sharedMemoryBytes == 256 << 20 && db.volumes?.first?.isFilledFromImage == true)
    let mounts = [
        MountSpecification(path: "/etc/a.conf", file: "a.conf"),
        MountSpecification(path: "/app", file: ".", isWritable: true),
        MountSpecification(path: "/run/pw", variable: "PW"),
    ]
    #expect(db.container?.mounts == mounts)
    #expect(db.neededCapabilities.map(\.capability) == [.namesInEngine, .names])
}

@Test func aSharedVariableGoesToTheComponentsThatCanCompleteIt() throws {
    let components = try read(
        """
        inputs: {password: }
        env:
          MODE: live
          URL: pg://app:${password}${db.host}:${db.port}/$${x}
        components:
          db: {command: a, ports: [sql], env: {MODE: test, TEXT: "$${db.host}"}}
          web: {command: a, binds: [db], secrets: {MODE: {secret: mode}}}
        """, inputs: ["password": "${a}$"]
    ).components
    #expect(components[0].environment == ["MODE": "test", "TEXT": "${db.host}"])
    #expect(components[0].templatedVariables == nil && components[0].neededCapabilities.isEmpty)
    // The input stays as it is, so that it is hidden by its value.
    #expect(components[1].environment == ["URL": "pg://app:${a}$${db.host}:${db.port}/${x}"])
    #expect(components[1].templatedVariables == ["URL"] && !components[1].neededCapabilities.isEmpty)
}

@Test(arguments: [
    ("", "aliases: [x]", "needs `names: true`"), ("names: maybe", "count: 1", "true or false"),
    ("names: true", "aliases: [DB]", "already names db"), ("names: true", "aliases: ['a b']", "must be a host name"),
    ("names: true", "aliases: [10.0.0.1]", "must be a host name"), ("names: true", "expose: [80]", "network: bridge"),
    ("names: true", "expose: [80/sctp]", "53/udp"), ("", "env: {A: '${db.host}'}", "`binds: [db]`"),
    ("", "env: {A: '${secrets.B}'}", "B under `secrets`"), ("env: {A: '${db.host}'}", "count: 1", "no component has"),
    ("env: {MEGAM_A: b}", "count: 1", "a.yaml:2:"), ("", "binds: [db], env: {A: '${db.port}'}", "names no port of db"),
    ("", "binds: [db], env: {A: '${db.host}$${db.x}'}", "use two variables"), ("", "shm-size: 64", "64KiB"),
    ("", "mounts: {/a: b}", "needs `files`"), ("", "files: f, mounts: {/a: ../b}", "within `files`"),
    ("", "files: f, mounts: {a: b}", "absolute path"), ("", "mounts: {/a: {variable: B}}", "no variable B"),
    ("", "files: f, mounts: [/a]", "exactly one of"), ("", "volumes: {a: {from-image: true}}", "the `path`"),
    ("", "ports: {a: 53/udp}, health: {tcp: a}", "is UDP"), ("", "ports: {a: 53/udp, b: 53/udp}", "twice"),
    ("", "ports: {a: 53/udp}, routes: [a.test]", "only TCP"),
])
func aMistakeInTheseFieldsIsRefusedWithItsFix(top: String, fields: String, expected: String) {
    let error = #expect(throws: AssemblyFileError.self) {
        try read("\(top)\ncomponents:\n  db: {command: a}\n  web: {image: a, \(fields)}")
    }
    #expect(error?.description.contains(expected) == true)
}
