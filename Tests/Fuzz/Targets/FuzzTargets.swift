/// One target per parser of untrusted bytes, from the network or from the disk.
///
/// A target takes any bytes. It finds something when it traps, runs for ever, or throws a `Finding`: a promise that does
/// not hold for these bytes. Each has a corpus under `Tests/Fuzz/Corpus/NAME`, of inputs that reach different places, and of
/// those that found something once.
///
/// - `make test` runs the corpus and a fixed number of its mutations (`FuzzTests`), so every machine tries the same inputs.
/// - `make fuzz` builds the targets with coverage and lets libFuzzer look for new places (`FUZZ_SECONDS` for each).
/// - `swift run fuzz NAME FILE…` runs single inputs, for instance those that one of the two left behind.
public struct FuzzTarget: Sendable, CustomStringConvertible {
    public let name: String
    /// `FuzzTests` runs a fixed share or multiple of this many mutations. It is lower where an input costs much.
    public var mutations: Int = 20_000
    public let run: @Sendable ([UInt8]) throws -> Void

    public var description: String { name }

    private static let groups: [[FuzzTarget]] = [
        clientPort, peerPort, replicated, stored, tokens, identities, transportSecurity, v2, savedImages, signOn,
        releases, git, buildFiles, firewalls, nodeFiles, buckets, shells,
    ]

    public static let all: [FuzzTarget] = groups.flatMap { $0 }
}

/// A promise that does not hold.
public struct Finding: Error, CustomStringConvertible {
    public let description: String
    init(_ description: String) { self.description = description }
}

func expect(_ condition: Bool, _ promise: @autoclosure () -> String) throws {
    if !condition { throw Finding("not so: " + promise()) }
}

/// Whether a path is absolute or climbs. It compares bytes, as a file system does.
func leadsOutside(_ path: String) -> Bool {
    let bytes: [UInt8] = Array(path.utf8)
    let slash = UInt8(ascii: "/")
    return bytes.first == slash || bytes.split(separator: slash).contains { $0.elementsEqual("..".utf8) }
}

/// Whether a text has no control character, and at most `limit` Unicode scalars.
func isOneLine(_ text: String, limit: Int) -> Bool {
    text.unicodeScalars.count <= limit && text.unicodeScalars.allSatisfy { $0.properties.generalCategory != .control }
}

/// Whether the bytes are ASCII without NUL.
func isPlainASCII(_ bytes: [UInt8]) -> Bool { bytes.allSatisfy { $0 > 0 && $0 < 0x80 } }

/// Bytes taken apart in a way that mutations rarely upset: a length that is too long means the rest.
struct Pieces {
    private var rest: ArraySlice<UInt8>
    init(_ bytes: [UInt8]) { rest = bytes[...] }

    var isEmpty: Bool { rest.isEmpty }

    mutating func byte() -> UInt8 { rest.popFirst() ?? 0 }

    /// Bytes with their length, two bytes, before them.
    mutating func piece() -> [UInt8] {
        let length = Int(byte()) << 8 | Int(byte())
        defer { rest = rest.dropFirst(length) }
        return Array(rest.prefix(length))
    }

    mutating func remainder() -> [UInt8] {
        defer { rest = [] }
        return Array(rest)
    }
}
