import CloudModel
import Foundation
import HostPort
import LaunchModel
import Release
import SeededRandom
import TestSupport
import Testing

@testable import MachineBoot

@Suite(.serialized) struct BootScriptTests {
    private let scene: Scene
    private let url = "gulp://10.0.0.1:2379#worker.\(String(repeating: "5e", count: 32)).pin0"
    private let engineOption = "--container-engine=unix:///run/podman/podman.sock"

    init() throws { scene = try Scene() }

    private func serve() async throws -> HostAndPort {
        try await HostAndPort(
            host: "127.0.0.1", port: PackageServer.listen(at: "127.0.0.1", serving: PackageFolder(scene.packages)))
    }

    private func script(_ services: [MachineTemplate.Service] = [], from sources: PackageSources, patience: Int = 0)
        throws -> String
    {
        try BootScript(name: "p-1", zone: "a", labels: ["k": "v"], services: services, patienceSeconds: patience)
            .joining(url, packages: PackageFolder(scene.packages).packages(for: services), from: sources)
    }

    @Test func aWorkerTriesEachEngineAndNeedsNoMirror() async throws {
        let file = try scene.add("gulpd")
        try scene.add("gulpd", for: "arm64")
        let dead = HostAndPort(host: "127.0.0.1", port: try TestSupport.freePorts(1)[0])
        let result = try await scene.run(script(from: .engines([dead, serve()]), patience: 120))
        #expect(result.succeeded && result.lines.last == "megam-boot: joined the cluster")
        let calls =
            "dpkg --install ./\(file) systemctl --quiet enable --now podman.socket "
            + "gulp-join --name p-1 --zone a --labels k=v \(engineOption) - "
        #expect(scene.read("calls").replacingOccurrences(of: "\n", with: " ") == calls)
        #expect(scene.read("input") == url + "\n" && scene.keptFiles.isEmpty)
        #expect(scene.read("etc/default/gulpd").isEmpty)
    }

    @Test(arguments: ["podman", "restic", "haproxy"])
    func aToolThatTheMirrorLacksStopsNeitherTheOthersNorTheJoin(unknown: String) async throws {
        try scene.add("gulpd")
        let tools = ["podman", "restic", "haproxy"]
        for tool in tools { try scene.write("absent-" + tool, "yes") }
        try scene.write("unknown-" + unknown, "")
        let result = try await scene.run(script(from: .engines([serve()]), patience: 120))
        #expect(result.succeeded && result.lines.count == 2)
        #expect(result.lines.first?.hasPrefix("megam-warning: cannot install " + unknown) == true)
        #expect(tools.filter { !scene.read("absent-" + $0).isEmpty } == [unknown])
        #expect(scene.read("calls").contains(engineOption) == (unknown != "podman"))
    }

    @Test func aShortOutageOfTheMirrorCostsNoTool() async throws {
        try scene.add("gulpd")
        try scene.write("absent-podman", "yes")
        try scene.write("outages", "1\n2\n")
        let result = try await scene.run(script(from: .engines([serve()]), patience: 900))
        #expect(result.lines == ["megam-boot: joined the cluster"] && scene.read("calls").contains(engineOption))
    }

    @Test func aWaitForTheLockIsAStepAndAnOldToolIsAWarning() async throws {
        try scene.add("gulpd")
        try scene.write("locks", "/var/lib/dpkg/lock-frontend unattended-upgr 7\n")
        try scene.write("version-haproxy", "1:2.4.22-1")
        let result = try await scene.run(script(from: .engines([serve()]), patience: 120))
        #expect(result.lines.first == "megam-warning: haproxy 1:2.4.22-1 is too old; install 2.6 or later")
        #expect(result.succeeded && result.lines.count == 2)
        #expect(scene.read("console").contains("\nmegam-step: waiting for unattended-upgr (process 7), which has"))
    }

