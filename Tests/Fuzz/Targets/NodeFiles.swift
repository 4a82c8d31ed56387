import Bundles
import LaunchModel

@testable import Agent

/// The small parsers of a node: of addresses, of the kernel's tables, of the dumps in a volume and of a tar header.
extension FuzzTarget {
    static let nodeFiles: [FuzzTarget] = [
        FuzzTarget(name: "node-files", mutations: 5_000) { bytes in
            try readAsRanges(bytes)
            try readAsInterfaces(bytes)
            try readAsConnections(bytes)
            try readAsDump(bytes)
            try readAsTarHeader(bytes)
        }
    ]

    private static func readAsRanges(_ bytes: [UInt8]) throws {
        for line in bytes.split(separator: UInt8(ascii: "\n")) {
            guard let range = IPRange(String(decoding: line, as: UTF8.self)) else { continue }
            try expect(IPRange(range.description) == range, "a range is read as it is written")
            let same: AddressSet? = AddressSet(addresses: range.description)
            let ends: AddressSet? = AddressSet(addresses: "\(range.first)-\(range.last)")
            try expect(same != nil && same == ends, "the firewall reads a range as the same addresses")
        }
    }

    private static func readAsInterfaces(_ bytes: [UInt8]) throws {
        var addresses: [String] = KernelTables.publicSixGates(in: bytes).map { $0.address }
        if let chosen = PublicIPv6.address(in: String(decoding: bytes, as: UTF8.self)) { addresses.append(chosen) }
        for address in addresses {
            let outside: AddressSet? = AddressSet(addresses: address)?.subtracting(AddressSet.everybody(isSix: true))
            try expect(outside?.isEmpty == true, "\(address) is a public IPv6 address")
        }
    }

    private static func readAsConnections(_ bytes: [UInt8]) throws {
        for caller in KernelTables.callers(of: 443, in: bytes) {
            var written = ""
            for shift in [96, 64, 32, 0] {
                let word: UInt32 = UInt32(truncatingIfNeeded: caller >> shift).bigEndian
                let digits = String(word, radix: 16)
                written += String(repeating: "0", count: 8 - digits.count) + digits
            }
            let line = "0: 00000000:01BB \(written):C000 01"
            let again: [UInt128] = KernelTables.callers(of: 443, in: Array(line.utf8))
            try expect(again == [caller], "a caller is read as it is written")
        }
    }

    private static func readAsDump(_ bytes: [UInt8]) throws {
        func isWhole(tail: [UInt8], length: Int64) -> Bool {
            DumpCheck.complaint(head: bytes, tail: tail, length: length, hasJournal: false) == nil
        }
        if isWhole(tail: bytes, length: Int64(bytes.count)) { return }
        try expect(!isWhole(tail: [], length: 0), "a dump that is cut short stays so if it loses more")
        let closings: [String] = [
            "", "-- PostgreSQL database dump complete", "-- PostgreSQL database cluster dump complete",
            "-- Dump completed",
        ]
        let tail: [UInt8] = Array(closings.joined(separator: "\n").utf8)
        // SQLite's header has 100 bytes.
        try expect(bytes.count < 100 || isWhole(tail: tail, length: Int64.max), "a dump with its end is whole")
    }

    private static func readAsTarHeader(_ bytes: [UInt8]) throws {
        guard let file = Tar.file(in: Array(bytes.prefix(Tar.blockBytes))) else { return }
        let name: [UInt8] = Array(bytes.prefix(100).prefix(while: { $0 != 0 }))
        let again = Tar.file(in: Tar.header(.file, name, mode: 0o644, size: file.size))
        try expect(again?.name == file.name && again?.size == file.size, "a header is read as it is written")
    }
}
