import Foundation
import HostPort
import Synchronization

/// The program that is measured.
public enum Contestant: String, CaseIterable, Sendable, Codable {
    case etcd, gulpd
}

/// Where the programs are.
public struct Programs: Sendable {
    public var etcd: String
    public var gulpd: String
    public init(etcd: String, gulpd: String) {
        self.etcd = etcd
        self.gulpd = gulpd
    }

    func path(of contestant: Contestant) -> String { contestant == .etcd ? etcd : gulpd }
}

/// The servers that run now. An interrupted measurement must not leave them running.
public enum RunningServers {
    private static let processes = Mutex<Set<pid_t>>([])

    static func began(_ process: pid_t) { _ = processes.withLock { $0.insert(process) } }
    static func ended(_ process: pid_t) { _ = processes.withLock { $0.remove(process) } }

    /// Installs handlers for SIGINT, SIGTERM and SIGHUP that kill the running servers and then exit.
    public static func endWithThisProcess() {
        for number in [SIGINT, SIGTERM, SIGHUP] {
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler {
                // This reference makes the handler retain `source`, which keeps the source alive until the process exits.
                defer { source.cancel() }
                processes.withLock { for process in $0 { kill(process, SIGKILL) } }
                _exit(128 + number)
            }
            source.resume()
        }
    }
}

/// One to seven members of one program on loopback, with their default settings, on fresh directories. They end with `stop`.
final class TestCluster {
    final class Member {
        fileprivate(set) var endpoint: Endpoint
        let peerPort: Int
        let name: String
        fileprivate(set) var process: Process?
        init(_ number: Int, endpoint: Endpoint, peerPort: Int) {
            name = "m\(number)"
            self.endpoint = endpoint
            self.peerPort = peerPort
        }
    }

    let contestant: Contestant
    let members: [Member]
    private let program: String
    private let quotaBytes: Int?
    private let directory: URL
    /// etcd 3.5.30 tells its status only to root.
    private var rootToken: String?

