import LaunchModel
import SeededRandom
import Testing

@testable import AssemblyFile

/// Every field of the file, each with a value that is not its default. A line that ends with `#?` may be left out.
private let everyField = """
    name: shop
    names: true
    cross-networks: false #?
    own-addresses: true #?
    keep-revisions: 5 #?
    inputs:
      colour: {default: red, secret: false} #?
    components:
      db:
        image: postgres:16
        arguments: [-c, "$${HOME}"] #?
        network: bridge
        pull: never #?
        limits: {cores: 2, memory: 500MB} #?
        ports: {sql: {port: 5432, inside: 5}, dns: 53/udp, spare: {port: 8000-8002, inside: 80}}
        expose: [5432, 53/udp] #?
        aliases: [My_DB] #?
        networks: [back, Front_1] #?
        shm-size: 256MiB #?
        env: {PW: x}
        files: db
        mounts:
          /run/pw: {variable: PW, mode: 0440, uid: 70, gid: 71}
          /etc/db: {file: db.conf, writable: true} #?
          /logs: {volume: data, file: logs} #?
          /etc/localtime: {node: /etc/localtime} #?
        volumes:
          data: {path: /data, from-image: true, named: true}
          copy: /copy
          media: {path: /media, shared: true, read-only: true, from-folder: media} #?
        inherit: [health, volumes] #?
        options:
          hostname: postbox
          init: true #?
          read-only: true #?
          privileged: true #?
          tmpfs: {/tmp: size=1m, /run: ""} #?
          ulimits: {nofile: "1024:4096", memlock: -1} #?
          pids-limit: 100 #?
          cpu-shares: 512 #?
          no-scratch: true #?
          group-add: [video] #?
          cap-drop: [ALL] #?
          cap-add: [cap_chown] #?
          security-opt: [no-new-privileges] #?
          extra-hosts: ["files:10.0.0.9"] #?
          dns: [10.0.0.2] #?
          dns-search: [corp.example] #?
          dns-opt: ["ndots:2"] #?
          sysctls: {net.core.somaxconn: 1024} #?
          devices: [/dev/fuse] #?
          node-namespaces: [pid] #?
          tty: true #?
          stdin-open: true #?
          post-start: [{command: [seed, -q], user: root, working-directory: /srv, env: {A: b}, privileged: true}] #?
          pre-stop: [{command: drain}] #?
        health: {command: [pg_isready, -q]} #?
        stop-signal: INT #?
        routes: [{tcp: 15432, port: sql}] #?
        backup:
          schedule: "30 2 * * *"
          time-zone: UTC #?
          to: s3:https://s3.example.com/backups
          password: {secret: backup-password}
          access-key: {secret: access}
          secret-key: {secret: key}
          region: eu-west-1 #?
          before: [sh, -c, dump]
          timeout: 90m #?
          keep: {last: 2, yearly: 1} #?
          verify: 25% #?
          volumes: {data: copy} #?
      site:
        build:
          context: site
          dockerfile: deploy/Dockerfile #?
          target: final #?
          args: {VERSION: "1.2"} #?
          contexts: {assets: assets, base: "docker-image://debian:13", tools: "service:tools"} #?
          secrets: {token: t} #?
          pull: true #?
        ports: [http]
        routes:
          - auto #?
          - {path: /docs} #?
          - {host: shop.example.com, path: /api, port: http, tls: own, redirect: false}
          - {host: "*.example.org", protocol: grpc, log: true, allow-from: [10.0.0.0/8, "::1"]} #?
          - {host: example.org, redirect-to: shop.example.com, user: ann, password: correct horse battery} #?
      web:
        command: [serve, --as, "a b"]
        count: 2 #?
        env: {URL: "${db.host}/$${x}"} #?
        working-directory: /tmp #?
        user: nobody #?
        depends-on: [db] #?
        only-started: [db] #?
        binds: {db: SIGUSR1}
        limits: {memory: 1GiB} #?
        ports: [http]
        requirements:
          cores: 0.125
          memory: 1GiB #?
          zone: west #?
          labels: {disk: ssd} #?
          machine: front #?
        restart: {when: on-failure, attempts: 5, backoff: 500ms} #?
        on-disconnect: stop #?
        ready-after: 3s #?
        stop-grace: 1m30s #?
        health: {http: /up, port: http, interval: 9s, timeout: 1s, threshold: 2, grace: 0, host: h, headers: {A: b}} #?
        secrets: {TOKEN: {key: /app/token}, CERT: {file: /etc/cert}} #?
        update: {stable-for: 3s, max-unavailable: 2, healthy-within: 5m, linger: 1s, order: stop-first, finish-within: 9s} #?
      nightly:
        kind: job
        command: report
        schedule:
          cron: "0 3 * * *"
          time-zone: UTC #?
          overlap: replace #?
          missed: skip #?
          timeout: 1h #?
      ledger:
        command: serve
        ports: [api]
        volumes: {data: {copy: true}} #?
        binds: [main.other] #?
        primary:
          http: /primary
          interval: 2s #?
          hand-over: [step, down] #?
          hand-over-within: 9s #?
          rebuild-after: 1m #?
        offer:
          env: {URL: "x://${client.name}@${self.host}"}
          organisations: [acme] #?
      tools: {build: {context: tools, inline: "FROM scratch"}}
      tunnel: {image: vpn, network: bridge}
      behind: {image: app, network: "component:tunnel"} #?
      offline: {image: app, network: none} #?
      reader: {command: read, binds: [ledger-replicas]} #?
      journal: {command: write, volumes: [data], archive: {to: offsite, reads: other}} #?
      diary: {command: write, volumes: [data], archive: {to: "https://s3.example.com/diary"}} #?
      cache: {command: keep, volumes: [data], backup: {schedule: "0 3 * * *", to: auto}} #?
      scratch: {command: keep, volumes: [data], backup: none} #?
    policies:
      mend: {components: [web], heal: {after: 20s, restarts: 3, replacements: 2, brake: 70%}} #?
      evenly: {components: [site], spread: "label:rack"} #?
      grow:
        components: web
        scale:
          metric: cpu
          target: 60.5%
          maximum: 4
          window: 1m #?
          schedules: [{from: "08:00", until: "09:00", days: mon, time-zone: UTC, minimum: 2, maximum: 3}] #?
    """

