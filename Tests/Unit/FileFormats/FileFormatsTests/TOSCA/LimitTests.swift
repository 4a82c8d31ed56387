import Foundation
import TOSCA
import TOSCAModel
import Testing

/// Reads on a stack of 512 KiB, the smallest that a task may have.
private func read(_ text: String, others: [String: String] = [:]) async -> Reading {
    let files = others.merging(["a": "tosca_definitions_version: tosca_simple_yaml_1_3\n" + text]) { $1 }
    return await withCheckedContinuation { continuation in
        let thread = Thread {
            continuation.resume(
                returning: TOSCA.read(entry: "a", in: TemplateFiles(files.mapValues { Array($0.utf8) })))
        }
        thread.stackSize = 512 << 10
        thread.start()
    }
}

private func lines(_ count: Int, _ line: (Int) -> String) -> String { (1...count).map { line($0) + "\n" }.joined() }

/// Inputs of which each is made from the one before, which `@` stands for.
private func inputs(_ count: Int, _ value: String, first: String = "x") -> String {
    "topology_template:\n inputs:\n  i0: {default: \(first)}\n"
        + lines(count) {
            "  i\($0): {default: \(value.replacingOccurrences(of: "@", with: "{get_input: i\($0 - 1)}"))}"
        }
}

@Test func aTemplateBeyondALimitIsRefusedWithThatLimit() async {
    let cases: [(String, String)] = [
        ("48 levels", "a: " + String(repeating: "[", count: 5000)),
        ("48 levels", "a0: &a0 x\n" + lines(60) { "a\($0): &a\($0) [*a\($0 - 1)]" }),
        ("a million values", "a0: &a0 x\n" + lines(30) { "a\($0): &a\($0) {*a\($0 - 1) : *a\($0 - 1)}" }),
        ("larger than 4 MiB", String(repeating: "#", count: 4 << 20)),
        ("64 ancestors", "node_types:\n t0:\n" + lines(100) { " t\($0): {derived_from: t\($0 - 1)}" }),
        ("32 levels", inputs(40, "[@]")),
        ("32 levels", "data_types: {T: {properties: {a: {type: T, default: {}}, b: {type: T, default: {}}}}}"),
        ("more than 1 MiB", inputs(30, "{concat: [@, @]}")),
        ("5 million steps", inputs(30, "[@, @]", first: String(repeating: "x", count: 30_000))),
        (
            "5 million steps",
            "node_types: {T: {requirements: [r: {capability: Node, occurrences: [999999999, UNBOUNDED]}]}}\ntopology_template: {node_templates: {a: {type: T}}}"
        ),
        (
            "takes too long",
            inputs(1, "x", first: String(repeating: "a", count: 60) + ", constraints: [pattern: (a+)+b]")
        ),
        ("only 1000 errors", "topology_template:\n node_templates:\n" + lines(1100) { "  n\($0):" }),
    ]
    for (words, text) in cases {
        let errors = await read(text).errors
        #expect(errors.contains { $0.text.contains(words) }, "\(words): \(errors.prefix(2))")
    }
    let chain = Dictionary(uniqueKeysWithValues: (0...1000).map { ("f\($0)", "imports: [f\($0 + 1)]") })
    #expect(await read("imports: [f0]", others: chain).errors.first?.text.contains("at most 1000 files") == true)
    let substitute = "topology_template: {substitution_mappings: {node_type: Root}, node_templates: {n: {type: Root}}}"
    let offers = Dictionary(uniqueKeysWithValues: (0...9).map { ("f\($0)", substitute) })
    #expect(
        await read("imports: \(offers.keys.sorted())\n\(substitute)", others: offers).errors.first?.text.contains(
            "8 deep") == true)
}

/// Work that grew with the square of the length would pass the limit of steps.
@Test func longChainsNeedNoStack() async {
    let count = 3300
    let reading = await read(
        "node_types: {T: {derived_from: SoftwareComponent, properties: {p: {type: string}}}}\ntopology_template:\n node_templates:\n"
            + lines(count) { "  n\($0): {copy: n\($0 + 1), properties: {p: {get_property: [n\($0 + 1), p]}}}" }
            + "  n\(count + 1): {type: T, properties: {p: end}}\n  vm: {type: Compute}")
    #expect(reading.errors == [] && reading.topology.relationships.count == count + 1)
    #expect(reading.topology.nodes.first?.properties["p"] == .string("end"))
}

@Test func aStoredExpressionIsEvaluatedWhenItsUnknownsAreKnown() async throws {
    let reading = await read(
        """
        topology_template:
          node_templates: {vm: {type: Compute}}
          outputs: {o: {join: [[net, token: [get_attribute: [vm, ports, a, addresses, 0], ., 1]], "-"]}}
        """)
    let term = try JSONDecoder().decode(Term.self, from: JSONEncoder().encode(reading.topology.outputs.first?.value))
    #expect(try term.evaluated { _ in nil } == term)
    #expect(
        try term.evaluated { _ in .map(["a": .map(["addresses": .list([.string("10.7.0.1")])])]) } == .string("net-7"))
    #expect(throws: EvaluationError.self) { try term.evaluated { _ in .map([:]) } }
}
