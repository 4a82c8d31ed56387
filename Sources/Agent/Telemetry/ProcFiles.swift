import Glibc

/// Reads the small files of /proc into one buffer, and counts them.
final class ProcFiles {
    typealias Bytes = ArraySlice<UInt8>

    /// The fields of /proc/PID/stat that sampling needs.
    struct Status {
        var isGuard: Bool
        var parent: Int32
        /// The CPU time of the children that the process has waited for.
        var reapedSeconds: Double
        var threads: Int
        /// Tells the process from a later one with the same pid.
        var startTicks: Double
    }

    static let ticksPerSecond = Double(sysconf(Int32(_SC_CLK_TCK)))
    private static let pageBytes = Double(sysconf(Int32(_SC_PAGESIZE)))
    /// Traffic on these interfaces stays on the machine, or passes another interface too.
    private static let innerInterfaces = ["lo", "veth", "docker", "podman", "br-", "cni"]

    private(set) var filesRead = 0
    private var buffer = [UInt8](repeating: 0, count: 256 << 10)

    /// Returns a file's bytes. The caller drops them before the next call, or that call copies the buffer.
    func read(_ path: String) -> Bytes? {
        filesRead += 1
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var count = 0
        while true {
            let got = buffer.withUnsafeMutableBytes {
                Glibc.read(file, $0.baseAddress?.advanced(by: count), $0.count - count)
            }
            guard got >= 0 else { return nil }
            count += got
            // The kernel hands out nearly a page of whole lines at a time, so a much shorter read was the last.
            if got < 2_048 { return buffer[..<count] }
        }
    }

    /// Returns the first runs of digits as numbers.
    static func numbers(in bytes: Bytes?, most: Int) -> [Double] {
        var numbers: [Double] = []
        numbers.reserveCapacity(min(most, 20))
        var current: Double?
        for byte in bytes ?? [] {
            if byte &- UInt8(ascii: "0") < 10 {
                current = (current ?? 0) * 10 + Double(byte &- UInt8(ascii: "0"))
            } else if let number = current.take() {
                numbers.append(number)
                if numbers.count == most { break }
            }
        }
        if let current { numbers.append(current) }
        return numbers
    }

    func status(of pid: Int32) -> Status? {
        // A process chooses its own name, so only the last bracket ends it. Field 4 of proc(5) is the first number.
        guard let bytes = read("/proc/\(pid)/stat"), let end = bytes.lastIndex(of: UInt8(ascii: ")")) else {
            return nil
        }
        let fields = Self.numbers(in: bytes[end...], most: 19)
        guard fields.count == 19 else { return nil }
        return Status(
            isGuard: bytes[..<end].suffix(11).elementsEqual("(gulp-guard".utf8), parent: Int32(exactly: fields[0]) ?? 0,
            reapedSeconds: (fields[12] + fields[13]) / Self.ticksPerSecond, threads: Int(exactly: fields[16]) ?? 1,
            startTicks: fields[18])
    }

    /// Returns resident bytes: the anonymous ones, and those of files and shared memory.
    func memory(of pid: Int32) -> (own: Double, shared: Double) {
        let pages = Self.numbers(in: read("/proc/\(pid)/statm"), most: 3)
        return pages.count == 3 ? ((pages[1] - pages[2]) * Self.pageBytes, pages[2] * Self.pageBytes) : (0, 0)
    }

    /// Returns the bytes read from and written to storage, also by the children that the process has waited for.
    func disk(of pid: Int32) -> SIMD2<Double>? {
        let fields = Self.numbers(in: read("/proc/\(pid)/io"), most: 6)
        return fields.count == 6 ? SIMD2(fields[4], fields[5]) : nil
    }

    /// Returns the bytes received and sent in a process's network namespace.
    func network(of process: String) -> SIMD2<Double>? {
        read("/proc/\(process)/net/dev")?.split(separator: UInt8(ascii: "\n")).reduce(into: .zero) { sum, line in
            guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { return }
            let name = line.drop { $0 == UInt8(ascii: " ") }
            guard !Self.innerInterfaces.contains(where: { name.starts(with: $0.utf8) }) else { return }
            let fields = Self.numbers(in: line[colon...], most: 9)
            if fields.count == 9 { sum += SIMD2(fields[0], fields[8]) }
        }
    }

    /// Each namespace has its own inode for this file. Unlike `ns/net`, any user may look at it.
    func hasOwnNetwork(_ pid: Int32) -> Bool {
        var (own, other) = (stat(), stat())
        return stat("/proc/self/net/dev", &own) == 0 && stat("/proc/\(pid)/net/dev", &other) == 0
            && own.st_ino != other.st_ino
    }

    /// The kernel lists children by the thread that forked them.
    func children(of pid: Int32, threads: Int) -> [Int32] {
        (threads == 1 ? [pid] : self.threads(of: pid)).flatMap { thread in
            Self.numbers(in: read("/proc/\(pid)/task/\(thread)/children"), most: .max).compactMap { Int32(exactly: $0) }
        }
    }

    private func threads(of pid: Int32) -> [Int32] {
        guard let directory = opendir("/proc/\(pid)/task") else { return [] }
        defer { closedir(directory) }
        var threads: [Int32] = []
        while let entry = readdir(directory), let name = entry.pointer(to: \.d_name.0) {
            if case let thread = atoi(name), thread > 0 { threads.append(thread) }
        }
        return threads
    }

    /// Returns the CPU time of all threads of a process, by one system call and without a file.
    static func processorSeconds(of pid: Int32) -> Double? {
        var time = timespec()
        // clock_getcpuclockid(3) computes this id too, but spends a system call on checking it.
        guard pid > 0, clock_gettime((~pid << 3) | 2, &time) == 0 else { return nil }
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }
}
