import LaunchModel
import Operations
import REST

/// The operations of assemblies and components.
enum Operation: String, CaseIterable {
    case stop, start, rollback, scale

    var isOfComponent: Bool { self == .scale }

    var summary: String {
        switch self {
        case .stop: "Stops an assembly."
        case .start: "Starts an assembly."
        case .rollback: "Takes an assembly back to an earlier revision."
        case .scale: "Sets the number of a component's instances."
        }
    }

    var parameter: Description.Parameter? {
        switch self {
        case .stop, .start: nil
        case .rollback: ("revision", "Number", false, "The revision; without it, the last one that ran.")
        case .scale: ("count", "Number", true, "The number of instances.")
        }
    }

    func run(on assembly: String, _ component: String, body: [UInt8], in store: LaunchStore) async throws {
        let given = try JSONBody.decode([String: JSONTree].self, from: body)
        var number: Int?
        for (name, value) in given {
            guard name == parameter?.name else {
                throw Problem.invalid(name, "\(self) takes \(parameter?.name ?? "no parameter")")
            }
            guard case .whole(let whole) = value, (0...1_000_000).contains(whole) else {
                throw Problem.invalid(name, "must be a whole number from 0 to 1000000")
            }
            number = Int(whole)
        }
        switch self {
        case .stop: _ = try await store.stop(assembly)
        case .start: _ = try await store.start(assembly)
        case .rollback: _ = try await store.rollBack(assembly, to: number)
        case .scale:
            guard let number else { throw Problem.invalid("count", "is missing; give the number of instances") }
            _ = try await store.scale(assembly, to: [component: number])
        }
    }
}
