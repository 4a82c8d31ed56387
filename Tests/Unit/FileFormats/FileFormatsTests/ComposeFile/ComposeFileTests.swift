import AssemblyFile
import ComposeFile
import LaunchModel
import SeededRandom
import Testing

private func translate(
    _ text: String, inputs: [String: String] = [:], files: [String: String] = [:], shell: [String: String] = [:]
) throws -> ComposeFile {
    var around = ComposeFile.Surroundings()
    around.folderName = "My Shop"
    around.read = { files[$0].map { Array($0.utf8) } }
    around.isFolder = { ["html", "html/public", "."].contains($0) ? true : files[$0].map { _ in false } }
    around.variable = { shell[$0] }
    return try ComposeFile(Array(text.utf8), file: "compose.yaml", name: nil, inputs: inputs, in: around)
}

private func pack(_ key: String) -> FileBundle {
    FileBundle(digest: String(repeating: "0", count: 64), bytes: Int64(key.utf8.count))
}

extension ComposeFile {
    fileprivate func specification() throws -> AssemblySpecification {
        if let error = errors.first ?? missing.values.first { throw error }
        return try read(advice: { _ in nil }, packFiles: pack).specification
    }

    /// Reads the converted text, with the values that it leaves out.
    fileprivate func specificationOfConversion() throws -> AssemblySpecification {
        let (text, required) = converted()
        let secrets = outline.inputs.filter { required.contains($0.key) }.compactMapValues { $0 }
        return try AssemblyFile.read(Array(text.utf8), file: "", inputs: secrets, packFiles: pack)
    }
}

@Suite struct ComposeBuildTests {
    private func specification(base: String, toolsNeed: String = "a: docker-image://b") throws -> AssemblySpecification
    {
        let text = """
            services:
              web: {build: {additional_contexts: [tools=service:The_Tools], secrets: [key]}}
              The_Tools: {build: {dockerfile_inline: FROM \(base), additional_contexts: {\(toolsNeed)}}}
            secrets: {key: {file: key.txt}}
            """
        return try translate(text, files: ["key.txt": "open sesame"]).specification()
    }

    @Test func aBuildIsRepeatedWhenTheOneThatItUsesChanges() throws {
        var built = try specification(base: "one")
        #expect(built.component("web")?.container?.imageBuild?.secretTexts == ["key": "open sesame"])
        for recipe in built.components.compactMap(\.pendingBuild) {
            built.pin(recipe, toImage: "sha256:1", archive: [])
        }
        for (base, pending) in [("one", 0), ("two", 2)] {
            var next = try specification(base: base)
            next.reuseBuilds(of: built)
            #expect(next.components.compactMap(\.pendingBuild).count == pending)
        }
    }

    @Test(arguments: [
        ("a: service:web", "circle"), ("a: service:none", "no active service"), ("a b: .", "must be named"),
    ])
    func aWrongContextIsRefused(context: String, reason: String) {
        let error = #expect(throws: AssemblyFileError.self) { try specification(base: "one", toolsNeed: context) }
        #expect(error?.text.contains(reason) == true)
    }
}

private let shop = """
    x-app: &app
      build: {context: ., args: [TAG]}
      env_file: [app.env]
      depends_on: {db: {condition: service_healthy}}
    services:
      web:
        <<: *app
        command: serve --password "${PG}" --port ${PORT:-8000} '$$HOME'
        ports: ["${PORT:-8000}", "127.0.0.1:53:53/udp"]
        volumes: ["./html:/www:ro"]
        secrets: [key]
        x-megam: {routes: ["${HOST:-shop.test}"]}
      Worker_1: *app
      db:
        image: postgres:${TAG:?a version}
        environment: {POSTGRES_PASSWORD: "${PG}", NOTE: "${UNSET:+x}$${y} ${URL}"}
        healthcheck: {test: pg_isready, interval: 5s}
        volumes: [data:/var/lib/postgresql, ./logs:/logs, "./logs/old:/old:ro"]
        ulimits: {nofile: 4096}
        tmpfs: /run:size=1m
      copy: {extends: db, extra_hosts: ["a=10.0.0.1"], environment: [A=b]}
    volumes: {data: }
    secrets: {key: {file: key.txt}}
    """
private let shopFiles = [
    ".env": "TAG=16\nPG='open sesame'\nURL=\"http://${HOST-web}:8001/\\n\"\n",
    "app.env": "API_TOKEN=hunter22\nDB_HOST=db\nDB_PORT=5433 # a comment\n", "key.txt": "the key\n",
]