/// The optional fields of a specification that no file of this form sets.
private let notFromTheFile: Set = [
    "RouteSpecification.isAdded", "ArchiveRule.isAutomatic", "BackupSpecification.isAutomatic",
    "BackupSpecification.formerComponents",
    "AssemblySpecification.givenInputs", "AssemblySpecification.hasOwnMachines", "AssemblySpecification.outputs",
    "AssemblySpecification.revision", "AssemblySpecification.workflows", "ComponentSpecification.restartedByRevision",
    "ComponentSpecification.platformValues",
    "ComponentSpecification.runsLifecycle", "ComponentSpecification.runsPlaybooks",
    "ComponentSpecification.runsWorkflows",
    "ComponentSpecification.scriptInputs", "ContainerSpecification.digest", "ContainerSpecification.imageId",
    // An assembly with names has none. ComposeDefaultsTests reads and writes one without.
    "ContainerSpecification.portsForRoutes",
    "ImageBuild.architecture", "ImageBuild.archive",
    "AssemblySpecification.settings",
]

private func read(_ text: String) throws -> AssemblySpecification {
    try AssemblyFile.read(Array(text.utf8), file: "shop.yaml") { key in
        FileBundle(digest: String(repeating: key == "db" ? "a" : "b", count: 64), bytes: 10)
    }
}

/// Notes for each field below a value whether it is set anywhere.
private func survey(_ value: Any, into isSet: inout [String: Bool]) {
    let mirror = Mirror(reflecting: value)
    for child in mirror.children {
        if mirror.displayStyle == .struct, let label = child.label {
            let inner = Mirror(reflecting: child.value)
            let name = "\(mirror.subjectType).\(label)"
            isSet[name] = isSet[name] == true || inner.displayStyle != .optional || !inner.children.isEmpty
        }
        survey(child.value, into: &isSet)
    }
}

@Suite struct RoundTripTests {
    /// A new optional field fails here until the sample has it, and then below until the writer has it.
    @Test func theSampleSetsEveryField() throws {
        var isSet: [String: Bool] = [:]
        survey(try read(everyField), into: &isSet)
        #expect(isSet.filter { !$0.value }.keys.sorted() == notFromTheFile.sorted())
    }

    @Test func anyChoiceOfFieldsComesBackFromTheWrittenFile() throws {
        var random = SplitMix64(seed: 1)
        for round in 0..<100 {
            let lines = everyField.split(separator: "\n").filter {
                round == 0 || !$0.hasSuffix("#?") || Bool.random(using: &random)
            }
            let specification = try read(lines.joined(separator: "\n"))
            let file = FileWriter(specification).file()
            try #require(file.reads(as: specification), "round \(round):\n\(file.text)")
        }
    }

    @Test func theTrialCopyOfEveryContainerIsSound() throws {
        var specification = try read(everyField)
        specification.components.removeAll { $0.container == nil }
        // A host's network is an obstacle, which the planner finds before it makes a copy.
        for index in specification.components.indices { specification.components[index].container?.network = .bridge }
        let copied = specification.trialCopy(in: TrialID(bits: 1), archive: .none)
        #expect(copied.complaint() == nil && copied.policies == nil)
        let leaking = copied.components.filter { $0.routes != nil || $0.backup != nil || !$0.fixedPorts.isEmpty }
        #expect(copied.components.count == 6 && leaking.isEmpty)
    }

    @Test func whatTheClusterHasAddedIsLeftOut() throws {
        var specification = try read(everyField)
        specification.components[1].routes?[0].host = "shop.10-0-0-1.example.net"
        specification.components[1].container?.imageId = "sha256:" + String(repeating: "c", count: 64)
        var added = RouteSpecification(host: "added.example.net")
        added.isAdded = true
        specification.components[1].routes?.append(added)
        specification.reserveMachines()
        let file = FileWriter(specification).file()
        #expect(file.reads(as: specification) && !file.text.contains("example.net"))
    }

    @Test func aFileThatLacksAFieldIsNoticed() throws {
        let specification = try read(everyField)
        var file = FileWriter(specification).file()
        file.text = file.text.replacing("    user: nobody\n", with: "")
        #expect(!file.reads(as: specification))
    }
}
