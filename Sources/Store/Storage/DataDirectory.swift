import Glibc

/// The parts of a data directory that outlast a member, because a gulpd can be a member and a proxy in turn.
///
///     cluster.json      the role of this gulpd, and the last known addresses of its cluster
///     earlier-cluster   the peers of a cluster in which this founder has voted before its data was lost
///     set-aside/ID/     the data directory of a member that was removed, or replaced by a restore
///
/// etcd's scripts for a restore delete `member`, and etcdutl then demands an empty directory. So a plain member keeps
/// these parts inside `member`. A proxy keeps them beside it, because such a script must not turn it into a founder. So
/// does a machine with an agent or of a secure cluster, whose directory is never empty.
///
/// Both places are always read, and a note beside `member` wins: releases up to 0.5 write only there, and a note that
/// moves inside is removed there last. So a crash during a move loses nothing.
package struct DataDirectory: Sendable {
    private static let noteName = "cluster.json"
    private static let earlierClusterName = "earlier-cluster"
    private static let setAsideName = "set-aside"
    private static let noteNames = [noteName, earlierClusterName]
    /// A gulpd that is killed while it replaces a note leaves the note's draft behind.
    static let partNames = noteNames + noteNames.map { $0 + ".new" } + [setAsideName]

    package let path: String
    private let walDirectory: String?
    private let hasAgent: Bool

    /// - Parameter hasAgent: whether this gulpd runs an agent, which may not have made its folder yet.
    package init(_ path: String, walDirectory: String?, hasAgent: Bool = false) {
        self.path = path
        self.walDirectory = walDirectory
        self.hasAgent = hasAgent
    }

    private var places: MemberPlaces { MemberPlaces(dataDirectory: path, walDirectory: walDirectory) }

    private var isPlain: Bool { !hasAgent && !Files.exists(path + "/agent") && !Files.exists(path + "/trust") }

    /// Whether a member has been created here, whatever state its files are in.
    package var holdsMember: Bool { Files.exists(places.identity) }

    /// Whether `member` holds nothing of a member, as that of a founder that waits for the others.
    var isMemberFolderVacant: Bool {
        !Files.exists(places.member) || (try? Files.list(places.member))?.allSatisfy(Self.partNames.contains) == true
    }

    // MARK: Notes

    package var notePath: String { place(ofNote: Self.noteName) }

    package func readNote() throws -> [UInt8]? { try read(note: Self.noteName) }

    /// Replaces the note, whole or not at all.
    /// - Parameter isOfMember: false if the note must stay when a person deletes `member`.
    package func writeNote(_ bytes: [UInt8], isOfMember: Bool) throws {
        try write(bytes, asNote: Self.noteName, insideMember: isOfMember && holdsMember && isPlain)
        try clearVacantMemberFolder()
    }

    /// Returns the peer URLs that were noted for this cluster; nil if there is no such note.
    package func earlierPeers(of cluster: UInt64) throws -> [String]? {
        guard let bytes = try read(note: Self.earlierClusterName) else { return nil }
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n").map(String.init)
        return lines.first == String(cluster, radix: 16) ? Array(lines.dropFirst()) : nil
    }

    /// Notes that the cluster has known this founder, and where its members were.
    package func noteEarlierPeers(_ urls: [String], of cluster: UInt64) throws {
        let lines = [String(cluster, radix: 16)] + urls
        let bytes = Array(lines.map { $0 + "\n" }.joined().utf8)
        try write(bytes, asNote: Self.earlierClusterName, insideMember: isPlain)
    }

    package func forgetEarlierPeers() throws {
        for folder in [places.member, path] { try Self.remove(note: Self.earlierClusterName, in: folder) }
    }

    private func place(ofNote name: String) -> String {
        ["\(path)/\(name)", "\(places.member)/\(name)"].first(where: Files.exists) ?? "\(path)/\(name)"
    }

    private func read(note name: String) throws -> [UInt8]? {
        let place = place(ofNote: name)
        return Files.exists(place) ? try Files.read(place, upTo: 1 << 20) : nil
    }

    private func write(_ bytes: [UInt8], asNote name: String, insideMember: Bool) throws {
        let (folder, other) = insideMember ? (places.member, path) : (path, places.member)
        try Files.makeDirectory(folder)
        try Files.replace("\(folder)/\(name)", with: bytes)
        try Self.remove(note: name, in: other)
    }

    private static func remove(note name: String, in folder: String) throws {
        let files = ["\(folder)/\(name)", "\(folder)/\(name).new"].filter(Files.exists)
        for file in files { try Files.remove(file) }
        if !files.isEmpty { try Files.sync(folder) }
    }

    // MARK: The log

    /// Makes the member's next start erase all entries from the log's files that its state has applied.
    package func orderErasingOfLog() throws { try Files.replace(places.eraseOrder, with: []) }

    package var isLogToBeErased: Bool { Files.exists(places.eraseOrder) }

    // MARK: Former members

    /// The folders with the data of former members.
    package var setAsidePaths: [String] {
        [path, places.member, walDirectory].compactMap { $0.map { "\($0)/\(Self.setAsideName)" } }.filter(Files.exists)
    }

    /// Returns the present place of a folder that ``setMemberAside(as:)`` has returned.
    package func presentPlace(ofSetAside folder: String) -> String {
        Files.exists(folder) ? folder : "\(places.member)/\(Self.setAsideName)/\(Files.name(of: folder))"
    }

    /// Moves a stopped member's files out of the way, and returns their new directory. A separate log stays on its own
    /// disk, under the same name. Calling it again finishes an interrupted move.
    /// - Parameter wanted: the folder's name. It gets a number if an earlier member has that name.
    package func setMemberAside(as wanted: String) throws -> String {
        try clearVacantMemberFolder()
        try moveParts(insideMember: false)
        let folder = "\(path)/\(Self.setAsideName)"
        let logFolder = walDirectory.map { "\($0)/\(Self.setAsideName)" }
        let name = Self.freeName(wanted) { name in
            let isTaken = Files.exists(places.member) && Files.exists("\(folder)/\(name)/member")
            guard let logFolder, Files.exists(places.log.records) else { return isTaken }
            return isTaken || Files.exists("\(logFolder)/\(name)/records")
        }
        if let logFolder { try Self.move(places.log.records, to: "\(logFolder)/\(name)/records") }
        try Self.move(places.member, to: "\(folder)/\(name)/member")
        return "\(folder)/\(name)"
    }

    // MARK: Moving the parts

    /// Moves the parts to the place that they have beside a member. Calling it again finishes an interrupted move.
    package func arrangeAroundMember() throws { try moveParts(insideMember: isPlain) }

    /// Removes a folder `member` that holds no member, after moving its parts out.
    func clearVacantMemberFolder() throws {
        guard Files.exists(places.member), isMemberFolderVacant else { return }
        try moveParts(insideMember: false)
        rmdir(places.member)
    }

    private func moveParts(insideMember: Bool) throws {
        let (source, target) = insideMember ? (path, places.member) : (places.member, path)
        for name in Self.noteNames {
            if Files.exists("\(source)/\(name)"), let bytes = try read(note: name) {
                try write(bytes, asNote: name, insideMember: insideMember)
            }
            try Self.remove(note: name, in: source)
        }
        let (from, to) = ("\(source)/\(Self.setAsideName)", "\(target)/\(Self.setAsideName)")
        guard Files.exists(from) else { return }
        for name in try Files.list(from) {
            try Self.move("\(from)/\(name)", to: "\(to)/" + Self.freeName(name) { Files.exists("\(to)/\($0)") })
        }
        rmdir(from)
    }

    private static func freeName(_ wanted: String, isTaken: (String) -> Bool) -> String {
        var name = wanted
        var number = 1
        while isTaken(name) {
            number += 1
            name = "\(wanted)-\(number)"
        }
        return name
    }

    private static func move(_ source: String, to target: String) throws {
        guard Files.exists(source) else { return }
        try Files.makeDirectory(Files.parent(of: target))
        try Files.move(source, to: target)
        try Files.sync(Files.parent(of: source))
    }
}
