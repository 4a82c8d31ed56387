import CZlib
import Foundation

/// A log file that is set aside when it is full. One thread uses it.
///
/// Old files are named as etcd's are: `etcd.log` becomes `etcd-2026-01-31T23-59-59.000.log`, and `.gz` is added if it is
/// compressed. Only files with such a name are ever deleted.
struct LogFile: Sendable {
    /// The open file. The number stays the same across rotations.
    let descriptor: Int32
    private let path: [UInt8]
    private let rotation: LogSettings.Rotation?

    /// The parts of the path: the folder with its last slash, the name without its extension, and the extension with its dot.
    private let folder: [UInt8]
    private let stem: [UInt8]
    private let suffix: [UInt8]

    init(path: [UInt8], rotation: LogSettings.Rotation?) throws(LogFileError) {
        self.path = path
        self.rotation = rotation
        let nameStart = path.lastIndex(of: UInt8(ascii: "/")).map { $0 + 1 } ?? 0
        let dot = path[nameStart...].lastIndex(of: UInt8(ascii: ".")) ?? path.count
        folder = nameStart == 0 ? Array("./".utf8) : Array(path[..<nameStart])
        stem = Array(path[nameStart..<dot])
        suffix = Array(path[dot...])
        descriptor = Self.openForAppending(path, mode: rotation == nil ? 0o644 : 0o600)
        guard descriptor >= 0 else { throw LogFileError(path: path, reason: String(cString: strerror(errno))) }
    }

    private static func openForAppending(_ path: [UInt8], mode: mode_t) -> Int32 {
        open(path.cString, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, mode)
    }

    /// Starts a new file if this many bytes do not fit. If that fails, the log goes on in the full file.
    func makeRoom(for count: Int, now: Date = .now) {
        var status = stat()
        guard let rotation, fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            status.st_size > 0, Int(status.st_size) + count > rotation.maxBytes
        else { return }
        let old = unusedName(at: now)
        // If somebody has moved the file away, only a new one is needed.
        guard rename(path.cString, old.cString) == 0 || errno == ENOENT else { return }
        let fresh = Self.openForAppending(path, mode: status.st_mode & 0o777)
        guard fresh >= 0 else { return }
        dup2(fresh, descriptor)
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        close(fresh)
        if rotation.compresses { compress(old, mode: status.st_mode & 0o777) }
        removeOldFiles(rotation, now: now)
    }

    private func unusedName(at time: Date) -> [UInt8] {
        var milliseconds = Int(time.timeIntervalSince1970 * 1000)
        while true {
            let name = folder + stem + Array("-\(stamp(milliseconds))".utf8) + suffix
            if access(name.cString, F_OK) != 0, access((name + Self.gzipSuffix).cString, F_OK) != 0 { return name }
            milliseconds += 1
        }
    }

    private func stamp(_ milliseconds: Int) -> String {
        var seconds = milliseconds / 1000
        var parts = tm()
        _ = rotation?.usesLocalTime == true ? localtime_r(&seconds, &parts) : gmtime_r(&seconds, &parts)
        return String(
            format: "%04d-%02d-%02dT%02d-%02d-%02d.%03d", parts.tm_year + 1900, parts.tm_mon + 1, parts.tm_mday,
            parts.tm_hour, parts.tm_min, parts.tm_sec, Int32(milliseconds % 1000))
    }

    private static let gzipSuffix = Array(".gz".utf8)

    /// Replaces a file with its compressed form, or leaves it if that cannot be written.
    private func compress(_ name: [UInt8], mode: mode_t) {
        let source = open(name.cString, O_RDONLY | O_CLOEXEC)
        guard source >= 0 else { return }
        defer { close(source) }
        let packedName = (name + Self.gzipSuffix).cString
        let target = open(packedName, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        guard target >= 0 else { return }
        // Use the fastest level, because new lines wait meanwhile.
        guard let packed = gzdopen(target, "wb1") else {
            close(target)
            unlink(packedName)
            return
        }
        var chunk = [UInt8](repeating: 0, count: 1 << 16)
        var count: Int
        repeat {
            count = read(source, &chunk, chunk.count)
        } while count > 0 && gzwrite(packed, chunk, UInt32(count)) == count
        let isWhole = gzclose(packed) == Z_OK && count == 0
        unlink(isWhole ? name.cString : packedName)
    }

    private func removeOldFiles(_ rotation: LogSettings.Rotation, now: Date) {
        for (index, file) in oldFiles().sorted(by: { $0.time > $1.time }).enumerated() {
            let isSurplus = rotation.maxOldFiles.map { index >= $0 } ?? false
            let isExpired = rotation.maxAge.map { .seconds(now.timeIntervalSince(file.time)) > $0 } ?? false
            if isSurplus || isExpired { unlink((folder + file.name).cString) }
        }
    }

    private func oldFiles() -> [(name: [UInt8], time: Date)] {
        guard let directory = opendir(folder.cString) else { return [] }
        defer { closedir(directory) }
        var files: [(name: [UInt8], time: Date)] = []
        while let entry = readdir(directory) {
            guard let offset = MemoryLayout<dirent>.offset(of: \.d_name) else { break }
            let start = (UnsafeRawPointer(entry) + offset).assumingMemoryBound(to: CChar.self)
            let name = Array(UnsafeRawBufferPointer(start: start, count: strlen(start)))
            if let time = time(inName: name) { files.append((name, time)) }
        }
        return files
    }

    /// Returns the time in the name of an old file; nil for any other name.
    private func time(inName name: [UInt8]) -> Date? {
        guard name.starts(with: stem + [UInt8(ascii: "-")]) else { return nil }
        let rest = name.dropFirst(stem.count + 1)
        let shape = "0000-00-00T00-00-00.000".utf8
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        let stamp = rest.prefix(shape.count)
        guard stamp.map({ digits.contains($0) ? digits.lowerBound : $0 }).elementsEqual(shape),
            [suffix, suffix + Self.gzipSuffix].contains(Array(rest.dropFirst(shape.count)))
        else { return nil }
        let numbers = stamp.split { !digits.contains($0) }.map { Int32(String(decoding: $0, as: UTF8.self)) ?? 0 }
        var parts = tm()
        parts.tm_year = numbers[0] - 1900
        parts.tm_mon = numbers[1] - 1
        parts.tm_mday = numbers[2]
        parts.tm_hour = numbers[3]
        parts.tm_min = numbers[4]
        parts.tm_sec = numbers[5]
        parts.tm_isdst = -1
        let seconds = rotation?.usesLocalTime == true ? mktime(&parts) : timegm(&parts)
        return Date(timeIntervalSince1970: Double(seconds) + Double(numbers[6]) / 1000)
    }
}

extension [UInt8] {
    fileprivate var cString: [CChar] { map(CChar.init(bitPattern:)) + [0] }
}