    @Test func packagesOfTheFormerReleaseAreSetUpByACopyThatFitsTheUserData() async throws {
        let services = MachineTemplate.Service.allCases
        let engines = try await PackageSources.engines(Array(repeating: serve(), count: 6))
        func userData(_ version: String) throws -> UserData {
            for package in PackageFile.packages(for: services) {
                for architecture in ["amd64", "arm64"] { try scene.add(package, version, for: architecture) }
            }
            try scene.write("packages/BUILD", version)
            let keys = (0..<100).map { "ssh-ed25519 \(String(repeating: "A", count: 68)) person\($0)@example.org" }
            return try UserData(hostName: "m", script: script(services, from: engines, patience: 120), sshKeys: keys)
        }
        let today = try userData(Release.version + "+git20270101.120000.12345678")
        let former = try userData("0.4.0+git20260101.120000.12345678")
        #expect(today.omittedKeys <= 40 && former.omittedKeys <= 90)

        try FileManager.default.removeItem(atPath: scene.root + "/content/usr/bin/gulp-setup")
        try scene.write("etc/default/gulpd-join", "GULPD_AGENT_LISTEN_ADDRESS=10.0.0.7:2390\n")
        #expect(try await scene.run(CloudConfig.read(today.text).script).lines.last?.contains("no gulp-setup") == true)
        #expect(try await scene.run(CloudConfig.read(former.text).script).succeeded)
        #expect(scene.read("calls").contains(engineOption))
        #expect(scene.read("etc/containers/containers.conf.d/00-megam.conf").contains("service_timeout=0"))
        #expect(scene.read("etc/default/megam-analytics").contains("--listen 10.0.0.7:9010"))
    }

