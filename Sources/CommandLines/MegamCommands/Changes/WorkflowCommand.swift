import ArgumentParser
import Operations
import TOSCALifecycle

struct WorkflowCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "workflow", abstract: "Run a workflow of a TOSCA template, or list them.",
        discussion: """
            It shows each activity as it begins and ends. It ends with 0 if the run has succeeded, and with 3 if it \
            has failed, was cancelled or was interrupted. The run goes on if the command is ended.

            \(CommandStatus.help)
            """)

    @Argument(help: "The assembly.")
    var name: String

    @Argument(help: "The workflow to run. Without it, the workflows and the last run are listed.")
    var workflow: String?

    @OptionGroup var inputs: InputOptions

    @Flag(help: "Start the run, and do not wait for it.")
    var detach = false

    @Flag(help: "Start nothing; follow the last run to its end.")
    var follow = false

    @Flag(help: "Let no further activity of the workflow's run begin.")
    var cancel = false

    @Option(help: "How long to wait for the run (default: until it ends).", transform: duration)
    var waitTimeout: Duration?

    @OptionGroup var global: GlobalOptions

    func validate() throws {
        try inputs.validate(besides: nil)
        guard [detach, follow, cancel].count(where: \.self) <= 1 else {
            throw ValidationError("give only one of --detach, --follow and --cancel")
        }
        if workflow == nil, detach || cancel || !inputs.isEmpty { throw ValidationError("name the workflow") }
        if follow || cancel, !inputs.isEmpty { throw ValidationError("inputs are only for the start of a run") }
    }

    func run(in session: Session) async throws {
        let list = try await session.cluster.workflows(of: name)
        if follow {
            guard let run = list.run, workflow == nil || run.workflow == workflow else {
                throw CommandFailure(
                    .failed, "there is no such run to follow; megam workflow \(name) shows the last one")
            }
            return try await follow(run, in: session)
        }
        guard let workflow else { return try session.print(list) { list.text } }
        if cancel {
            let run = try await session.cluster.cancelWorkflow(workflow, of: name)
            return try session.print(run) { "cancelled \(run.title); scripts that have begun run to their end\n" }
        }
        let names = list.workflows.first { $0.name == workflow }?.parameters.map(\.name) ?? []
        let run = try await session.cluster.runWorkflow(
            workflow, of: name, inputs: inputs.values(for: names, on: session.console))
        session.progress("started \(run.title)")
        if detach { session.conclude(run) } else { try await follow(run, in: session) }
    }

    private func follow(_ first: WorkflowRun, in session: Session) async throws {
        let deadline = waitTimeout.map { ContinuousClock.now + $0 }
        var run = first
        var shown: [Int: WorkflowRun.Activity] = [:]
        var lastNote: String?
        while true {
            for (index, each) in run.activities.enumerated() where each.state != .pending && shown[index] != each {
                shown[index] = each
                session.progress(printable(each.line))
            }
            guard run.state == .running else { break }
            if let deadline, deadline <= .now {
                throw CommandFailure(.timedOut, "\(run.title) goes on; megam workflow \(name) --follow shows it")
            }
            try await Task.sleep(for: .milliseconds(300))
            var note: String?
            do {
                guard let latest = try await session.cluster.workflows(of: name).run, latest.id == run.id else {
                    throw CommandFailure(.failed, "the record of \(run.title) is gone, so its result is not known")
                }
                run = latest
                note = run.state == .running ? run.reason : nil
            } catch {
                guard let failure = CommandFailure(known: error), failure.status == .storeUnreachable else {
                    throw error
                }
                note = "the run cannot be read, so megam keeps trying"
            }
            if let note, note != lastNote { session.warn([note]) }
            lastNote = note
        }
        session.conclude(run)
        guard run.state == .succeeded else {
            let hint = run.state == .failed ? "; megam logs \(name) has the scripts' output" : ""
            throw CommandFailure(.assemblyError, run.summary + hint)
        }
        session.progress(run.summary)
    }
}

extension WorkflowRun {
    fileprivate var title: String { "run \(number) (\(printable(workflow)))" }
    fileprivate var summary: String { "\(title): \(state.rawValue)\(reason.map { ": \(printable($0))" } ?? "")" }
}

extension WorkflowRun.Activity {
    fileprivate var line: String {
        "\(step): \(activity) on \(instance): \(state.rawValue)\(reason.map { ": \($0)" } ?? "")"
    }
}

extension WorkflowList {
    fileprivate var text: String {
        guard !workflows.isEmpty || run != nil else { return "\(name) has no workflows\n" }
        var table = Table("WORKFLOW", "INPUTS", "DESCRIPTION")
        for each in workflows {
            let inputs = each.parameters.map { $0.required ? $0.name : "[\($0.name)]" }.joined(separator: " ")
            table.add(
                each.name, inputs.isEmpty ? "-" : inputs, each.description ?? "-",
                notes: each.refusal.map { ["it cannot run: \($0)"] } ?? [])
        }
        guard let run else { return table.text() }
        let start = "started \(Words.time(run.time))\(run.by.map { " by \(printable($0))" } ?? "")"
        let lines = run.activities.map { "  \(printable($0.line))\n" }
        return "\(table.text())\n\(run.summary)\n  \(start)\n\(lines.joined())"
    }
}
