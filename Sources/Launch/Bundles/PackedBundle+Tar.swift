extension PackedBundle {
    /// Writes the tree into a scratch file as a tar archive, which is how an engine takes the context of a build.
    ///
    /// All entries belong to root and have the same time, so the engine's cache depends only on their content.
    package func tar() throws -> OpenFile {
        let output = try OpenFile.scratch()
        var offset = Bundles.signature.count
        for (path, item) in try readIndex().entries {
            switch item {
            case .folder: try output.append(Self.header("5", path.bytes, mode: 0o755))
            case .link(let target):
                try output.append(Self.header("2", path.bytes, mode: 0o777, link: Array(target.utf8)))
            case .file(let size, _, let isExecutable):
                try output.append(Self.header("0", path.bytes, mode: isExecutable ? 0o755 : 0o644, size: size))
                _ = try file.digest(of: offset..<offset + size, copyingTo: output)
                try output.append(Self.padding(after: size))
                offset += size
            }
        }
        try output.append([UInt8](repeating: 0, count: 1_024))
        return output
    }

    /// Makes a header of GNU tar. A name of more than 100 bytes goes into an entry of its own before it.
    private static func header(_ type: Unicode.Scalar, _ name: [UInt8], mode: Int, size: Int = 0, link: [UInt8] = [])
        -> [UInt8]
    {
        var blocks: [UInt8] = []
        for (kind, text) in [("L" as Unicode.Scalar, name), ("K", link)] where text.count > 100 {
            blocks += header(kind, Array("././@LongLink".utf8), mode: 0, size: text.count + 1)
            blocks += text + [0] + padding(after: text.count + 1)
        }
        var block = [UInt8](repeating: 0, count: 512)
        func put(_ bytes: some Collection<UInt8>, at start: Int) {
            block.replaceSubrange(start..<start + bytes.count, with: bytes)
        }
        func put(_ number: Int, at start: Int, digits: Int) {
            let octal = String(number, radix: 8)
            put((String(repeating: "0", count: digits - octal.count) + octal).utf8, at: start)
        }
        put(name.prefix(100), at: 0)
        for (number, start) in [(mode, 100), (0, 108), (0, 116)] { put(number, at: start, digits: 7) }
        put(size, at: 124, digits: 11)
        // The start of the year 2000. Zip files, which builds make, cannot hold a time before 1980.
        put(946_684_800, at: 136, digits: 11)
        put("        \(type)".utf8, at: 148)
        put(link.prefix(100), at: 157)
        put("ustar  ".utf8, at: 257)
        put(block.reduce(0) { $0 + Int($1) }, at: 148, digits: 6)
        block[154] = 0
        return blocks + block
    }

    private static func padding(after size: Int) -> [UInt8] { [UInt8](repeating: 0, count: (512 - size % 512) % 512) }
}
