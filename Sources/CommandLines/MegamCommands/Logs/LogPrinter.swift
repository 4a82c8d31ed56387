import Foundation
import LaunchModel
import Operations

/// Writes lines of logs, with whose they are if they are of several.
struct LogPrinter: Sendable {
    let session: Session
    /// The width of the prefix that names a line's source; nil if there is only one instance.
    let prefixWidth: Int?
    /// Instances that are on several nodes.
    let ambiguous: Set<InstanceID>
    /// The instance whose lines need no prefix. Others may join it by an update.
    private let sole: InstanceID?
    private let showsTimes: Bool

    init(_ session: Session, _ sources: LogSources, showsTimes: Bool = false) {
        self.showsTimes = showsTimes
        self.session = session
        let (instances, placed) = (sources.instances, sources.slots.map(\.instance))
        let ambiguous = Set(Dictionary(grouping: placed, by: \.self).filter { $0.value.count > 1 }.keys)
        self.ambiguous = ambiguous
        let names = sources.slots.map { Self.name(of: $0, ambiguous) } + instances.map { "\($0.component).\($0.index)" }
        prefixWidth = instances.count > 1 || placed.count > 1 ? names.map(\.count).max() : nil
        sole = prefixWidth == nil ? placed.first ?? instances.first : nil
    }

    func print(_ batch: LogBatch) throws {
        if batch.lines.isEmpty { return }
        guard session.format == .table else {
            for entry in batch.entries { try session.printNext(entry) { "" } }
            return
        }
        let prefix = self.prefix(of: Slot(instance: batch.instance, node: batch.node))
        var bytes: [UInt8] = []
        for line in batch.lines {
            if showsTimes { bytes += "\(Timestamp(milliseconds: line.nanoseconds / 1_000_000)) ".utf8 }
            bytes += prefix
            // Mark the lines that come from the agent and not from the component.
            if line.stream == .agent { bytes += "-- ".utf8 }
            bytes += line.text
            bytes.append(UInt8(ascii: "\n"))
        }
        try session.console.write(bytes)
    }

    private func prefix(of slot: Slot) -> [UInt8] {
        if slot.instance == sole { return [] }
        let name = Self.name(of: slot, ambiguous)
        let text = name + String(repeating: " ", count: max(0, (prefixWidth ?? 0) - name.count)) + " | "
        guard session.console.isTerminal else { return Array(text.utf8) }
        // The same colour for an instance wherever it is.
        let sum = slot.instance.component.utf8.reduce(slot.instance.index) { $0 &+ Int($1) }
        return Array("\u{1b}[\([36, 33, 32, 35, 34][abs(sum % 5)])m\(text)\u{1b}[0m".utf8)
    }

    private static func name(of slot: Slot, _ ambiguous: Set<InstanceID>) -> String {
        let name = "\(slot.instance.component).\(slot.instance.index)"
        return ambiguous.contains(slot.instance) ? "\(name)@\(slot.node)" : name
    }
}
