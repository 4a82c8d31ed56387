import LaunchModel
import Operations

/// A command that changes something announces it, shows progress while it waits, and concludes with a document.
extension Session {
    func warn(_ warnings: [String]) {
        for warning in warnings { console.complain("warning: \(printable(warning))") }
    }

    /// Tells people what was stored, and warns if no fit engine is there to do it.
    func announce(_ text: String, warnings: [String] = []) async {
        if format == .table { tell { try console.write(text) } }
        warn(warnings)
        if let warning = await cluster.engineWarning() { warn([warning]) }
    }

    /// Progress is for people: beside a document it goes to standard error.
    func progress(_ line: String) {
        guard format == .table else { return console.writeError(line + "\n") }
        tell { try console.write(line + "\n") }
    }

    func conclude(_ document: some Encodable) {
        if format != .table { tell { try print(document) { "" } } }
    }

    /// Ends a command that asked for a new revision.
    func finish(_ revised: Revised, _ waiting: WaitOptions) async throws {
        var revised = revised
        await announce(revised.text, warnings: revised.warnings)
        if let request = revised.request {
            let began = ContinuousClock.now
            revised.request = try await follow(request, waiting)
            if waiting.wait { try await awaitVisitors(of: revised.name, since: began, limit: waiting.waitTimeout) }
        } else if waiting.wait {
            try await AssemblyWait(
                session: self, name: revised.name, launch: revised.launch, goal: .settled(revision: revised.revision),
                awaitsNextCheck: true
            )
            .runFromNow(limit: waiting.waitTimeout)
        }
        conclude(revised)
    }
}

extension Revised {
    fileprivate var text: String {
        guard let request else { return "nothing to change: \(name) is at revision \(revision)\n" }
        guard changed else { return "\(name) is on its way to revision \(revision) already (request \(request.id))\n" }
        let origin = restores.map { ", which restores revision \($0)" } ?? ""
        return "updating \(name) to revision \(revision)\(origin) (request \(request.id))\n"
            + changes.map { "    \($0.line)\n" }.joined()
    }
}

extension FieldChange {
    /// The change in one line. Long values are cut to the part where they begin to differ.
    var line: String {
        let width = 50
        let shared = zip(old ?? "", new ?? "").prefix { $0 == $1 }.count
        let skipped = max(old?.count ?? 0, new?.count ?? 0) > width ? max(0, shared - 15) : 0
        let values = [old, new].map { value in
            value.map { Words.shortened((skipped > 0 ? "…" : "") + $0.dropFirst(skipped), to: width) } ?? "(none)"
        }
        return printable("\(field): \(values[0]) → \(values[1])")
    }
}
