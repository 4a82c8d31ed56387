import Glibc

/// A backup as its file's name describes it.
struct Backup: Equatable {
    /// Seconds since 1970.
    var time: Int
    var revision: Int64

    /// The end of the file's name, with the time in UTC: `20270131T235900Z-r42.db`.
    var name: String {
        var (seconds, parts) = (time, tm())
        gmtime_r(&seconds, &parts)
        var text = [UInt8](repeating: 0, count: 32)
        let count = strftime(&text, text.count, "%Y%m%dT%H%M%SZ", &parts)
        return String(decoding: text.prefix(count), as: UTF8.self) + "-r\(revision).db"
    }
}

extension Backup {
    /// Returns nil unless `name` is exactly the name of a backup.
    init?(name: Substring) {
        let numbers = name.split { !$0.isNumber }
        guard numbers.count == 3, let day = Int32(numbers[0]), let clock = Int32(numbers[1]),
            let revision = Int64(numbers[2])
        else { return nil }
        var parts = tm()
        parts.tm_year = day / 10_000 - 1900
        parts.tm_mon = day / 100 % 100 - 1
        parts.tm_mday = day % 100
        parts.tm_hour = clock / 10_000
        parts.tm_min = clock / 100 % 100
        parts.tm_sec = clock % 100
        self.init(time: timegm(&parts), revision: revision)
        guard self.name == name else { return nil }
    }
}