@Suite struct ComposeFileTests {
    @Test func variablesBecomeInputsAndAGivenOneWinsOverTheShellAndDotenv() throws {
        let file = try translate(shop, inputs: ["TAG": "18"], files: shopFiles, shell: ["TAG": "17", "HOST": "a.test"])
        let specification = try file.specification()
        #expect(specification.name == "myshop")
        #expect(specification.component("db")?.container?.image == "postgres:18")
        #expect(specification.component("db")?.environment["NOTE"] == "${y} http://a.test:8001/\n")
        #expect(
            specification.component("web")?.arguments == [
                "serve", "--password", "open sesame", "--port", "8000", "$HOME",
            ])
        #expect(specification.component("web")?.container?.imageBuild?.args == ["TAG": "18"])
        #expect(specification.inputs["web-API_TOKEN"] == "hunter22")
        #expect(specification.declaredSecrets == ["PG": true, "secret-key": true])
    }

    @Test func aLineOfAnEnvFileUsesDotenvThenTheEnvironmentThenTheLinesAbove() throws {
        let text = "services: {a: {image: a, env_file: a.env, environment: {A: written, B: written, C: }}}"
        let files = [".env": "A=dotenv", "a.env": "A=above\nB=above\nC=above\nALL=$A $B $C"]
        let component = try translate(text, files: files).specification().component("a")
        #expect(component?.environment["ALL"] == "dotenv written above")
    }

    @Test func portsThatOtherServicesNameAreExposed() throws {
        let specification = try translate(shop, files: shopFiles).specification()
        #expect(specification.component("db")?.container?.exposedPorts == [NetworkPort(5433)])
        #expect(specification.component("web")?.container?.exposedPorts == [NetworkPort(8001)])
        #expect(specification.component("worker-1")?.hasNames == true)
    }

    @Test func aSingleServiceGetsNamesOnlyOnRequest() throws {
        let text = "services: {db: {image: db, expose: [5432]}}\n"
        #expect(try translate(text).specification().component("db")?.hasNames == nil)
        let named = try translate(text + "x-megam: {names: true}").specification().component("db")
        #expect(named?.hasNames == true && named?.container?.exposedPorts == [NetworkPort(5432)])
    }

    @Test(arguments: ["1536m", "1536MB", "1.5g", "1.5GiB", "1572864k", "1610612736b", "1610612736"])
    func everyUnitIsAPowerOf1024(size: String) throws {
        let specification = try translate("services: {a: {image: a, mem_limit: \(size)}}").specification()
        #expect(specification.component("a")?.container?.limits.memoryBytes == 1_536 << 20)
    }

    @Test func theConvertedFileLaunchesAlikeAndHoldsNoSecret() throws {
        let file = try translate(shop, files: shopFiles)
        #expect(try file.specificationOfConversion().components == file.specification().components)
        let (text, required) = file.converted()
        #expect(required == ["PG", "secret-key", "web-API_TOKEN", "worker-1-API_TOKEN"])
        #expect(!["sesame", "hunter22", "the key"].contains(where: text.contains))
    }

    @Test func aConversionAsksForAValueThatIsMadeFromAGeneratedOne() throws {
        let text = #"{x-megam: {inputs: {WORD: {generate: true}}}, services: {a: {image: a, command: "${B} ${C}"}}}"#
        let converted = try translate(text, files: [".env": "A=staff-${WORD}\nB=${A}\nC=plain"]).converted()
        #expect(converted.required.contains("B") && !converted.required.contains("C"))
        #expect(!converted.text.contains("staff-"))
    }

    @Test func aRequiredVariableIsMissingAndAnUnknownInputIsRefused() throws {
        let file = try translate(shop, inputs: ["PORRT": "1"], files: shopFiles.filter { $0.key != ".env" })
        #expect(file.missing.mapValues(\.line) == ["TAG": 15])
        #expect(file.outline.inputs["TAG"] == .some(nil))
        #expect(
            file.errors.map(\.text) == ["the file uses no variable \"PORRT\", which --input gives; did you mean PORT?"])
    }

    @Test(arguments: [
        ("gpus: all", "gpus", "name the `devices`"), ("imagee: x", "imagee", "did you mean image?"),
        ("command: a > b", "command", "needs a shell"), ("command: a 'b", "command", "not closed"),
        ("volumes: [other:/x]", "volumes[0]", "not declared"), ("pid: service:db", "pid", "different nodes"),
        ("volumes: [./a/b:/x, ./a-b:/y]", "volumes[1]", "dir-a-b too"), ("extends: web", "extends", "leads back"),
        ("x-megam: {backup: {before: [rm, $COPY/x]}}", "x-megam.backup.before[1]", "write $$COPY"),
        ("security_opt: [seccomp=own.json]", "security_opt", "no-new-privileges"),
        ("ulimits: {nofile: {soft: 9, hard: 1}}", "ulimits.nofile", "must not exceed"),
        ("ports: ['10.0.0.1:80:80']", "ports[0]", "its address"),
        ("ports: ['80-90:80-81']", "ports[0]", "ranges differ"),
        ("ports: [70000]", "ports[0]", "is no port"), ("network_mode: container:db", "network_mode", "cannot be kept"),
        ("network_mode: service:vpn", "network_mode", "no active service"),
        ("network_mode: service:web", "network_mode", "no other component"),
        ("depends_on: [cache]", "depends_on[0]", "no service"), ("env_file: a.env", "env_file", "no file a.env"),
        ("environment: [A: b]", "environment[0]", "without the dash"), ("user: ${A", "user", "write $$"),
        // The reader of our own form finds these, and they still name the compose file's place.
        ("working_dir: srv", "working_dir", "absolute path"),
        ("depends_on: [web]", "depends_on", "wait for each other"),
        ("environment: {MEGAM_X: 1}", "environment.MEGAM_X", "set by the agent"),
        ("x-megam: {cuont: 2}", "x-megam.cuont", "did you mean count?"),
        ("build: https://me:secret@example.com/a.git", "build", "a git URL without a login"),
    ])
    func aRefusalNamesItsKeyItsLineAndTheFix(line: String, key: String, fix: String) throws {
        let text =
            "volumes: {data: }\nservices:\n  db: {image: db, volumes: [data:/d]}\n  web:\n    image: a\n    \(line)\n"
        let error = try #require(throws: AssemblyFileError.self) { try translate(text).specification() }
        #expect(error.line == 6 && error.field == "services.web.\(key)" && error.text.contains(fix), "\(error)")
    }

    @Test(arguments: ["service:The_VPN", "container:tunnel"])
    func aServiceSharesANetworkOrHasNone(mode: String) throws {
        let file = try translate(
            """
            services:
              app: {image: a, network_mode: "\(mode)", container_name: application}
              The_VPN: {image: b, container_name: tunnel, ports: ["8080:80"]}
              batch: {image: c, network_mode: none, ports: ["80"]}
            """)
        let specification = try file.specification()
        let networks = specification.components.map { $0.container?.writtenNetwork }
        #expect(networks == ["component:the-vpn", "bridge", "none"] && specification.component("batch")?.ports == nil)
        #expect(try file.specificationOfConversion().components == specification.components)
    }

    @Test(arguments: [
        ("ports: ['80']", "ports", "belongs to vpn"), ("expose: [80]", "expose", "belongs to vpn"),
        ("networks: [default]", "networks", "remove one"), ("dns: [192.0.2.1]", "dns", "belongs to vpn"),
        ("hostname: own", "hostname", "belongs to vpn"), ("scale: 2", "network_mode", "the same count"),
    ])
    func aSharerHasNoNetworkSettingsOfItsOwn(keys: String, key: String, fix: String) throws {
        let text = "services:\n  vpn: {image: a}\n  app: {image: a, network_mode: 'service:vpn', \(keys)}\n"
        let error = try #require(throws: AssemblyFileError.self) { try translate(text).specification() }
        #expect(error.field == "services.app.\(key)" && error.text.contains(fix), "\(error)")
    }

    @Test func allRefusalsComeTogether() throws {
        let text = "models: {m: }\nservices:\n  a:\n    image: a\n    volumes: [v:/v]\n    uts: host\n"
        #expect(try translate(text).errors.map(\.field) == ["models", "services.a.volumes[0]", "services.a.uts"])
    }

    @Test func aWritableFolderIsAVolumeUnlessItIsCode() throws {
        let text = """
            services:
              web: {image: a, volumes: [./html:/www, ./data:/data, .:/app, /etc/localtime:/etc/localtime]}
              proxy: {image: a, volumes: ["./html/public:/srv:ro", /srv/media:/media]}
            """
        let components = try translate(text).specification().components
        let (web, proxy) = (components[0], components[1])
        #expect(web.volumes?.map { [$0.name, $0.holder] } == [["dir-html", "web"], ["dir-data", nil]])
        #expect(web.volumes?.map { $0.content != nil } == [true, false])
        #expect(web.container?.mounts?.map { $0.file ?? $0.nodePath } == [".", "/etc/localtime"])
        #expect(web.neededPermissions(assembly: "a").isEmpty)
        #expect(
            proxy.container?.mounts?.contains { $0.volume == "dir-html" && $0.file == "public" && $0.isWritable == nil }
                == true)
        // The empty volume keeps the service on the node whose path it writes.
        #expect(proxy.volumes?.map(\.name) == ["dir-html", "node-paths"])
        #expect(proxy.neededPermissions(assembly: "a").map(\.permission) == [.privileged])
    }

    @Test func aFileThatReleaseZeroThreeHasKeptIsReadAsItWasThen() throws {
        let text =
            "volumes: {data: }\nservices: {a: {image: a, hostname: h, volumes: [data:/d], depends_on: [b]}, b: {image: b}}"
        var around = ComposeFile.Surroundings()
        around.reading = 1
        let old = try ComposeFile(Array(text.utf8), file: "", name: "n", inputs: [:], in: around).specification()
            .components[0]
        #expect(
            old.container?.options == nil && old.container?.inherits == nil && old.awaitsStartOf == nil
                && old.volumes?[0].isNamed == nil)
        #expect(try translate(text).specification().components[0].container?.options?.hostname == "h")
    }

    @Test func filesThatIncludeOrExtendEachOtherEnd() {
        let files = [
            "a.yaml": "include: [b.yaml]\nservices: {x: {extends: {file: b.yaml, service: y}}}",
            "b.yaml": "include: [a.yaml]\nservices: {y: {image: y}}",
        ]
        let error = #expect(throws: AssemblyFileError.self) { try translate("include: [a.yaml]", files: files) }
        #expect(error?.text.contains("includes itself") == true)
    }

    @Test func aVolumeFollowsItsNameButNeverTakesAnotherComponentsOwn() throws {
        var specification = try translate(
            "volumes: {data: }\nservices: {new: {image: a, volumes: [data:/d]}, own: {image: a, volumes: [/data]}}"
        ).specification()
        specification.keepVolumes(of: ["data": ["own", "old"]])
        #expect(specification.components.map { $0.volumes?[0].holder } == ["old", nil])
    }

    @Test func noMessageQuotesAPasswordOfDotenv() throws {
        let text = "services: {a: {image: a, environment: [PASSWORD]}}"
        let file = try translate(text, files: [".env": "PASSWORD=abc$hunter"])
        #expect(file.warnings.map(\.field) == ["PASSWORD"] && !"\(file.warnings) \(file.outline)".contains("hunter"))
        for line in ["PASSWORD='hunter", "hunter two", "PASSWORD=${hunter", "PASSWORD='a'hunter"] {
            let error = try #require(throws: AssemblyFileError.self) { try translate(text, files: [".env": line]) }
            #expect(error.file == ".env" && error.line == 1 && !error.description.contains("hunter"))
        }
    }

    @Test func aliasesAndVariablesCannotGrowAFileWithoutLimit() {
        let aliases = (1...12).map { "x-\($0): &a\($0) [" + String(repeating: "*a\($0 - 1), ", count: 9) + "]\n" }
        #expect(throws: AssemblyFileError.self) { try translate("x-0: &a0 a\n" + aliases.joined() + "services:") }
        let doubling = "A=aaaaaaaa\n" + String(repeating: "A=$A$A$A$A\n", count: 40)
        #expect(throws: AssemblyFileError.self) {
            try translate("services: {a: {image: a}}", files: [".env": doubling])
        }
        let nested = "services: {a: {image: '" + String(repeating: "${A:-", count: 5_000) + "'}}"
        #expect(throws: AssemblyFileError.self) { try translate(nested).specification() }
    }

    @Test func onlyAFileWithServicesIsMeantAsCompose() {
        #expect(ComposeFile.isMeant(Array("services:\n  a: [".utf8)))
        #expect(!ComposeFile.isMeant(Array("name: services\ncomponents: {services: {command: a}}".utf8)))
    }

    /// A damaged file gives an error with a place, or a specification that its conversion gives too.
    @Test(arguments: 1...4 as ClosedRange<UInt64>) func damagedFilesAreReadOrRefused(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let splinters = [
            "$", "${", "}", ":-", ":?", "$$", "'", "\"", "\\", " ", "\n", ":", "-", "/", "=", "#", "*app", "[", "é",
            "\u{301}", "0", "..",
        ]
        func damaged(_ text: String) -> String {
            var scalars = Array(text.unicodeScalars)
            for _ in 0..<random.next(below: 3) {
                let start = random.next(below: scalars.count)
                let end = min(scalars.count - 1, start + random.next(below: 3))
                scalars.replaceSubrange(
                    start..<end, with: splinters[random.next(below: splinters.count)].unicodeScalars)
            }
            return String(String.UnicodeScalarView(scalars))
        }
        var accepted = 0
        for _ in 0..<120 {
            let (text, dotenv) = (damaged(shop), damaged(shopFiles[".env"] ?? ""))
            do {
                let file = try translate(text, files: shopFiles.merging([".env": dotenv]) { $1 })
                let components = try file.specification().components
                accepted += 1
                #expect((try? file.specificationOfConversion().components) == components, "\(text)\n\(dotenv)")
            } catch {
                // The translation itself must always be sound YAML.
                let error = error as? AssemblyFileError
                #expect(error != nil && (error?.field != "YAML" || error?.line != nil), "\(text)\n\(dotenv)")
            }
        }
        #expect(accepted > 10)
    }
}
