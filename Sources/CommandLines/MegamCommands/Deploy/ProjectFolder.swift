import ArgumentParser
import AssemblySources
import Deployments
import Foundation
import LaunchModel
import Operations

/// The project in the working directory, whose assembly a command means if it names none.
enum ProjectFolder {
    static var exists: Bool { SourceFile.isProject(folder: ".") }

    /// Returns the name of the assembly of a folder's project.
    static func assemblyName(in folder: String = ".", environment: [String: String]) throws -> String {
        guard SourceFile.isProject(folder: folder) else {
            throw CommandFailure(.usage, "this folder has no project; name the assembly, or go to its folder")
        }
        if let noted = try NotedName(ofFolder: folder, environment)?.read() { return noted }
        let source = try SourceFile(path: folder)
        guard let name = try source.outline().name ?? source.nameOfFolder else {
            throw CommandFailure(.usage, "\(source.displayName) has no name; name the assembly")
        }
        return name
    }

    /// Refuses a command that has neither a name nor a project, before any cluster is called.
    static func validate(given: String?) throws {
        guard given == nil, !exists else { return }
        throw ValidationError("Missing expected argument '<name>'; name an assembly, or go to a project's folder")
    }
}

extension Session {
    /// Returns the given name, or else that of the project in the working directory.
    ///
    /// - Parameter announcing: says so if the folder has chosen the name. A command that acts on the assembly sets it.
    func assembly(named given: String?, announcing: Bool = false) async throws -> String {
        if let given { return given }
        let name = try await assembly(ofFolder: ".")
        if announcing { announceChoice(of: name) }
        return name
    }

    /// Returns the name of the assembly of a folder's project.
    func assembly(ofFolder folder: String) async throws -> String {
        let own = try ProjectFolder.assemblyName(in: folder, environment: environment)
        if try NotedName(ofFolder: folder, environment)?.read() != nil { return own }
        return await follower(ofClone: folder, named: own) ?? own
    }

    /// Returns the assembly that `megam deploy URL` has made of the repository which a folder is a clone of.
    ///
    /// It is nil if there is none, or if an assembly has the project's own name.
    func follower(ofClone folder: String, named own: String) async -> String? {
        guard let clone = Clone(around: folder) else { return nil }
        for url in clone.remotes.prefix(3) {
            let name = RepositoryOptions.assemblyName(for: url, folder: clone.folder)
            guard name != own, Names.complaint(about: name) == nil,
                let source = try? await cluster.gitSource(of: name, organisation: nil).source,
                clone.isFollowed(by: source)
            else { continue }
            return await lacksAssembly(own) ? name : nil
        }
        return nil
    }

    /// Describes that assembly. It does not exist during its first build, so the error names an open deployment.
    func showProject(named given: String?) async throws -> AssemblyDetail {
        let name = try await assembly(named: given)
        do { return try await cluster.show(name) } catch let error where error.isNotFound {
            guard let open = try? await cluster.deployments(of: name, organisation: nil).last(where: { !$0.hasEnded })
            else { throw error }
            throw CommandFailure(
                .failed, "\(name) is not launched yet; \(open.title) is under way, and \(open.pathsOn)")
        }
    }

    /// Returns the full name of an assembly, a component or an instance.
    ///
    /// In a project's folder, `web` stands for the project's component, unless an assembly has that name.
    func subject(named given: String?, announcing: Bool = false) async throws -> String {
        guard let given else { return try await assembly(named: nil, announcing: announcing) }
        let first = String(given.prefix { $0 != "." })
        guard Names.complaint(about: first) == nil, ProjectFolder.exists, await lacksAssembly(first),
            let own = try? await assembly(named: nil), let specification = try? await cluster.specification(of: own),
            specification.components.contains(where: { $0.name == first })
        else { return given }
        let chosen = "\(own).\(given)"
        if announcing { announceChoice(of: chosen) }
        return chosen
    }

    private func announceChoice(of name: String) {
        console.complain("using \(printable(name)), of the project in this folder")
    }

    /// After any other failure the name keeps its meaning, and the command itself reports that failure.
    func lacksAssembly(_ name: String) async -> Bool {
        do {
            _ = try await cluster.specification(of: name)
            return false
        } catch {
            return error.isNotFound
        }
    }
}
