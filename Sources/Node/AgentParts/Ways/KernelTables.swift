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

    private static func rows(of table: [UInt8]) -> [[ArraySlice<UInt8>]] {
        table.split(separator: UInt8(ascii: "\n")).map { $0.split(separator: UInt8(ascii: " ")) }
    }

    private static func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
}
