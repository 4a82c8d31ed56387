import Foundation
import LaunchModel
import LocalNode
import Synchronization

/// Gives each assembly of each organisation a user of its own. Its methods block.
///
/// The file `users` in the agent's directory lists them. No number is ever given again, because its files may remain
/// anywhere on the machine. Numbers are random, so that several agents on one machine differ too.
final class AssemblyUsers: Sendable {
    private struct List: Record {
        /// By `ORGANISATION/ASSEMBLY`.
        var numbers: [String: UInt32] = [:]
    }

    /// This range is above those of subordinate ids and systemd's containers, and fits a signed number.
    static let usualRange: ClosedRange<UInt32> = 0x7000_0000...0x7FFD_FFFF
    /// A machine that is itself a container often has only 65,536 ids.
    static let smallRange: ClosedRange<UInt32> = 30_000...59_999

    private let path: String
    private let range: ClosedRange<UInt32>
    /// nil until the file has been read.
    private let list = Mutex<List?>(nil)

    init(in data: DataDirectory, range: ClosedRange<UInt32> = AssemblyUsers.availableRange) {
        path = "\(data.path)/users"
        self.range = range
    }

    func user(of assembly: String, organisation: String) throws(AgentError) -> ComponentUser {
        let key = "\(organisation)/\(assembly)"
        let number = try list.withLock { known throws(AgentError) -> UInt32 in
            var list: List
            if let known { list = known } else { list = try read() }
            known = list
            if let number = list.numbers[key] { return number }
            let number = try freeNumber(beside: Set(list.numbers.values))
            list.numbers[key] = number
            // The number must be on the disk before any file has it.
            try replaceFile(path, list.json, isDurable: true)
            known = list
            return number
        }
        return ComponentUser(ofAssembly: assembly, number: number)
    }

    /// Returns the organisation that has a user; nil for a user of the machine.
    func organisation(of user: UInt32) throws(AgentError) -> String? {
        let all = try list.withLock { known throws(AgentError) -> List in
            if let known { return known }
            let stored = try read()
            known = stored
            return stored
        }
        guard let key = all.numbers.first(where: { $0.value == user })?.key else { return nil }
        return String(key.prefix { $0 != "/" })
    }

    private func read() throws(AgentError) -> List {
        guard let bytes = try readSmallFile(path, limitBytes: 256 << 20) else { return List() }
        guard let list = try? List(json: bytes), !list.numbers.values.contains(0) else {
            throw AgentError("\(path) is damaged; restore it, or remove it to give all assemblies new users")
        }
        return list
    }

    private func freeNumber(beside taken: Set<UInt32>) throws(AgentError) -> UInt32 {
        let start = UInt32.random(in: range)
        for part in [start..<range.upperBound + 1, range.lowerBound..<start] {
            if let free = part.first(where: { !taken.contains($0) && !Self.isOfMachine($0) }) { return free }
        }
        throw AgentError("all user ids from \(range.lowerBound) to \(range.upperBound) are used; use another node")
    }

    private static func isOfMachine(_ number: UInt32) -> Bool {
        var entry = group()
        var found: UnsafeMutablePointer<group>?
        var buffer = [CChar](repeating: 0, count: 16 << 10)
        let error = getgrgid_r(number, &entry, &buffer, buffer.count, &found)
        return found != nil || error == ERANGE || ComponentUser("\(number)") != nil
    }

    static var availableRange: ClosedRange<UInt32> {
        let maps = ["uid_map", "gid_map"].compactMap { try? readSmallFile("/proc/self/\($0)") }
        return maps.allSatisfy { isMapped(usualRange, by: String(decoding: $0, as: UTF8.self)) }
            ? usualRange : smallRange
    }

    /// Whether one line `INSIDE OUTSIDE COUNT` of a user namespace's map has the whole range.
    static func isMapped(_ range: ClosedRange<UInt32>, by map: String) -> Bool {
        map.split(separator: "\n").contains { line in
            let numbers = line.split(separator: " ").compactMap { UInt32($0) }
            return numbers.count == 3 && numbers[0] <= range.lowerBound && range.upperBound - numbers[0] < numbers[2]
        }
    }
}
