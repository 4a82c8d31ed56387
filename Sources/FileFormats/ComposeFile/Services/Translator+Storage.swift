import AssemblyFile
import LaunchModel

/// Decides what each mount becomes: a volume, a copy of the project's files, or a path of the node.
extension Translator {
    /// A mount of a volume.
    private struct Use {
        var volume: String
        /// The name, the folder or the path that the volume stands for.
        var origin: Mount.Source
        var mount: Mount
    }

    /// The volume that ties services to the node whose paths they use. It stays empty.
    private static let nodeTie = "node-paths"
    /// Every node has these, and they hold no data of a service.
    private static let systemFolders: Set<Substring> = [
        "", "bin", "dev", "etc", "lib", "proc", "run", "sbin", "sys", "tmp", "usr",
    ]

    func readStorage(of active: [Service]) {
        let all = active.map { (service: $0, mounts: mounts(of: $0)) }
        for (service, mounts) in all { warnOfMovedData(of: service, mounts) }
        let dataFolders = dataFolders(among: all.flatMap(\.mounts))
        let uses = all.map { service, mounts in (service: service, uses: place(mounts, of: service, dataFolders)) }
        var users: [String: Set<String>] = [:]
        var origins: [String: Mount.Source] = [:]
        for (service, own) in uses {
            for use in own where use.origin != .anonymous {
                users[use.volume, default: []].insert(service.name)
                guard origins.updateValue(use.origin, forKey: use.volume) ?? use.origin != use.origin else { continue }
                note(use.mount.item.error("another mount becomes the volume \(use.volume) too; rename one"))
            }
        }
        var (explained, sharedAnonymous): (Set<String>, Set<String>) = ([], [])
        for (service, own) in uses {
            let startsFirst =
                (try? service.keys["deploy"]?["update_config"]?["order"].map(string)) == "start-first"
                || (try? service.keys["x-megam"]?["update"]?["order"].map(string)) == "start-first"
            let hasReplicas = replicas(of: service) > 1
            let onlyReads = own.allSatisfy(\.mount.isReadOnly)
            var written: Set<String> = []
            // A volume has one path of its own. That is the writable one, if there is one.
            for use in own.filter({ !$0.mount.isReadOnly }) + own.filter(\.mount.isReadOnly) {
                let isNamed = use.origin != .anonymous
                let isShared =
                    isNamed
                    ? users[use.volume, default: []].count > 1 || hasReplicas || startsFirst
                        || onlyReads
                    : startsFirst && !hasReplicas
                if !isNamed, isShared, !sharedAnonymous.insert(use.volume).inserted {
                    note(
                        use.mount.item.error("another service that starts first has such a volume too; give it a name"))
                }
                let isWhole = use.mount.subpath == nil && written.insert(use.volume).inserted
                write(use, isWhole: isWhole, isShared: isShared, of: service)
                if case .project(let folder) = use.origin, explained.insert(folder).inserted {
                    explain(folder, of: use)
                }
            }
        }
    }

    /// Returns the mounted folders that hold data: some service writes to them or below them, and they have neither the
    /// compose file nor a build's context.
    private func dataFolders(among mounts: [Mount]) -> Set<String> {
        let code = Set(contexts.flatMap(Self.folders))
        let folders = mounts.compactMap { mount -> (path: String, isWritten: Bool)? in
            guard case .project(let path) = mount.source, !path.hasPrefix("~"), around.isFolder(path) != false,
                !code.contains(path), !path.split(separator: "/").allSatisfy({ $0 == "." || $0 == ".." })
            else { return nil }
            return (path, !mount.isReadOnly)
        }
        return Set(folders.filter(\.isWritten).flatMap { Self.folders(downTo: $0.path) }).intersection(
            folders.map(\.path))
    }

    /// Returns a path and the folders above it, the topmost first. No project nests deeper than the limit.
    private static func folders(downTo path: String) -> [String] {
        let steps = path.split(separator: "/", maxSplits: 32)
        return steps.indices.map { steps[...$0].joined(separator: "/") }
    }

