import AtomicFiles
import Foundation
import LaunchModel

/// A folder of records in the user's configuration, which only that user can read.
struct KeptFiles<Value: Record> {
    let folder: String

    init(_ kind: String, _ environment: [String: String]) throws {
        guard let login = LoginFile(environment) else {
            throw CommandFailure(.usage, "there is no place to keep \(kind); set HOME or XDG_CONFIG_HOME")
        }
        folder = URL(fileURLWithPath: login.path).deletingLastPathComponent().path + "/\(kind)"
    }

    func path(_ name: String, _ ending: String = "json") throws -> String {
        let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
        guard isPlain, (1...100).contains(name.count), !name.hasPrefix(".") else {
            throw CommandFailure(.usage, "\"\(printable(name))\" is no name; give lower-case letters, digits and '-'")
        }
        return "\(folder)/\(name).\(ending)"
    }

    func read(_ name: String) throws -> Value? {
        let path = try path(name)
        if access(path, F_OK) != 0, errno == ENOENT { return nil }
        guard let bytes = FileManager.default.contents(atPath: path), let value = try? Value(json: Array(bytes)) else {
            throw CommandFailure(.failed, "\(path) cannot be read; repair it, or move it away")
        }
        return value
    }

    /// Returns the records by their names.
    func list() throws -> [Value] {
        let files = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        let names = files.filter { $0.hasSuffix(".json") && !$0.hasPrefix(".") }.map { String($0.dropLast(5)) }
        return try names.sorted().compactMap(read)
    }

    func write(_ bytes: [UInt8], to path: String) throws {
        makeFolder()
        do { try AtomicFile.replace(path, with: bytes, isDurable: true) } catch {
            throw CommandFailure(.failed, "\(error); XDG_CONFIG_HOME names another place")
        }
    }

    func remove(_ name: String, _ ending: String = "json") throws {
        let path = try path(name, ending)
        guard unlink(path) != 0, errno != ENOENT else { return }
        throw CommandFailure(.failed, "\(path) cannot be deleted: \(String(cString: strerror(errno)))")
    }

    func makeFolder() {
        try? FileManager.default.createDirectory(
            atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    }
}
