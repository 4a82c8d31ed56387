import ArgumentParser
import Deployments
import LaunchModel
import Operations

struct ShowCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show an assembly and its instances.", discussion: CommandStatus.help)

    @Argument(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @Flag(help: "Print the current revision's file, as its author wrote it.")
    var file = false

    @OptionGroup var global: GlobalOptions

    func validate() throws { try ProjectFolder.validate(given: name) }

    func run(in session: Session) async throws {
        let name = try await session.assembly(named: self.name)
        if file {
            let kept = try await session.cluster.keptFile(of: name)
            return try session.print(kept) { kept.text }
        }
        let detail = try await session.cluster.show(name)
        let activity = try await session.cluster.activities(of: name).activity(of: name, in: detail.organisation)
        try session.print(WithActivity(base: detail, activity: activity)) {
            detail.text(with: activity, within: session.console.width)
        }
    }
}

extension AssemblyDetail {
    fileprivate func text(with activity: Activity?, within width: Int?) -> String {
        var lines = ["name      \(name)"]
        lines += Words.addresses(addresses)
        if let organisation, organisation != Ownership.standard { lines.append("owner     \(printable(organisation))") }
        if let state {
            lines.append("state     \(state.state) for \(Words.age(since: state.since))")
            if let reason = state.reason { lines.append("reason    \(printable(reason))") }
        } else {
            lines.append("state     accepted, not looked at by an engine yet")
        }
        if let wanted { lines.append("wanted    \(wanted.state), generation \(wanted.generation)") }
        lines.append("launch    \(launch)")
        let origin = specification.revision.map { ", \($0.summary), \(Words.age(since: $0.time)) ago" } ?? ""
        lines.append("revision  \(revision)\(origin)")
        if let rollout = state?.rollout { lines.append("rollout   \(printable(rollout))") }
        if let live { lines.append((state?.state == .running ? "live      " : "last ran  ") + live.summary) }
        for (label, text) in activity?.facts ?? [] {
            lines.append(label + String(repeating: " ", count: max(1, 10 - label.count)) + text)
        }
        if !specification.inputs.isEmpty {
            let inputs = specification.inputs.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
            lines.append("inputs    \(printable(inputs.joined(separator: ", ")))")
        }
        for name in specification.outputs?.keys.sorted() ?? [] {
            lines.append("output    " + printable(outputs?[name].map { "\(name)=\($0)" } ?? "\(name) is not known now"))
        }
        return lines.map { $0 + "\n" }.joined() + "\n" + componentsText(within: width) + "\n"
            + instancesText(within: width)
    }

    private func componentsText(within width: Int?) -> String {
        var table = Table(
            "COMPONENT", "COUNT", "CORES", "MEMORY", "RESTART", "ON-DISCONNECT", "DEPENDS-ON", "COMMAND")
        for component in specification.components {
            let resources = component.requirements.resources
            let words = [component.container?.image, component.command.isEmpty ? nil : component.command]
            let command = (words.compactMap(\.self) + component.arguments).joined(separator: " ")
            let policy = specification.scalingPolicy(of: component.name)
            let notes = [
                component.container.flatMap { $0.pin == nil ? nil : "image: \($0.imageAndBuild)" },
                policy.map { "count chosen by policy \($0.name)" },
                component.schedule.map { "schedule: \($0.timing); see megam schedules \(name)" },
            ]
            table.add(
                component.name, "\(counts[component.name] ?? component.count)",
                resources.millicores == 0 ? "-" : Words.cores(resources.millicores),
                resources.memoryBytes == 0 ? "-" : Words.bytes(resources.memoryBytes),
                component.restart.when.rawValue, component.onDisconnect.rawValue,
                component.prerequisites.isEmpty ? "-" : component.prerequisites.joined(separator: ","),
                Words.shortened(command, to: 50), notes: notes.compactMap(\.self))
        }
        return table.text(within: width)
    }

    func instancesText(within width: Int?) -> String {
        var table = Table("INSTANCE", "STATE", "NODE", "PID", "RESTARTS", "UPTIME", "TOKEN", "REVISION")
        for place in instances {
            let report = place.report
            let isUp = report?.state == .running || report?.state == .starting
            var notes = (report?.outputs ?? [:]).sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
            notes += (place.addresses ?? [:]).sorted { $0.key < $1.key }.map { "port \($0.key): \($0.value)" }
            if place.isPrimary == true { notes.insert("primary", at: 0) }
            if place.healthy != nil { notes.append("health: \(report?.unhealthy ?? "passes")") }
            if let hindrance = state?.hindrances?["\(place.instance)"] { notes.append("waits: \(hindrance)") }
            if let reason = report?.reason { notes.append("reason: \(reason)") }
            if let end = report?.lastEnd {
                notes.append("last end: \(end.text), \(Words.age(since: end.time)) ago")
            }
            table.add(
                "\(place.instance.component).\(place.instance.index)", place.state, place.node ?? "-",
                isUp ? report?.pid.map { "\($0)" } ?? "-" : "-", report.map { "\($0.restarts)" } ?? "-",
                isUp ? report?.startedAt.map { Words.age(since: $0) } ?? "-" : "-",
                place.token.map { "\($0)" } ?? "-", place.revision.map { "\($0)" } ?? "-", notes: notes)
        }
        if revision == 1 { table.remove(column: "REVISION") }
        return table.text(within: width)
    }
}
