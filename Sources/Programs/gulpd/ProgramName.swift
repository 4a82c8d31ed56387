import CLazyLibraries
import Foundation

/// The names of this file. cluster/build/swiftpm and the packages make them as hard links.
enum ProgramName: String, CaseIterable {
    case gulpd
    case gulpctl
    case engine = "megamd"
    case gateway = "megam-gateway"
    case analytics = "megam-analytics"
    /// It comes last, because the services' names contain it.
    case megam

    /// The file's name decides, so a symlink of any name works, and so does a copy `megam-0.6`. The command's first word
    /// serves where /proc is not mounted.
    static var own: ProgramName? {
        var file = [UInt8](repeating: 0, count: Int(PATH_MAX))
        let length = readlink("/proc/self/exe", &file, file.count)
        return ProgramName(path: String(decoding: file.prefix(max(length, 0)), as: UTF8.self))
            ?? CommandLine.arguments.first.flatMap(ProgramName.init(path:))
    }

    private init?(path: String) {
        let file = Array(path.utf8.reversed().prefix { $0 != UInt8(ascii: "/") }.reversed())
        func contains(_ word: String) -> Bool { file.indices.contains { file[$0...].starts(with: word.utf8) } }
        if let name = Self.allCases.first(where: { contains($0.rawValue) }) {
            self = name
        } else if contains("etcd") {
            // People put our programs in the place of etcd's.
            self = contains("etcdctl") || contains("etcdutl") ? .gulpctl : .gulpd
        } else {
            return nil
        }
    }

    /// A service loads its libraries at the start, because a later attempt could fail for lack of descriptors, and end it. A gateway
    /// that uses PostgreSQL calls libpq at its start anyway. The package's `control` file names the same libraries.
    func loadLibraries() {
        let libraries: [lazy_library] =
            switch self {
            case .gulpd: [LAZY_CRYPT, LAZY_SYSTEMD, LAZY_SNAPPY, LAZY_LZ4, LAZY_ZSTD, LAZY_BZIP2]
            case .engine: [LAZY_ARCHIVE]
            case .gateway: [LAZY_ARCHIVE, LAZY_ARGON2, LAZY_SQLITE]
            case .analytics: [LAZY_SQLITE]
            case .gulpctl, .megam: []
            }
        for library in libraries { lazy_library_load(library) }
    }
}