    /// - Parameters:
    ///   - quotaBytes: the space quota, for more data than either program allows by default.
    ///   - isSecure: with mutual TLS for clients and peers, and with logins on.
    init(
        _ contestant: Contestant, _ programs: Programs, members count: Int = 1, quotaBytes: Int? = nil,
        isSecure: Bool = false
    ) throws {
        self.quotaBytes = quotaBytes
        self.contestant = contestant
        program = programs.path(of: contestant)
        directory = FileManager.default.temporaryDirectory.appending(path: "gulp-bench-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        let ports = try FreePorts.find(2 * count)
        let certificates = isSecure ? try BenchCertificates(in: directory) : nil
        members = (0..<count).map {
            Member(
                $0 + 1, endpoint: Endpoint(port: ports[2 * $0], certificates: certificates), peerPort: ports[2 * $0 + 1]
            )
        }
        do {
            for member in members { try start(member) }
            for member in members { try awaitService(member) }
            if isSecure {
                let tokens = try BenchUser.enableLogins(on: LoadConnection(to: members[0].endpoint))
                for member in members { member.endpoint.token = tokens.user }
                rootToken = tokens.root
            }
        } catch {
            stop()
            throw error
        }
    }

    var endpoints: [Endpoint] { members.map(\.endpoint) }

    func dataDirectory(of member: Member) -> URL { directory.appending(path: member.name) }

    func start(_ member: Member) throws {
        let scheme = member.endpoint.certificates == nil ? "http" : "https"
        let process = Process()
        process.executableURL = URL(filePath: program)
        process.arguments = [
            "--name", member.name, "--data-dir", dataDirectory(of: member).path,
            "--listen-client-urls", "\(scheme)://127.0.0.1:\(member.endpoint.port)",
            "--advertise-client-urls", "\(scheme)://127.0.0.1:\(member.endpoint.port)",
            "--listen-peer-urls", "\(scheme)://127.0.0.1:\(member.peerPort)",
            "--initial-advertise-peer-urls", "\(scheme)://127.0.0.1:\(member.peerPort)",
            "--initial-cluster",
            members.map { "\($0.name)=\(scheme)://127.0.0.1:\($0.peerPort)" }.joined(separator: ","),
        ]
        process.arguments? += member.endpoint.certificates?.memberFlags ?? []
        if let quotaBytes { process.arguments?.append("--quota-backend-bytes=\(quotaBytes)") }
        let log = directory.appending(path: "\(member.name).log")
        if !FileManager.default.fileExists(atPath: log.path) {
            _ = FileManager.default.createFile(atPath: log.path, contents: nil)
        }
        let handle = try FileHandle(forWritingTo: log)
        try handle.seekToEnd()
        process.standardOutput = handle
        process.standardError = handle
        process.standardInput = FileHandle.nullDevice
        // Neither program is to take settings from here.
        process.environment = ["PATH": "/usr/bin:/bin"]
        try process.run()
        RunningServers.began(process.processIdentifier)
        member.process = process
    }

    /// Waits until the member answers a linearizable read, for which it needs a leader.
    /// - Returns: how long that took, in seconds.
    @discardableResult
    func awaitService(_ member: Member, seconds: Double = 300) throws -> Double {
        let start = now()
        var request = ProtoMessage()
        request.field(1, Array("ready?".utf8))
        while Double(now() - start) < seconds * 1e9 {
            guard member.process?.isRunning == true else {
                let log =
                    (try? String(contentsOf: directory.appending(path: "\(member.name).log"), encoding: .utf8)) ?? ""
                throw BenchError("\(contestant) \(member.name) ended: \(log.suffix(500))")
            }
            if let connection = try? LoadConnection(to: member.endpoint),
                (try? connection.call(.range, request, timeout: 10)) != nil
            {
                return Double(now() - start) / 1e9
            }
            usleep(2_000)
        }
        throw BenchError("\(contestant) \(member.name) does not serve within \(seconds) s")
    }

    func stop(_ member: Member, signal: Int32 = SIGTERM) {
        guard let process = member.process else { return }
        member.process = nil
        defer { RunningServers.ended(process.processIdentifier) }
        guard process.isRunning else { return }
        kill(process.processIdentifier, signal)
        let end = now() + 20_000_000_000
        while process.isRunning, now() < end { usleep(1_000) }
        if process.isRunning { kill(process.processIdentifier, SIGKILL) }
        process.waitUntilExit()
    }

    func stop() {
        for member in members { stop(member, signal: SIGKILL) }
        try? FileManager.default.removeItem(at: directory)
    }

    deinit { stop() }

    /// Returns the member's `StatusResponse`.
    func status(of member: Member) throws -> [UInt8] {
        var endpoint = member.endpoint
        endpoint.token = rootToken
        return try LoadConnection(to: endpoint).call(.status, ProtoMessage(), timeout: 30)
    }

    /// The member that leads, by what it says of itself.
    func leader() throws -> Member {
        for member in members where member.process != nil {
            guard let answer = try? status(of: member) else { continue }
            // StatusResponse: header 1 { member_id 2 }, leader 4.
            let leads = answer.withUnsafeBytes { answer in
                FieldSequence.part(1, in: answer).map {
                    FieldSequence.number(2, in: $0) == FieldSequence.number(4, in: answer)
                } ?? false
            }
            if leads { return member }
        }
        throw BenchError("no member of \(contestant) leads")
    }

    // MARK: What it takes

    /// Seconds of CPU time that the members have used.
    var processorSeconds: Double {
        let ticks = members.reduce(0.0) { sum, member in
            guard let process = member.process,
                let text = try? String(contentsOfFile: "/proc/\(process.processIdentifier)/stat", encoding: .utf8),
                let end = text.lastIndex(of: ")")
            else { return sum }
            // After the name: the state, and then utime and stime as the 12th and 13th.
            let fields = text[end...].split(separator: " ")
            return sum + (Double(fields[12]) ?? 0) + (Double(fields[13]) ?? 0)
        }
        return ticks / Double(sysconf(Int32(_SC_CLK_TCK)))
    }

    /// The largest member's resident memory in MiB: now, and at most since it began.
    var residentMebibytes: (now: Double, peak: Double) {
        members.reduce((0, 0)) { largest, member in
            guard let process = member.process,
                let text = try? String(contentsOfFile: "/proc/\(process.processIdentifier)/status", encoding: .utf8)
            else { return largest }
            func value(_ name: String) -> Double {
                let line = text.split(separator: "\n").first { $0.hasPrefix(name) }
                return line.flatMap { Double($0.split(whereSeparator: \.isWhitespace)[1]) }.map { $0 / 1024 } ?? 0
            }
            return (max(largest.now, value("VmRSS:")), max(largest.peak, value("VmHWM:")))
        }
    }

    /// A member's disk usage, in MiB.
    var diskMebibytes: Double {
        let files = FileManager.default.enumerator(atPath: dataDirectory(of: members[0]).path)
        var blocks = 0
        while let file = files?.nextObject() as? String {
            var facts = stat()
            if lstat(dataDirectory(of: members[0]).appending(path: file).path, &facts) == 0 {
                blocks += Int(facts.st_blocks)
            }
        }
        // A block is 512 bytes, whatever the file system's are.
        return Double(blocks) / 2048
    }

    /// Throws if an alarm stands: writes would have been refused, and no figure would count.
    func requireNoAlarm() throws {
        var request = ProtoMessage()
        request.field(1, 0 as UInt64)
        let answer = try LoadConnection(to: leader().endpoint).call(.alarm, request)
        if answer.withUnsafeBytes({ FieldSequence.part(2, in: $0) != nil }) {
            throw BenchError("\(contestant) has raised an alarm")
        }
    }

    /// The store's revision.
    func revision() throws -> Int64 {
        var request = ProtoMessage()
        request.field(1, Array("ready?".utf8))
        let answer = try LoadConnection(to: members[0].endpoint).call(.range, request)
        return answer.withUnsafeBytes { FieldSequence.revision(in: $0) }
    }
}
