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
        let file = UnsafeMutablePointer<CChar>.allocate(capacity: Int(PATH_MAX) + 1)
        defer { file.deallocate() }
        file[max(readlink("/proc/self/exe", file, Int(PATH_MAX)), 0)] = 0
        return named(by: file) ?? CommandLine.arguments.first.flatMap { named(by: $0) }
    }

    /// Searches with the C library: Swift's generic algorithms would look up a dozen conformances, a quarter of gulpctl's start.
    private static func named(by path: UnsafePointer<CChar>) -> ProgramName? {
        let file = UnsafePointer(strrchr(path, Int32(UInt8(ascii: "/")))) ?? path
        func contains(_ word: String) -> Bool { strstr(file, word) != nil }
        for name in allCases where contains(name.rawValue) { return name }
        // People put our programs in the place of etcd's.
        if contains("etcdctl") || contains("etcdutl") { return .gulpctl }
        return contains("etcd") ? .gulpd : nil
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
