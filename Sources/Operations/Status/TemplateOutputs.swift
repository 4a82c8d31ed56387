import EtcdClient
import LaunchModel
import TOSCALifecycle

extension LaunchStore {
    /// Evaluates the outputs of a TOSCA template. It leaves out the ones whose hosts do not run.
    public func outputs(of assembly: Assembly) async throws -> [String: String]? {
        guard let formulas = assembly.specification.outputFormulas else { return nil }
        let containers = assembly.specification.components.filter { $0.kind == .container }.map(\.name)
        var records: [HostRecord] = []
        for prefix in [LifecycleLayout.records(assembly.name), Keys.bindings(assembly.name)] {
            records += try await client.get(.prefix(prefix)).kvs.flatMap {
                HostRecord.read($0.value, launch: assembly.launch, containers: containers)
            }
        }
        return formulas.compactMapValues { formula in
            do { return try formula.text(among: records) } catch { return "(\(error))" }
        }
    }
}

extension AssemblySpecification {
    var outputFormulas: [String: Formula]? { outputs?.compactMapValues { try? Formula(json: Array($0.utf8)) } }

    /// The outputs as a template writes them.
    var outputTerms: [String: String] { outputFormulas?.mapValues(\.term.text) ?? [:] }
}
