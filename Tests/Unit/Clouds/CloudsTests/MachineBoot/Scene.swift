import CloudModel
import Foundation
import Release
import Testing
import Yams

@testable import MachineBoot

/// A folder with an engine's packages, and a machine whose programs only record their arguments.
final class Scene {
    let root = NSTemporaryDirectory() + "boot-\(UUID().uuidString)"
    var packages: String { root + "/packages" }
    var machineFolder: String { root + "/machine" }

    init() throws {
        for folder in ["packages", "bin", "etc/default", "var/lib", "content/usr/bin"] {
            try FileManager.default.createDirectory(atPath: "\(root)/\(folder)", withIntermediateDirectories: true)
        }
        let record = #"printf '%s\n' "${0##*/}" "$@" >>"$ROOT/calls""#
        try write("cpu", "amd64\n")
        try program(
            "dpkg",
            #"""
            case $1 in --print-architecture) exec cat "$ROOT/cpu" ;; --compare-versions) exec /usr/bin/dpkg "$@" ;; esac
            \#(record)
            [ ! -e "$ROOT/lacks" ]
            """#)
        // Every package has the folder `content`.
        try write("content/usr/bin/gulp-setup", moved(ShellFile.setup.text()))
        try program("dpkg-deb", #"tar -C "$ROOT/content" -c ."#)
        // The packed copy of gulp-setup must stay in the scene's folders too.
        try program("gzip", #"PATH=/usr/bin:/bin gzip "$@" | sed -E "s,/(etc|var/lib|sys)/,$ROOT&,g""#)
        try program("gulp-join", #"\#(record); cat >"$ROOT/input"; [ -e "$ROOT/cut-off" ] || touch "$ROOT/joined""#)
        try program("journalctl", #"echo '{"level":"warn","msg":"not admitted yet","reason":"no route to host"}'"#)
        // The image has every package but those with a file `absent-NAME`. The mirror lacks those with `unknown-NAME`,
        // and one download fails for each line of `outages`.
        try program(
            "dpkg-query",
            #"""
            case $3 in
            *Version*) cat "$ROOT/version-$4" 2>/dev/null || echo 9 ;;
            *) [ -e "$ROOT/absent-$4" ] || echo installed ;;
            esac
            """#)
        try program("apt-cache", "echo '  Candidate: 9'")
        // Each line of `locks` is the answer to one look.
        try program("lslocks", #"head -n 1 "$ROOT/locks" && sed -i 1d "$ROOT/locks""#)
        try program("id", "echo 0")
        try program("megam", #"\#(record); printenv RESTIC_PASSWORD >>"$ROOT/password"; cat >>"$ROOT/megam-input""#)
        try program(
            "apt-get",
            #"""
            \#(record)
            for word; do [ ! -e "$ROOT/unknown-$word" ] || exit 100; done
            case "$*" in *--simulate* | *update) exit ;; esac
            if [ -s "$ROOT/outages" ]; then sed -i 1d "$ROOT/outages"; exit 100; fi
            for word; do rm -f "$ROOT/absent-$word"; done
            """#)
        try program("ip", "echo default via 10.0.0.1 dev ens3 proto dhcp")
        try program("podman", #"! cat "$ROOT/podman-error" 2>/dev/null"#)
        for name in ["systemctl", "gulpctl"] { try program(name, record) }
    }

    deinit { try? FileManager.default.removeItem(atPath: root) }

    private func program(_ name: String, _ text: String) throws {
        try write("bin/" + name, "#!/bin/sh\n\(text)\n")
        chmod("\(root)/bin/\(name)", 0o755)
    }

    func write(_ name: String, _ text: String) throws {
        try text.write(toFile: "\(root)/\(name)", atomically: false, encoding: .utf8)
    }

    func read(_ name: String) -> String { (try? String(contentsOfFile: "\(root)/\(name)", encoding: .utf8)) ?? "" }
    var keptFiles: [String] { ((try? FileManager.default.contentsOfDirectory(atPath: machineFolder)) ?? []).sorted() }

    @discardableResult
    func add(_ package: String, _ version: String = Release.version + "+git1", for architecture: String = "amd64")
        throws
        -> String
    {
        let name = "\(package)_\(version)_\(architecture).deb"
        try write("packages/" + name, String(repeating: name, count: 20_000))
        return name
    }

    private func moved(_ script: String) -> String {
        var script = script.replacingOccurrences(of: MachineBoot.standardFolder, with: machineFolder)
            .replacingOccurrences(of: "/var/lib/gulpd/cluster.json", with: root + "/joined")
        for folder in ["/etc/", "/var/lib/", "/sys/"] {
            script = script.replacingOccurrences(of: folder, with: root + folder)
        }
        return script
    }

    /// Runs a boot script in this scene's folders, and returns its own lines and whether it has succeeded.
    func run(_ script: String) async throws -> (lines: [String], succeeded: Bool) {
        try write("script", moved(script))
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/bin/sh")
        process.arguments = ["-c", #"cd "$ROOT" && sh -n script && sh -s <script >console 2>&1"#]
        process.environment = ["ROOT": root, "PATH": root + "/bin:/usr/bin:/bin"]
        let (ends, ending) = AsyncStream.makeStream(of: Int32.self)
        process.terminationHandler = { ending.yield($0.terminationStatus) }
        try process.run()
        let status = await ends.first { _ in true }
        return (MachineBoot.findings(inConsole: read("console")), status == 0)
    }
}

/// The fields of the user data, as a real parser reads them.
struct CloudConfig: Decodable {
    let hostname: String
    private let files: [[String: String]]
    let keys: [String]?

    private enum CodingKeys: String, CodingKey {
        case hostname
        case files = "write_files"
        case keys = "ssh_authorized_keys"
    }

    var script: String { files.first?["content"] ?? "" }

    static func read(_ text: String) throws -> Self {
        #expect(text.hasPrefix("#cloud-config\n") && text.utf8.count < 16 << 10)
        return try YAMLDecoder().decode(Self.self, from: text)
    }
}