    /// Writes the mounts that are no volumes, and returns the others.
    private func place(_ mounts: [Mount], of service: Service, _ dataFolders: Set<String>) -> [Use] {
        var (uses, files, isTied): ([Use], [String], Bool) = ([], [], false)
        for var mount in mounts {
            switch mount.source {
            case .anonymous, .lent:
                uses.append(
                    Use(volume: Self.ownName(String(mount.target.suffix(63))), origin: mount.source, mount: mount))
            case .volume(let name): uses.append(Use(volume: Self.ownName(name), origin: mount.source, mount: mount))
            case .memory(var options):
                if mount.isReadOnly, around.isFourthReading { options += options.isEmpty ? "ro" : ",ro" }
                attempt { try addTmpfs(at: mount.target, options: options, to: service, from: mount.item) }
            case .node(let path):
                let isZone = ["/etc/localtime", "/etc/timezone"].contains(path)
                set("mounts", mount.target, "node", to: .init(path), of: service, from: mount.item)
                if !mount.isReadOnly, !isZone {
                    set("mounts", mount.target, "writable", to: .text("true"), of: service, from: mount.item)
                }
                let isOfSystem =
                    Self.systemFolders.contains(path.split(separator: "/").first ?? "")
                    || ["/var/run/", "/var/log/", "/var/lib/docker/"].contains(where: (path + "/").hasPrefix)
                guard !isOfSystem, !isTied else { continue }
                isTied = true
                let tie = Mount(
                    source: .node(""), target: "/volumes/\(Self.nodeTie)", item: mount.item, isReadOnly: true,
                    copiesImage: false)
                uses.append(Use(volume: Self.nodeTie, origin: tie.source, mount: tie))
            case .project(let path):
                let isFolder = path.hasPrefix("~") ? nil : around.isFolder(path)
                let above = Self.folders(downTo: path).first(where: dataFolders.contains)
                guard let top = isFolder == false ? nil : above ?? (isFolder == nil ? path : nil) else {
                    files.append(copy(path, isFolder: isFolder == true, for: mount, of: service))
                    continue
                }
                (mount.subpath, mount.copiesImage) = (top == path ? nil : String(path.dropFirst(top.count + 1)), false)
                uses.append(Use(volume: Self.volumeName(ofFolder: top), origin: .project(top), mount: mount))
            }
        }
        for section in ["secrets", "configs"] {
            let grants = lastOfEachPath(items(of: service.keys[section])) { try? target(ofGrant: $0, in: section) }
            for item in grants {
                attempt { files += try grant(item, in: section, to: service) }
            }
        }
        if !files.isEmpty {
            let origin =
                service.keys["volumes"] ?? service.keys["configs"] ?? Element(content: .null, place: service.place)
            set("files", to: .list(Set(files).sorted().map { .init($0) }), of: service, from: origin)
        }
        return uses
    }

    /// Mounts a copy of a file or folder, and returns the path that must travel.
    private func copy(_ path: String, isFolder: Bool, for mount: Mount, of service: Service) -> String {
        set("mounts", mount.target, "file", to: .init(FileRequest.place(of: path)), of: service, from: mount.item)
        guard !mount.isReadOnly else { return path }
        set("mounts", mount.target, "writable", to: .text("true"), of: service, from: mount.item)
        warn(
            mount.item,
            isFolder
                ? "is code, so it travels as a copy that each update replaces; keep data in a volume"
                : "travels as a copy, whose changes are lost when the instance moves; add :ro if it is only read")
        return path
    }

    private func write(_ use: Use, isWhole: Bool, isShared: Bool, of service: Service) {
        let (mount, item) = (use.mount, use.mount.item)
        let name = use.volume
        func flag(_ field: String) { set("volumes", name, field, to: .text("true"), of: service, from: item) }
        set("volumes", name, to: .map(OwnForm()), of: service, from: item)
        if isWhole {
            set("volumes", name, "path", to: .init(mount.target), of: service, from: item)
            if mount.copiesImage { flag("from-image") }
            if mount.isReadOnly { flag("read-only") }
        } else {
            set("mounts", mount.target, "volume", to: .text(name), of: service, from: item)
            if let subpath = mount.subpath {
                set("mounts", mount.target, "file", to: .init(subpath), of: service, from: item)
            }
            if !mount.isReadOnly { set("mounts", mount.target, "writable", to: .text("true"), of: service, from: item) }
        }
        if isShared { flag("shared") }
        if use.origin != .anonymous, !around.isFirstReading { flag("named") }
        guard case .project(let folder) = use.origin, isPresent(folder) else { return }
        set("volumes", name, "from-folder", to: .init(folder), of: service, from: item)
    }

    private func isPresent(_ folder: String) -> Bool { !folder.hasPrefix("~") && around.isFolder(folder) == true }

    private func explain(_ folder: String, of use: Use) {
        let (name, mount, item) = (use.volume, use.mount, use.mount.item)
        if isPresent(folder) {
            warn(
                item,
                "becomes the volume \(name), which begins with the content of \(folder); add :ro if each update should send it"
            )
        } else {
            let looksLikeFile = mount.isReadOnly || folder.split(separator: "/").last?.dropFirst().contains(".") == true
            let reason = folder.hasPrefix("~") ? "a node has no home folder of yours" : "there is no \(folder)"
            warn(
                item,
                "becomes the empty volume \(name)"
                    + (looksLikeFile ? ", because \(reason); create it in the project if it should be a file" : ""))
        }
    }

    /// The prefix keeps a folder's volume apart from a named one.
    private static func volumeName(ofFolder path: String) -> String {
        let words = path.lowercased().split { !$0.isASCII || !($0.isLetter || $0.isNumber) }.joined(separator: "-")
        guard words.isEmpty || words.count > 50 || !path.allSatisfy(\.isASCII) else { return "dir-" + words }
        let hash = path.utf8.reduce(0x811C_9DC5 as UInt32) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
        return "dir-\(words.suffix(50))-\(String(hash, radix: 16))"
    }
}
