import Dispatch
import Guard
import LaunchModel
import Waiting

extension ProcessRuntime: Preflighting {
    /// Checks the user, the working directory and the program. A path among the component's own files cannot be checked,
    /// because the old run still uses that directory.
    package func preflight(_ component: ComponentSpecification, progress: @escaping PreparedRun.Progress)
        async throws(Preflight.Failure)
    {
        // A look-up of a user may ask a directory service, and a path may be on a network's disk.
        if let failure = try? await DispatchQueue.global().result(of: { Self.failure(of: component) }) { throw failure }
    }

    private static func failure(of component: ComponentSpecification) -> Preflight.Failure? {
        if let user = component.user, let detail = StartCheck.complaint(aboutUser: user) {
            return Preflight.Failure(.user, user, detail: detail)
        }
        let directory = component.workingDirectory
        if let directory, let detail = StartCheck.complaint(aboutDirectory: directory) {
            return Preflight.Failure(.directory, directory, detail: detail)
        }
        let ansible = LifecycleContract.playbookProgram
        if component.runsPlaybooks == true, StartCheck.complaint(aboutProgram: ansible, searchPath: searchPath) != nil {
            return Preflight.Failure(.program, ansible, detail: LifecycleContract.missingAnsible)
        }
        guard component.runsLifecycle != true else { return nil }
        var command = component.command
        if command.contains("/"), !command.hasPrefix("/") {
            guard let directory else { return nil }
            command = "\(directory)/\(command)"
        }
        let detail = StartCheck.complaint(
            aboutProgram: command, searchPath: component.environment["PATH"] ?? searchPath)
        return detail.map { Preflight.Failure(.program, component.command, detail: $0) }
    }
}
