import ArgumentParser
import Deployments
import LaunchModel

/// The arguments that name one deployment.
struct DeploymentChoice: ParsableArguments {
    @Argument(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @Argument(help: "The deployment's number (default: the newest).")
    var number: Int?

    @Option(help: "The organisation, if the assembly is not launched.")
    var organisation: String?

    /// In a project's folder, a lone number is that of a deployment.
    private var meant: (name: String?, number: Int?) {
        guard number == nil, let name, let lone = Int(name), ProjectFolder.exists else { return (self.name, number) }
        return (nil, lone)
    }

    static func validate(name: String?, organisation: String?) throws {
        if let complaint = name.flatMap(Names.complaint(about:)) { throw ValidationError(printable(complaint)) }
        try NameOptions.validate(organisation: organisation)
    }

    func validate() throws {
        try ProjectFolder.validate(given: name)
        try Self.validate(name: name, organisation: organisation)
    }

    func find(in session: Session) async throws -> Deployment {
        let assembly = try await session.assembly(named: meant.name)
        let kept = try await session.cluster.deployments(of: assembly, organisation: organisation)
        guard let newest = kept.first else { throw CommandFailure(.failed, "\(assembly) has no deployments") }
        guard let wanted = meant.number else { return newest }
        if let found = kept.first(where: { $0.number == wanted }) { return found }
        throw CommandFailure(
            .failed, "\(assembly) has no deployment \(wanted); megam deployments \(assembly) lists those that are kept")
    }
}
