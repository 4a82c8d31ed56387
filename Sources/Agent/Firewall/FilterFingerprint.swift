import Glibc
import LocalNode

/// A value that differs after any change of the packet filter. Reading it starts no program.
struct FilterFingerprint: Equatable, Sendable {
    /// The number of nftables' last transaction; nil if the kernel does not answer.
    private let generation = Self.readGeneration()
    /// iptables-legacy counts no changes, so these are its rules, without their counters.
    private let legacy = [false, true].map { isSix in
        Self.legacyTables(isSix: isSix).map { Self.readLegacy($0, isSix: isSix) }
    }

    var isReadable: Bool { generation != nil }

    /// Returns the tables that iptables-legacy has made. Asking for another one would make it.
    static func legacyTables(isSix: Bool) -> [String] {
        let list = (try? readSmallFile("/proc/self/net/\(isSix ? "ip6" : "ip")_tables_names")) ?? []
        return list.split(separator: 10).map { String(decoding: $0, as: UTF8.self) }.sorted()
    }

    /// Sends `NFT_MSG_GETGEN` of linux/netfilter/nf_tables.h.
    static func readGeneration() -> [UInt8]? {
        let (netfilter, getGeneration, newGeneration): (CInt, UInt16, UInt16) = (12, 0x0A10, 0x0A0F)
        let link = socket(AF_NETLINK, CInt(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue), netfilter)
        guard link >= 0 else { return nil }
        defer { close(link) }
        var message = [UInt8](repeating: 0, count: 128)
        message.store(UInt32(20), at: 0)
        message.store(getGeneration, at: 4)
        message.store(UInt16(1), at: 6)
        // The kernel has answered when `send` returns. The number is the first attribute, after 20 bytes of headers.
        guard send(link, message, 20, 0) == 20, recv(link, &message, 128, CInt(MSG_DONTWAIT)) >= 28,
            message.load(UInt16.self, at: 4) == newGeneration
        else { return nil }
        return Array(message[24..<28])
    }

    /// Uses `IPT_SO_GET_INFO` and `IPT_SO_GET_ENTRIES` of linux/netfilter_ipv4/ip_tables.h, or their twins for IPv6.
    private static func readLegacy(_ table: String, isSix: Bool) -> [UInt8] {
        let control = socket(isSix ? AF_INET6 : AF_INET, CInt(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard control >= 0 else { return [] }
        defer { close(control) }
        func ask(_ option: CInt, bytes: Int, size: UInt32 = 0) -> [UInt8]? {
            var (buffer, length) = ([UInt8](repeating: 0, count: bytes), socklen_t(bytes))
            for (index, byte) in table.utf8.prefix(31).enumerated() { buffer[index] = byte }
            buffer.store(size, at: 32)
            return getsockopt(control, CInt(isSix ? IPPROTO_IPV6 : IPPROTO_IP), option, &buffer, &length) == 0
                ? buffer : nil
        }
        guard let size = ask(64, bytes: 84)?.load(UInt32.self, at: 80),
            var rules = ask(65, bytes: 40 + Int(size), size: size)
        else { return [] }
        // A rule has its own length at the first of these offsets, and 16 bytes of counters at the second.
        let (length, counters) = isSix ? (142, 152) : (90, 96)
        var start = 40
        while start + counters + 16 <= rules.count {
            rules.replaceSubrange(start + counters..<start + counters + 16, with: repeatElement(0, count: 16))
            start += max(counters, Int(rules.load(UInt16.self, at: start + length)))
        }
        return rules
    }
}

extension [UInt8] {
    fileprivate func load<Number: BitwiseCopyable>(_: Number.Type, at offset: Int) -> Number {
        withUnsafeBytes { $0.loadUnaligned(fromByteOffset: offset, as: Number.self) }
    }

    fileprivate mutating func store<Number: BitwiseCopyable>(_ number: Number, at offset: Int) {
        withUnsafeMutableBytes { $0.storeBytes(of: number, toByteOffset: offset, as: Number.self) }
    }
}
