#if canImport(Glibc)
    import Glibc
#endif

/// Reads this process's use of resources from the system.
package enum ProcessFacts {
    /// Resident and virtual memory in bytes.
    static var memory: (resident: Int, virtual: Int)? {
        let text = firstLine(of: "/proc/self/statm")
        let pages = text.split(separator: " ").prefix(2).compactMap { Int($0) }
        let pageSize = Int(sysconf(Int32(_SC_PAGESIZE)))
        return pages.count == 2 ? (pages[1] * pageSize, pages[0] * pageSize) : nil
    }

    /// The start of the process in whole seconds since 1970. It is read once, because a change looks like a restart.
    static let startTime: Double? = {
        // The program's name is in parentheses and may hold spaces. The 20th field after it is the start.
        let fields = firstLine(of: "/proc/self/stat").split(separator: ")").last?.split(separator: " ")
        guard let ticks = fields?.dropFirst(19).first.flatMap({ Double($0) }) else { return nil }
        let boot = seconds(on: CLOCK_REALTIME) - seconds(on: CLOCK_BOOTTIME)
        return (boot + ticks / Double(sysconf(Int32(_SC_CLK_TCK)))).rounded(.down)
    }()

    private static func seconds(on clock: clockid_t) -> Double {
        var time = timespec()
        clock_gettime(clock, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    private static func firstLine(of path: String) -> String {
        guard let file = fopen(path, "re") else { return "" }
        defer { fclose(file) }
        var line = [CChar](repeating: 0, count: 1_024)
        guard fgets(&line, Int32(line.count), file) != nil else { return "" }
        return String(decoding: line.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    static var openFiles: Int? {
        guard let directory = opendir("/proc/self/fd") else { return nil }
        defer { closedir(directory) }
        var count = 0
        while let entry = readdir(directory) {
            if entry.pointee.d_name.0 != CChar(UInt8(ascii: ".")) { count += 1 }
        }
        return count
    }

    package static var openFilesLimit: UInt? { limit(RLIMIT_NOFILE) }

    /// The limit in bytes; `UInt.max` if there is none.
    static var virtualMemoryLimit: UInt? { limit(RLIMIT_AS) }

    private static func limit(_ resource: __rlimit_resource) -> UInt? {
        var limit = rlimit()
        return getrlimit(__rlimit_resource_t(resource.rawValue), &limit) == 0 ? limit.rlim_cur : nil
    }

    /// The user and system CPU time, in seconds.
    static var processorSeconds: Double {
        var usage = rusage()
        guard getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &usage) == 0 else { return 0 }
        func seconds(_ time: timeval) -> Double { Double(time.tv_sec) + Double(time.tv_usec) / 1e6 }
        return seconds(usage.ru_utime) + seconds(usage.ru_stime)
    }
}
