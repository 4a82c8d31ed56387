import ArgumentParser
import CloudOperations
import LaunchModel
import Operations

/// Finds the instance that a person means by an assembly's or a component's name.
enum BackupOwner {
    static func validate(_ name: String) throws {
        guard [name, name + ".0", name + ".a.0"].contains(where: { InstanceID($0) != nil }) else {
            throw ValidationError("write an instance such as shop.db.0 (ASSEMBLY.COMPONENT.INDEX), or shop.db, or shop")
        }
    }

    static func assembly(of name: String) -> String { String(name.prefix { $0 != "." }) }

    static func find(_ name: String, in session: Session) async throws -> InstanceID {
        if let instance = InstanceID(name) { return instance }
        return try choose(name, among: await session.cluster.backups(of: assembly(of: name)))
    }

    static func choose(_ name: String, among all: [InstanceBackups]) throws -> InstanceID {
        if let instance = InstanceID(name) { return instance }
        let found = all.map(\.instance).filter { $0.description.hasPrefix(name + ".") }
        if let only = found.first, found.count == 1 { return only }
        throw found.isEmpty
            ? CommandFailure(.failed, "\(name) has no backups; see megam backups list \(assembly(of: name))")
            : CommandFailure(.usage, "choose one of \(some(found.map(\.description)))")
    }
}