    @Test func aServerRestoresABackupAndItsValuesStayText() async throws {
        try FileManager.default.createSymbolicLink(atPath: scene.machineFolder, withDestinationPath: scene.packages)
        try scene.add("gulpd")
        let text = "a 'b' \"$(c)\" `d` \\e"
        var founding = Founding(voters: 3)
        founding.backup = Founding.Backup(
            repository: "s3:x", snapshot: "abc", recoveryKey: text, accessKey: "a", secretKey: "s", region: nil)
        founding.gatewaySettings = ["MEGAM_GATEWAY_PUBLIC_URL=https://a", "MEGAM_GATEWAY_BEHIND_DOORS=true"]
        founding.handover = text
        founding.onlyFetches = true
        let server = ServerBoot(name: "s", address: "10.0.0.7", isVoter: false, patienceSeconds: 120)
        #expect(try await scene.run(server.founding(founding)).succeeded)
        #expect(scene.read("password") == "\(text)\n\(text)\n" && !scene.read("calls").contains("join-url"))
        #expect(!scene.read("calls").contains("dpkg\n--install") && scene.read("calls").contains("restore\nabc\n"))

        founding.onlyFetches = false
        try scene.write("etc/default/megam-gateway", "OWN=1")
        for _ in 1...2 { #expect(try await scene.run(server.founding(founding)).succeeded) }
        let settings = ["OWN=1"] + founding.gatewaySettings + [""]
        #expect(scene.read("etc/default/megam-gateway") == settings.joined(separator: "\n"))
        #expect(scene.read("megam-input") == text + text && scene.read("calls").contains("revive\n--machine\ns\n"))
        #expect(!scene.read("calls").contains("--size"))
    }

    @Test func aNodeWhosePodmanFailsClaimsNoContainers() async throws {
        try scene.add("gulpd")
        try scene.write("podman-error", "no overlay")
        let result = try await scene.run(script(from: .engines([serve()]), patience: 120))
        #expect(result.succeeded && result.lines.first?.hasSuffix("cannot run containers: no overlay") == true)
        #expect(!scene.read("calls").contains(engineOption))
    }

    @Test func aVoterBacksTheStoreUpAndGetsVirshOnlyInLibvirt() async throws {
        for package in ["gulpd", "megam"] { try scene.add(package) }
        try scene.write("absent-libvirt-clients", "yes")
        let packages = try PackageFolder(scene.packages).packages(for: [.engine])
        for cloud in [Cloud.Kind.ec2, .libvirt] {
            let voter = BootScript(
                name: "v", labels: [:], services: [.engine], patienceSeconds: 120, mayVote: true, cloud: cloud)
            #expect(try await scene.run(voter.joining(url, packages: packages, from: .engines([serve()]))).succeeded)
            #expect(scene.read("absent-libvirt-clients").isEmpty == (cloud == .libvirt))
        }
        let settings = "GULPD_BACKUP_DIR=/var/backups/gulpd\nGULPD_BACKUP_INTERVAL=6h\nGULPD_BACKUP_KEEP=4\n"
        #expect(scene.read("etc/default/gulpd") == settings)
    }

    @Test(arguments: [false, true])
    func onlyAVoterGetsGit(mayVote: Bool) async throws {
        try scene.add("gulpd")
        let tools = ["git", "git-lfs", "openssh-client"]
        for tool in tools { try scene.write("absent-" + tool, "yes") }
        let packages = try PackageFolder(scene.packages).packages(for: [])
        let machine = BootScript(name: "m", labels: [:], services: [], patienceSeconds: 120, mayVote: mayVote)
        #expect(try await scene.run(machine.joining(url, packages: packages, from: .engines([serve()]))).succeeded)
        let installed = tools.filter { scene.read("absent-" + $0).isEmpty }
        #expect(installed == (mayVote ? tools : []))
    }

    @Test func anEngineKeepsAllPackagesAndAptBringsMissingDependencies() async throws {
        let files = try [scene.add("gulpd"), scene.add("gulpd", for: "arm64"), scene.add("megam")]
        try scene.write("lacks", "")
        #expect(try await scene.run(script([.engine], from: .engines([serve()]), patience: 120)).succeeded)
        #expect(try PackageFolder(scene.machineFolder).packages(for: [.engine]).map(\.name) == files)
        let calls = scene.read("calls")
        #expect(calls.contains("--no-remove\ninstall\n./\(files[0])\n./\(files[2])\n"))
        #expect(calls.hasSuffix("enable\n--now\nmegamd\n"))
    }

    @Test(arguments: ["amd64", "arm64"], [false, true])
    func aMachineFetchesAndInstallsOnlyItsOwnPackages(architecture: String, isFromURL: Bool) async throws {
        for built in ["amd64", "arm64"] { try scene.add("gulpd", for: built) }
        try scene.write("cpu", architecture + "\n")
        let address = try await serve()
        let sources: PackageSources = isFromURL ? .url("http://\(address)/") : .engines([address])
        let result = try await scene.run(script(from: sources, patience: 120))
        let own = "gulpd_\(Release.version)+git1_\(architecture).deb"
        let other = architecture == "amd64" ? "arm64" : "amd64"
        #expect(result.succeeded && scene.read("calls").hasPrefix("dpkg\n--install\n./\(own)\nsystemctl\n"))
        #expect(scene.read("console").contains("fetching \(own)") && !scene.read("console").contains(other))
    }

    @Test func aPoolsMachineIsRefusedUntilTheFolderHasAllItsPackages() throws {
        var template = MachineTemplate(size: "t4g.small", image: "i")
        template.services = [.engine]
        let machine = PoolMachine(
            name: "web-1", pool: "web", cloud: "c", zone: "a", template: template, purpose: .init(.minimum), at: .now)
        let folder = PackageFolder(scene.packages)
        for name in ["gulpd", "megam"] { try scene.add(name) }
        try scene.add("gulpd", for: "arm64")
        let error = #expect(throws: CloudError.self) { try folder.packages(of: machine, architecture: "arm64") }
        let detail = "the size t4g.small of the pool web needs packages for arm64, which \(scene.packages) lacks"
        #expect(error?.detail == detail)
        #expect(error?.advice?.hasPrefix("copy megam_\(Release.version)+git1_arm64.deb there") == true)
        #expect(try folder.packages(of: machine, architecture: "amd64").count == 3)
        #expect(try folder.packages(of: machine, architecture: nil).count == 3)
        try scene.add("megam", for: "arm64")
        #expect(try folder.packages(of: machine, architecture: "arm64").count == 4)
    }

    @Test func aFounderAndItsSuccessorsTakeThePackagesFromAURL() async throws {
        for package in ["gulpd", "megam"] { try scene.add(package) }
        let source = "http://\(try await serve())/"
        #expect(try await scene.run(script([.engine], from: .url(source), patience: 120)).succeeded)
        let kept = PackageFolder(scene.machineFolder)
        #expect(try kept.url() == source && scene.keptFiles == ["SHA256SUMS", "URL"])
        #expect(try kept.packages(for: [.engine]) == PackageFolder(scene.packages).packages(for: [.engine]))

        let founding = try MachineBoot.foundingScript(
            name: "f", pool: "voters", zone: "no zone", template: MachineTemplate(size: "s", image: "i"),
            founding: Founding(voters: 3))
        #expect(try await scene.run(founding).lines.last == "megam-boot: founded the cluster")
        #expect(
            scene.read("calls").contains(
                "--name\nf\n--labels\nmegam.pool=voters\n\(engineOption)\n--found\n--size\n3\n"))
    }

    @Test func eachFailureIsOneLineWithTheNextStep() async throws {
        func failure(_ script: String) async throws -> String {
            let result = try await scene.run(script)
            #expect(!result.succeeded && result.lines.count == 1 && !scene.read("console").contains("5e5e5e"))
            return result.lines.joined()
        }
        let engine = PackageSources.engines([try await serve()])
        try scene.add("gulpd", for: "arm64")
        #expect(try await failure(script(from: engine)).contains("p-1 finds no package gulpd for amd64; put one into"))
        let file = try scene.add("gulpd")
        let dead = PackageSources.url("http://127.0.0.1:\(try TestSupport.freePorts(1)[0])/")
        #expect(try await failure(script(from: dead)).contains("refused)); let this machine reach that address"))
        let outdated = try script(from: engine)
        try scene.write("packages/" + file, "another")
        #expect(try await failure(outdated).contains("has the wrong digest"))
        #expect(scene.read("calls").isEmpty && scene.keptFiles.isEmpty)
        try scene.write("cut-off", "")
        #expect(try await failure(script(from: engine)).contains("gulp://10.0.0.1:2379 (no route to host); let this"))
    }

