/// The parts of a data directory that outlast a member, because a gulpd can be a member and a proxy in turn.
///
///     <data-dir>/cluster.json      the role of this gulpd, and the last known addresses of its cluster
///     <data-dir>/earlier-cluster   the peers of a cluster in which this founder has voted before its data was lost
///     <data-dir>/set-aside/ID/     the data directory of a member that was removed, or replaced by a restore
package struct DataDirectory: Sendable {
    package let path: String
    private let walDirectory: String?

    package init(_ path: String, walDirectory: String?) {
        self.path = path
        self.walDirectory = walDirectory
    }

    private var places: MemberPlaces { MemberPlaces(dataDirectory: path, walDirectory: walDirectory) }

    package var notePath: String { path + "/cluster.json" }

    /// Whether a member has been created here, whatever state its files are in.
    package var holdsMember: Bool { Files.exists(places.identity) }

    package func readNote() throws -> [UInt8]? {
        Files.exists(notePath) ? try Files.read(notePath, upTo: 1 << 20) : nil
    }

    /// Replaces the note, whole or not at all.
    package func writeNote(_ bytes: [UInt8]) throws {
        try Files.makeDirectory(path)
        try Files.replace(notePath, with: bytes)
    }

    /// Makes the member's next start erase all entries from the log's files that its state has applied.
    package func orderErasingOfLog() throws { try Files.replace(places.eraseOrder, with: []) }

    package var isLogToBeErased: Bool { Files.exists(places.eraseOrder) }

    /// The folders with the data of former members.
    package var setAsidePaths: [String] {
        [path, walDirectory].compactMap { $0.map { $0 + "/set-aside" } }.filter(Files.exists)
    }

    package var earlierClusterPath: String { path + "/earlier-cluster" }

    /// Returns the peer URLs that were noted for this cluster; nil if there is no such note.
    package func earlierPeers(of cluster: UInt64) throws -> [String]? {
        guard Files.exists(earlierClusterPath) else { return nil }
        let lines = String(decoding: try Files.read(earlierClusterPath, upTo: 1 << 20), as: UTF8.self)
            .split(separator: "\n").map(String.init)
        return lines.first == String(cluster, radix: 16) ? Array(lines.dropFirst()) : nil
    }

    /// Notes that the cluster has known this founder, and where its members were.
    package func noteEarlierPeers(_ urls: [String], of cluster: UInt64) throws {
        try Files.makeDirectory(path)
        let lines = [String(cluster, radix: 16)] + urls
        try Files.replace(earlierClusterPath, with: Array(lines.map { $0 + "\n" }.joined().utf8))
    }

    package func forgetEarlierPeers() throws { try Files.remove(earlierClusterPath) }

    /// Moves a stopped member's files out of the way, and returns their new directory. A separate log stays on its own
    /// disk, under the same name. Calling it again finishes an interrupted move.
    /// - Parameter wanted: the folder's name. It gets a number if an earlier member has that name.
    package func setMemberAside(as wanted: String) throws -> String {
        var name = wanted
        var number = 1
        while Files.exists(places.member), Files.exists("\(path)/set-aside/\(name)/member") {
            number += 1
            name = "\(wanted)-\(number)"
        }
        if let walDirectory { try Self.move(places.log.records, into: "\(walDirectory)/set-aside/\(name)") }
        let target = "\(path)/set-aside/\(name)"
        try Self.move(places.member, into: target)
        return target
    }

    private static func move(_ source: String, into directory: String) throws {
        guard Files.exists(source) else { return }
        try Files.makeDirectory(directory)
        try Files.move(source, to: "\(directory)/\(Files.name(of: source))")
        try Files.sync(Files.parent(of: source))
    }
}
