import ChildProcess
import ClusterPlanning
import Foundation
import HostPort
import LaunchModel
import MachineBoot

/// Looks at servers before anything is installed on them. It leaves nothing behind but a listener, for at most two minutes.
struct ServerInspector: Sendable {
    private static let unit = "megam-probe"
    private static let units = "\(unit) \(unit)-udp"
    /// The listener for datagrams writes them there. The folder ends with its unit.
    private static let datagrams = "/run/\(unit)/datagrams"

    /// The bridges of containers and VMs are left out, as `gulp-join` leaves them out.
    private static let questions = #"""
        set +e
        fact() { printf '\#(ServerFacts.mark) %s %s\n' "$1" "$2"; }
        systemctl stop \#(units) 2>/dev/null
        fact system "$(. /etc/os-release && echo "$ID $VERSION_ID")"
        fact architecture "$(dpkg --print-architecture)"
        [ ! -d /run/systemd/system ] || fact init systemd
        fact time "$(date +%s)"
        fact host "$(uname -n)"
        fact boot "$(cat /proc/sys/kernel/random/boot_id)"
        fact free-kib "$(df -k --output=avail /var/lib | tail -n 1 | tr -d ' ')"
        fact memory-kib "$(awk '/^MemTotal:/ { print $2 }' /proc/meminfo)"
        [ ! -e \#(ServerScripts.markFile) ] || fact cluster "$(cat \#(ServerScripts.markFile))"
        for path in /etc/default/gulpd-join \#(ServerScripts.dataFolders); do
            [ -z "$(ls -A $path 2>/dev/null | grep -vx lost+found)" ] || fact data $path
        done
        ip -o address show up scope global |
            awk '!/ temporary / && $2 !~ /^(lo$|docker|podman|virbr|lx[cd]br|cni|br-[0-9a-f]+$)/ { sub("/.*", "", $4); print "\#(ServerFacts.mark) address", $4 }'
        ss -Hltnp | awk '{ sub(".*:", "", $4); split($6, user, "\""); print "\#(ServerFacts.mark) port", $4, user[2] }'
        ss -Hlunp | awk '{ sub(".*:", "", $4); split($6, user, "\""); print "\#(ServerFacts.mark) port", $4 "/udp", user[2] }'
        """#

    let shell: SecureShell
    let jump: String?

    /// Returns the records of new servers.
    ///
    /// - Parameter members: the servers of the cluster that they must reach.
    /// - Throws: ``ServerSurvey/Unfit`` with all that is wrong.
    func inspect(
        _ destinations: [String], for record: ClusterRecord, joining members: [Server], asVoters: Bool,
        architectures: [String]
    ) async throws -> [Server] {
        let answers = await onEach(destinations) { destination throws(BuildProblem) in try await describe(destination)
        }
        let complaints = Self.complaints(destinations, answers)
        let facts = answers.compactMap { try? $0.get() }
        let survey: ServerSurvey
        do {
            survey = try ServerSurvey(
                facts, for: record, joining: members, asVoters: asVoters, architectures: architectures)
        } catch {
            throw ServerSurvey.Unfit(complaints + error.complaints)
        }
        guard complaints.isEmpty else { throw ServerSurvey.Unfit(complaints) }
        return try await survey.servers(after: reached(survey.probes, of: destinations, areVoters: asVoters))
    }

    /// Lets the new servers listen, and returns the probes that got through.
    private func reached(_ probes: [ServerSurvey.Probe], of destinations: [String], areVoters: Bool) async throws
        -> Set<ServerSurvey.Probe>
    {
        guard !probes.isEmpty else { return [] }
        let secret = String(UInt64.random(in: .min ... .max), radix: 36)
        let words = Dictionary(destinations.enumerated().map { ($1, "\(secret)-\($0)") }) { first, _ in first }
        let started = await onEach(destinations) { destination throws(BuildProblem) in
            try await listen(
                on: destination, at: ServerFacts.ports(ofVoter: areVoters), saying: words[destination] ?? "")
        }
        let origins = Set(probes.map(\.from)).sorted()
        let connected = await onEach(origins) { origin throws(BuildProblem) in
            try await attempt(probes, from: origin, expecting: words)
        }
        let received = await onEach(destinations) { destination throws(BuildProblem) in
            try await remote(destination).run(
                "end the listeners", "cat \(Self.datagrams) 2>/dev/null || true; systemctl stop \(Self.units)")
        }
        let complaints = Self.complaints(destinations, started) + Self.complaints(origins, connected)
        guard complaints.isEmpty else { throw ServerSurvey.Unfit(complaints) }
        let lines = Set((connected + received).flatMap { ((try? $0.get()) ?? "").split(separator: "\n") })
        return Set(probes.enumerated().filter { lines.contains("reached \($0.offset)") }.map(\.element))
    }

    private func target(_ destination: String) -> ShellTarget {
        ShellTarget(server: destination, at: destination, jump: jump)
    }

    private func remote(_ destination: String) -> RemoteShell { RemoteShell(target(destination), shell) }

    private static func complaints<Value>(_ destinations: [String], _ results: [Result<Value, BuildProblem>])
        -> [String]
    {
        zip(destinations, results).compactMap { destination, result in
            guard case .failure(let problem) = result else { return nil }
            return "\(destination): " + ([problem.onServer] + problem.output.suffix(3)).joined(separator: "; ")
        }
    }

    private func describe(_ destination: String) async throws(BuildProblem) -> ServerFacts {
        let before = Int(Date().timeIntervalSince1970)
        let answer = try await remote(destination).run("describe itself", Self.questions)
        var facts = ServerFacts(
            of: destination, answer: answer, asked: before...max(before, Int(Date().timeIntervalSince1970) + 1))
        facts.dialled = try await dialledAddress(of: destination)
        return facts
    }

    /// `ssh -G` prints the settings for a destination, and connects to nothing.
    private func dialledAddress(of destination: String) async throws(BuildProblem) -> String? {
        func lines(_ program: String, _ arguments: [String]) async -> [[String]] {
            let output = await ChildProcess(program, arguments, environment: shell.environment).run().output
            return String(decoding: output, as: UTF8.self).split(separator: "\n").map {
                $0.split(separator: " ").map(String.init)
            }
        }
        let settings = await lines("ssh", ["-G"] + (try shell.arguments(ofServer: target(destination))))
        guard !settings.contains(where: { ["proxyjump", "proxycommand"].contains($0.first) }),
            let host = settings.first(where: { $0.first == "hostname" })?.last
        else { return nil }
        if IPNetwork.isAddress(host) { return host }
        let addresses = await lines("getent", ["ahosts", "--", host]).compactMap(\.first)
        return addresses.first { !$0.contains(":") } ?? addresses.first
    }

    private func listen(on destination: String, at ports: [Int], saying word: String) async throws(BuildProblem) {
        let script = """
            systemd-run --quiet --collect --unit=\(Self.unit) --property=RuntimeMaxSec=120 \\
                systemd-socket-activate --accept --inetd \(ports.map { "--listen=\($0)" }.joined(separator: " ")) /bin/echo \(word)
            systemd-run --quiet --collect --unit=\(Self.unit)-udp --property=RuntimeMaxSec=120 --property=RuntimeDirectory=\(Self.unit) \\
                systemd-socket-activate --datagram --listen=\(NetworkSettings.port) /bin/sh -c 'exec dd bs=64 count=10000 of=\(Self.datagrams) <&3'
            for _ in $(seq 100); do
                [ -z "$(ss -Hltn sport = :\(ports.last ?? 0))" ] || [ -z "$(ss -Hlun sport = :\(NetworkSettings.port))" ] || exit 0
                sleep 0.1
            done
            journalctl --unit=\(Self.unit) --output=cat --lines=3
            exit 1
            """
        try await remote(destination).run("open its ports for a test", script)
    }

    /// Tries the probes of one origin. The result has a line `reached INDEX` for each connection, and a datagram carries that line.
    ///
    /// - Parameter words: the answers of the new servers, by destination.
    private func attempt(_ probes: [ServerSurvey.Probe], from origin: String, expecting words: [String: String])
        async throws(BuildProblem) -> String
    {
        let connect =
            #"exec 3<>"/dev/tcp/$1/$2" && { [ -z "$3" ] || { read -r -n 64 word <&3 && [ "$word" = "$3" ]; }; } && echo "reached $0""#
        let send = #"for _ in 1 2 3; do echo "reached $0" >"/dev/udp/$1/$2"; sleep 0.3; done"#
        let calls = probes.enumerated().filter { $0.element.from == origin }.map { index, probe in
            let arguments = [
                "\(index)", probe.address, "\(probe.port)", probe.expectsAnswer ? words[probe.to] ?? "" : "",
            ]
            return "timeout 10 bash -c \"$\(probe.isUDP ? "send" : "connect")\" "
                + arguments.map(\.quotedForShell).joined(separator: " ") + " 2>/dev/null </dev/null &"
        }
        let script = ["connect=\(connect.quotedForShell)", "send=\(send.quotedForShell)"] + calls + ["wait"]
        return try await remote(origin).run(
            "try the other servers' ports", "sh -s", input: Array(script.joined(separator: "\n").utf8))
    }
}

/// Works on all items at once, and returns the results in their order. One failure does not end the others' work.
func onEach<Item: Sendable, Value: Sendable>(
    _ items: [Item], _ work: @escaping @Sendable (Item) async throws(BuildProblem) -> Value
) async
    -> [Result<Value, BuildProblem>]
{
    await withTaskGroup(of: (Int, Result<Value, BuildProblem>).self) { group in
        for (index, item) in items.enumerated() {
            group.addTask {
                do throws(BuildProblem) { return (index, .success(try await work(item))) } catch {
                    return (index, .failure(error))
                }
            }
        }
        var results: [(Int, Result<Value, BuildProblem>)] = []
        for await result in group { results.append(result) }
        return results.sorted { $0.0 < $1.0 }.map(\.1)
    }
}

extension BuildProblem {
    /// The sentence for a person's own server, where the advice about images and cloud-init would mislead.
    package var onServer: String {
        switch kind {
        case .unreachable:
            "SSH has failed (\(detail)); log in once by ssh to accept its host key, and put your key into an agent"
        case .command: "it has failed to \(detail)"
        default: description
        }
    }
}