    @Test func theServerHasNothingButPackages() async throws {
        let file = try scene.add("gulpd")
        for name in ["packages/notes", "gulpd_1_amd64.deb"] { try scene.write(name, "private") }
        let paths = ["", "notes", "../gulpd_1_amd64.deb", "..%2Fgulpd_1_amd64.deb", "gulpd_%00_a.deb", "%", file]
        let address = try await serve()
        let urls = paths.map { "http://\(address)/\($0)".quotedForShell }.joined(separator: " ")
        let curl = "curl --silent --path-as-is --output /dev/null --write-out '%{http_code} '"
        let result = try await scene.run("for url in \(urls); do \(curl) $url; done; \(curl) -X PUT $url")
        #expect(result.lines == ["404 404 404 404 404 404 200 405 "])
    }

    @Test func oneAddressGetsEightConnectionsAndMayBreakThemOff() async throws {
        let (file, address) = try await (scene.add("gulpd"), serve())
        let client = """
            import socket
            def connect():
                return socket.create_connection(("127.0.0.1", \(address.port)))
            def ask(connection):
                try:
                    connection.sendall(b"GET /\(file) HTTP/1.1\\r\\n\\r\\n")
                    return connection.recv(1)
                except OSError:
                    return b""
            idle = [connect() for _ in range(8)]
            print(ask(connect()))
            del idle
            for _ in range(50):
                while not ask(connect()): pass
            print("served")
            """
        #expect(try await scene.run("timeout 120 python3 -c " + client.quotedForShell).lines == ["b''", "served"])
    }

    @Test func theNewestBuildOfThisReleaseIsChosen() throws {
        let folder = PackageFolder(scene.packages)
        try scene.add("gulpd", "0.2.0")
        try scene.add("gulpd-dbgsym")
        let error = #expect(throws: CloudError.self) { try folder.packages(for: []) }
        #expect(error?.detail == "\(scene.packages) has no package gulpd of release \(Release.version), only 0.2.0")
        try scene.add("gulpd", Release.version + "+git9")
        try scene.add("gulpd", Release.version + "1")
        let newest = try scene.add("gulpd", Release.version + "+git10")
        #expect(try folder.packages(for: []).map(\.name) == [newest])
        try scene.write("packages/" + newest, "abc")
        #expect(try folder.packages(for: []).first?.sha256.hasPrefix("ba7816bf") == true)
        #expect(throws: CloudError.self) { try folder.packages(for: [.gateway]) }
        try scene.write("packages/URL", "https://example.org/$(reboot)/")
        #expect(throws: CloudError.self) { try folder.url() }
    }

    @Test func usersTextStaysText() async throws {
        var random = SplitMix64(seed: 30)
        let pieces = [
            "'", "\"", "\\", "$(echo x)", "`", "\n", "\r", ": ", " #", "{{", "é", "\u{301}", "\u{2028}", "😀", "a",
        ]
        let texts = (0..<200).map { _ in (0..<6).compactMap { _ in pieces.randomElement(using: &random) }.joined() }
        for text in texts {
            let read = try CloudConfig.read(UserData(hostName: text, script: text, sshKeys: [text]).text)
            #expect(read.hostname == text && read.script == text)
            #expect(read.keys == (text.contains(where: \.isNewline) ? nil : [text]))
            guard text != "aaaaaa" else { continue }
            #expect(throws: CloudError.self) { try MachineBoot.check(labels: ["key": text]) }
        }
        _ = try await scene.run("printf '%s|' " + texts.map(\.quotedForShell).joined(separator: " "))
        #expect(scene.read("console") == texts.map { $0 + "|" }.joined())
    }

    @Test func keysThatDoNotFitAreCounted() throws {
        let keys = (0..<40).map { "ssh-rsa \(String(repeating: "A", count: 700)) \($0)" }
        let data = try UserData(hostName: "m", script: "true", sshKeys: keys + keys)
        #expect(try CloudConfig.read(data.text).keys == Array(keys.dropLast(data.omittedKeys)))
        #expect((1...20).contains(data.omittedKeys))
    }
}
