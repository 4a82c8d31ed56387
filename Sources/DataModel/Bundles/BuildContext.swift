import Glibc
import LaunchRecords
import TextParsing

/// Decides which files of a folder belong to the context of an image's build.
///
/// `.dockerignore` differs from `.gitignore`: each pattern starts at the root, and `!` can take back a file below an
/// ignored folder.
package final class BuildContext {
    /// Every revision keeps its context on three nodes, so a long history travels only if the Dockerfile speaks of it.
    private static let mostGitBytes = 64 << 20

    private var patterns: [IgnorePattern] = []
    /// The files that the builder reads, by their paths in the bundle. They travel even if they are ignored.
    private var kept: [String: [UInt8]] = [:]
    /// For each exception, the folders before its first wildcard, and the most names of a path that it matches.
    private var exceptions: [(folders: [Substring], depth: Int)] = []
    /// The cost of comparing one folder with all exceptions.
    private var exceptionSteps = 0
    /// The names of the last path, each with the last pattern that matches it or a folder above it; -1 for none.
    ///
    /// Paths come folder by folder, so most of them need to match only their last name.
    private var trail: [(name: [UInt8], lastMatch: Int)] = []
    private let budget: IgnoreBudget
    private let namesGit: Bool
    /// The Dockerfile's path in the bundle.
    package let dockerfilePath: String
    /// Whether ``pack(_:splitting:)`` has left `.git` out for its size.
    package private(set) var lacksGit = false

    /// - Parameters:
    ///   - dockerfile: its path from the context, which may climb out of it; empty for none.
    ///   - budget: replaces the context's own limit of work.
    ///   - read: returns a file by its path from the context, or nil if there is none.
    package init(dockerfile: String, isUpload: Bool, budget: IgnoreBudget? = nil, read: (String) throws -> [UInt8]?)
        throws
    {
        self.budget = budget ?? IgnoreBudget(steps: isUpload ? 20_000_000 : .max)
        let place = dockerfile.hasPrefix("../") ? FileBundle.outsideDockerfile : dockerfile
        dockerfilePath = place
        if !dockerfile.isEmpty {
            guard let text = try read(dockerfile) else {
                throw BundleError("the context has no \(dockerfile); add one, or name it as `dockerfile`")
            }
            kept[place] = text
            kept["\(place).dockerignore"] = try read("\(dockerfile).dockerignore")
        }
        kept[".dockerignore"] = try read(".dockerignore")
        namesGit = String(decoding: kept[place] ?? [], as: UTF8.self).split { $0.isWhitespace || "=,/\"".contains($0) }
            .contains(".git")
        let bytes = (place.isEmpty ? nil : kept["\(place).dockerignore"]) ?? kept[".dockerignore"] ?? []
        guard bytes.count <= 64 << 10 else { throw BundleError(".dockerignore is larger than 64 KiB; shorten it") }
        for line in try TextFile.decode(bytes).split(whereSeparator: \.isNewline) where !line.hasPrefix("#") {
            var text = line.drop(while: \.isWhitespace)
            while text.last?.isWhitespace == true { text.removeLast() }
            let isException = text.hasPrefix("!")
            let names = text.dropFirst(isException ? 1 : 0).drop(while: \.isWhitespace).split(separator: "/")
                .filter { $0 != "." }
            guard !names.isEmpty else { continue }
            // Docker lets `**.log` match at any depth, and Git does not.
            let path = names.map { $0.hasPrefix("**") && $0.count > 2 ? "**/\($0.dropFirst())" : String($0) }
            let anchored = (isException ? "!/" : "/") + path.joined(separator: "/")
            guard let pattern = IgnorePattern(line: Array(anchored.utf8)[...]) else {
                throw BundleError("the pattern \(text.prefix(60)) of .dockerignore is malformed; correct it")
            }
            patterns.append(pattern)
            guard isException else { continue }
            let folders = Array(names.prefix { !$0.contains(where: "*?[\\".contains) })
            let isEndless = names.contains { $0.hasPrefix("**") }
            exceptions.append((folders: folders, depth: isEndless ? Int.max : names.count))
            exceptionSteps += text.utf8.count
        }
    }

    package var dockerfile: [UInt8] { kept[dockerfilePath] ?? [] }

    /// Whether a path is part of the build context. The last pattern that matches it, or a folder above it, decides.
    package func includes(_ path: String) throws -> Bool {
        if kept[path] != nil { return true }
        let names = path.split(separator: "/").map { Array($0.utf8) }
        try budget.spend(path.utf8.count)
        var common = 0
        while common < min(trail.count, names.count), trail[common].name == names[common] { common += 1 }
        trail.removeLast(trail.count - common)
        for depth in common..<names.count {
            let above = trail.last?.lastMatch ?? -1
            var steps = 0
            let own = ((above + 1)..<patterns.count).last { index in
                patterns[index].matches(names[...depth], isFolder: true, steps: &steps)
            }
            try budget.spend(steps)
            trail.append((name: names[depth], lastMatch: own ?? above))
        }
        guard let index = trail.last?.lastMatch, index >= 0 else { return true }
        return patterns[index].isNegated
    }

    /// Whether a path travels, or something below it may.
    package func needs(_ path: String, isFolder: Bool) throws -> Bool {
        if try includes(path) { return true }
        guard isFolder else { return false }
        return try mayInclude(below: path)
    }

    /// Returns those entries of an uploaded folder that travel.
    package func select(from entries: [BundleEntry]) throws -> [BundleEntry] {
        var chosen: [String: BundleEntry.Content] = [:]
        for entry in entries where try includes(entry.path) {
            try refuseOwnFolder(BundlePath(entry.path))
            chosen[entry.path] = entry.content
        }
        let missing = try missingFiles { path in
            switch chosen[path.description] {
            case .file: .file
            case .link where kept[path.description] == nil: .link
            default: nil
            }
        }
        for (path, bytes) in missing { chosen[path] = .file(bytes, isExecutable: false) }
        return chosen.map { BundleEntry(path: $0.key, content: $0.value) }
    }

    /// Packs a folder on disk as Docker would send it, but for the times. See ``PackedContext``.
    ///
    /// - Parameter splitting: whether a large context becomes a ``PartList``.
    package func pack(_ root: String, splitting: Bool = false) throws -> PackedBundle {
        let limits: BundleLimits = splitting ? .context : .standard
        var found = try collect(root, within: limits, withGit: true)
        if found == nil {
            lacksGit = true
            found = try collect(root, within: limits, withGit: false)
        }
        guard let draft = found else { throw BundleError.damaged }
        guard splitting, ContextPart.isWorthSplitting(draft) else { return try PackedBundle(file: draft.pack()) }
        var cache = try PartCache(ofContext: OpenFile(root, flags: O_DIRECTORY), dockerfile: dockerfilePath)
        let parts = try ContextPart.split(draft, cache: &cache)
        try? cache.save()
        return try PackedBundle(file: PartList(parts: parts.map(\.bundle)).pack(), parts: parts)
    }

    /// Returns nil if `.git` is too large. It does not enter an ignored folder unless an exception may lie below it.
    private func collect(_ root: String, within limits: BundleLimits, withGit: Bool) throws -> BundleDraft? {
        var draft = BundleDraft(limits: limits)
        var details = PackedContext.Details()
        var gitBytes = 0
        var waiting = [BundlePath.root]
        while let parent = waiting.popLast() {
            let folder = try OpenFile(parent == .root ? root : "\(root)/\(parent)", flags: O_DIRECTORY)
            var names: [String] = []
            try folder.forEachName { names.append($0) }
            for name in names {
                let path = try BundlePath(parent == .root ? name : "\(parent)/\(name)")
                guard withGit && path.isOfGit || !path.isLeftOut, let status = try folder.status(of: name) else {
                    continue
                }
                let isIncluded = try includes(path.description)
                if status.st_mode & S_IFMT == S_IFDIR, try isIncluded || mayInclude(below: path.description) {
                    waiting.append(path)
                }
                guard isIncluded else { continue }
                try refuseOwnFolder(path)
                // Each entry counts for a block, so that many small objects cannot pass the limit of entries.
                if path.isOfGit { gitBytes += max(status.st_size, 4_096) }
                if gitBytes > Self.mostGitBytes, !namesGit { return nil }
                do { try add(name, of: folder, status, at: path, to: &draft, &details) } catch {
                    if gitBytes > 0, !namesGit { return nil }
                    throw BundleError("\(error), or list \(ToolFiles.name(in: path) ?? "it") in .dockerignore")
                }
            }
        }
        var own = try missingFiles { path in
            switch draft.items[path] {
            case .file: .file
            case .link: .link
            default: details.links[path.description] == nil ? nil : .link
            }
        }
        if details != PackedContext.Details() { own[PackedContext.detailsPath] = details.json }
        for (path, bytes) in own {
            let file = try OpenFile.scratch()
            try file.append(bytes)
            try draft.add(
                .file(.part(of: file, offset: 0), size: bytes.count, isExecutable: false), at: BundlePath(path))
        }
        return draft
    }

    private func add(
        _ name: String, of folder: OpenFile, _ status: stat, at path: BundlePath, to draft: inout BundleDraft,
        _ details: inout PackedContext.Details
    ) throws(BundleError) {
        let (kind, mode) = (status.st_mode & S_IFMT, Int(status.st_mode & 0o7777))
        switch kind {
        // The builder must not follow a link to its Dockerfile, so the file's text takes the link's place.
        case S_IFLNK where kept[path.description] != nil: return
        case S_IFLNK:
            guard let target = folder.target(of: name), (try? path.checkLink(to: target)) == nil else { break }
            details.links[path.description] = target
            return try draft.add(.folder, at: path.parent)
        case S_IFDIR, S_IFREG:
            if mode != (kind == S_IFDIR || mode & 0o100 != 0 ? 0o755 : 0o644) { details.modes[path.description] = mode }
        case S_IFSOCK: return
        default: break
        }
        try draft.addEntry(name, of: folder, status, at: path)
    }

    /// Returns the builder's files that a tree lacks, by the paths at which it should get them.
    private func missingFiles(in tree: (BundlePath) -> Tar.Kind?) throws -> [String: [UInt8]] {
        var missing: [String: [UInt8]] = [:]
        for (text, bytes) in kept {
            let path = try BundlePath(text)
            guard tree(path) != .file else { continue }
            let isBelowLink = sequence(first: path.parent) { $0 == .root ? nil : $0.parent }.contains {
                tree($0) == .link
            }
            let suffix = text.hasSuffix(".dockerignore") ? ".dockerignore" : ""
            missing[isBelowLink ? FileBundle.outsideDockerfile + suffix : text] = bytes
        }
        return missing
    }

    private func refuseOwnFolder(_ path: BundlePath) throws(BundleError) {
        guard path.names.first == FileBundle.buildFolder else { return }
        throw BundleError("megam needs the name \(FileBundle.buildFolder); rename that, or list it in .dockerignore")
    }

    private func mayInclude(below folder: String) throws -> Bool {
        try budget.spend(exceptionSteps)
        let names = folder.split(separator: "/")
        if kept.keys.contains(where: { $0.hasPrefix(folder + "/") }) { return true }
        // Only a deeper exception counts: one that ends at this folder or above it was applied to the folder already.
        return exceptions.contains { exception in
            guard exception.depth > names.count else { return false }
            return exception.folders.starts(with: names) || names.starts(with: exception.folders)
        }
    }
}
