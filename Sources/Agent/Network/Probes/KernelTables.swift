/// Reads the tables in /proc/net.
enum KernelTables {
    /// Takes the file `if_inet6`, whose lines begin with an address and end with its interface.
    static func publicSixGates(in table: [UInt8]) -> [MachineNetwork.Gate] {
        rows(of: table).compactMap { fields -> MachineNetwork.Gate? in
            guard fields.count == 6, fields[0].count == 32, let number = UInt128(text(fields[0]), radix: 16),
                AddressSet.everybody(isSix: true).contains(number)
            else { return nil }
            let groups = (0..<8).map { (index: Int) in text(fields[0].dropFirst(4 * index).prefix(4)) }
            return MachineNetwork.Gate(interface: text(fields[5]), address: groups.joined(separator: ":"))
        }
    }

    /// Takes the file `tcp` or `tcp6`, and returns the addresses that have a connection to a port, or have just had one.
    static func callers(of port: Int, in table: [UInt8]) -> [UInt128] {
        let (established, timeWait) = ("01", "06")
        return rows(of: table).compactMap { fields -> UInt128? in
            guard fields.count > 3, [established, timeWait].contains(text(fields[3])),
                let local = endpoint(fields[1]), let remote = endpoint(fields[2])
            else { return nil }
            return local.port == port ? remote.address : nil
        }
    }

    /// The kernel prints an address as words of 32 bits in the machine's byte order. IPv4 is mapped into IPv6.
    private static func endpoint(_ field: ArraySlice<UInt8>) -> (address: UInt128, port: Int)? {
        let parts = field.split(separator: UInt8(ascii: ":"))
        guard parts.count == 2, [8, 32].contains(parts[0].count), let port = Int(text(parts[1]), radix: 16) else {
            return nil
        }
        var address: UInt128 = parts[0].count == 8 ? 0xFFFF : 0
        for start in stride(from: 0, to: parts[0].count, by: 8) {
            guard let word = UInt32(text(parts[0].dropFirst(start).prefix(8)), radix: 16) else { return nil }
            address = (address << 32) | UInt128(word.bigEndian)
        }
        return (address, port)
    }

    private static func rows(of table: [UInt8]) -> [[ArraySlice<UInt8>]] {
        table.split(separator: UInt8(ascii: "\n")).map { $0.split(separator: UInt8(ascii: " ")) }
    }

    private static func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
}
