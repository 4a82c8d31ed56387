import Bundles
import LaunchModel
import TOSCA
import TOSCALifecycle
import TOSCAMapping
import Testing

/// Maps a template with these node templates. Every file exists, and holds its own name.
func map(_ nodes: String, _ rest: String = "", types: String = "") -> TOSCAMapping {
    let text =
        "tosca_definitions_version: tosca_simple_yaml_1_3\ntopology_template: {node_templates: {\n\(nodes)},\n\(rest)}\n\(types)"
    let files = TemplateFiles(read: { _ in Array(text.utf8) }, exists: { _ in true }, list: { _ in [] })
    let reading = TOSCA.read(entry: "t.yaml", in: files)
    #expect(reading.errors == [])
    return TOSCAMapping(reading.topology, name: "t") {
        [BundleEntry(path: $0, content: .file(Array($0.utf8), isExecutable: false))]
    }
}

extension TOSCAMapping {
    func script(of step: String, on host: String) throws -> (script: Script?, awaits: [String: [String]]) {
        guard case .file(let json, _)? = files[host]?.last?.content else { throw RecordError("no plan") }
        let found = try #require(try HostPlan(json: json).steps.first { $0.name == step })
        return (found.script, found.awaits)
    }
}

struct MappingTests {
    @Test func aHostAndItsNodesBecomeOneComponent() {
        let mapping = map(
            """
            My_VM: {type: Compute, capabilities: {host: {properties: {num_cpus: 2, mem_size: 1 MB}},
                scalable: {properties: {default_instances: 2, max_instances: 4}}},
              requirements: [local_storage: {node: Disk, relationship: {type: AttachesTo, properties: {location: d}}}]},
            Disk: {type: BlockStorage, properties: {name: d, size: 1 GB}},
            web: {type: WebServer, requirements: [host: My_VM, dependency: db]},
            sql: {type: DBMS, requirements: [host: {node_filter: {capabilities: [host: {properties: [num_cpus: {in_range: [3, 4]}]}]}}]},
            db: {type: Database, properties: {name: x, port: 5432}, requirements: [host: sql]}
            """,
            """
            policies: [a: {type: tosca.policies.Placement, targets: [web, db], properties: {apart: zone, labels: {a: b}}},
              b: {type: tosca.policies.Scaling, targets: [web], triggers: {
                up: {event: e, condition: {constraint: utilization greater_than 50%, period: 20 s, evaluations: 3}, action: [delegate: scale]},
                sale: {event: e, schedule: {start_time: "2030-01-01T00:00:00Z", end_time: "2030-01-02T00:00:00Z"},
                  action: [delegate: {workflow: scale, inputs: {min_instances: 3}}]}}}]
            """)
        #expect(mapping.errors == [])
        let components = mapping.specification.components.map {
            let need = $0.requirements
            return
                "\($0.name) \($0.count) \(need.resources.millicores) \(need.resources.memoryBytes) \(need.labels.count) "
                + "\($0.dependsOn) \($0.ports?.count ?? 0) \($0.fixedPorts) \($0.hasVolumes)"
        }
        #expect(components == ["my-vm 2 2000 1000000 1 [\"sql\"] 1 [] true", "sql 1 3000 0 1 [] 1 [5432] false"])
        var rule = ScaleRule(metric: "cpu", target: 50, minimum: 1, maximum: 4)
        (rule.isPercent, rule.windowMilliseconds) = (true, 60_000)
        rule.schedules = [.init(from: "2030-01-01T00:00:00Z", until: "2030-01-02T00:00:00Z", minimum: 3)]
        let apart = Policy(name: "a", components: ["my-vm", "sql"], place: PlaceRule(.apart, by: "zone"))
        #expect(mapping.specification.policies == [apart, Policy(name: "b", components: ["my-vm"], scale: rule)])
    }

    @Test(arguments: [1, 2]) func containersTakeOverOrShareTheirHost(count: Int) {
        let image = "artifacts: {i: {type: tosca.artifacts.Deployment.Image.Container.Docker, file: 'nginx:1'}}"
        let containers = (0..<count).map { "c\($0): {type: Container.Application, \(image)}," }.joined()
        let mapping = map(containers + "vm: {type: Compute}, docker: {type: Container.Runtime}")
        let images = mapping.specification.components.map { $0.container?.image ?? $0.name }
        #expect(mapping.errors == [] && images == (count == 1 ? ["nginx:1"] : ["vm", "nginx:1", "nginx:1"]))
        #expect(mapping.specification.policies?.first?.components == (count == 1 ? nil : ["vm", "c0", "c1"]))
    }

    @Test(arguments: [
        ("", ""), (", default: x", ""), ("", ", delete: {implementation: s.sh, outputs: {T: [SELF, t]}}"),
    ])
    func aReaderWaitsForTheStepThatSetsAnAttribute(definition: String, operations: String) throws {
        let mapping = map(
            """
            reader: {type: Root, interfaces: {Standard: {create: {implementation: s.sh, inputs: {V: {get_attribute: [writer, t]}}}}}},
            writer: {type: W, interfaces: {Standard: {configure: {implementation: s.sh, outputs: {T: [SELF, t]}}\(operations)}}}
            """, types: "node_types: {W: {attributes: {t: {type: string\(definition)}}}}")
        #expect(try mapping.script(of: "create of reader", on: "reader").awaits == ["writer": ["configure of writer"]])
    }

    @Test func everyArtifactWithADeployPathIsCopied() throws {
        let mapping = map(
            """
            vm: {type: Compute, interfaces: {Standard: {start: s.sh}}, artifacts: {
              a: {type: File, file: x/a, deploy_path: conf/}, b: {type: File, file: b, deploy_path: conf/},
              s: {type: File, file: s.sh, deploy_path: bin/run}}}
            """)
        let copies = try mapping.script(of: "create of vm", on: "vm").script?.copies
        #expect(mapping.errors == [] && copies == ["conf/a": "x/a", "conf/b": "b", "bin/run": "s.sh"])
    }

    @Test func aCapabilityOfTheFirstVersionReservesRoom() {
        let mapping = map(
            "vm: {type: Box, capabilities: {host: {properties: {num_cpus: 3}}}}",
            types: "node_types: {Box: {capabilities: {host: Container}}}")
        #expect(mapping.specification.components.first?.requirements.resources.millicores == 3_000)
    }

    @Test(arguments: [
        ("Colocate", PlaceRule.Kind.together), ("antivirus.HostAffinity", .together), ("anticolocate", .apart),
        ("AntiHostAffinity", .apart), ("NonColocation", .apart),
    ])
    func theNameOfAPolicysTypeSaysTogetherOrApart(name: String, kind: PlaceRule.Kind) {
        let mapping = map(
            "a: {type: Compute}, b: {type: Compute}", "policies: [p: {type: \(name)}]",
            types: "policy_types: {\(name): {derived_from: tosca.policies.Placement}}")
        #expect(mapping.specification.policies?.map(\.place?.kind) == [kind])
    }

    @Test(
        arguments: [
            ("scale_instances", nil), ("autoscale", nil), ("scale_in", "only add"), ("ScaleDown", "only add"),
            ("escalate", "can only scale"),
        ] as [(String, String?)])
    func aHighMetricOnlyAddsInstances(action: String, complaint: String?) {
        let errors = map(
            "vm: {type: Compute}",
            """
            policies: [p: {type: tosca.policies.Scaling, properties: {max_instances: 3},
              triggers: {t: {event: e, condition: {constraint: idle greater_than 80}, action: [delegate: \(action)]}}}]
            """
        ).errors
        #expect(complaint.map { errors.first?.text.contains($0) == true } ?? errors.isEmpty, "\(errors)")
    }

    @Test func plansThatGrowWithTheSquareOfTheTemplateAreRefused() {
        let inputs = (0..<400).map { "I\($0): {get_attribute: [vm, all]}" }.joined(separator: ",")
        let all = (0..<400).map { "{get_operation_output: [vm, Standard, create, O\($0)]}" }.joined(separator: ",")
        let mapping = map(
            """
            vm: {type: T, attributes: {all: {concat: [\(all)]}},
              interfaces: {Standard: {create: s.sh, start: {implementation: s.sh, inputs: {\(inputs)}}}}}
            """, types: "node_types: {T: {attributes: {all: {type: string}}}}")
        #expect(mapping.errors.map { $0.text.contains("over 32 MiB") } == [true])
    }

    @Test func namesDoNotCollideOrDependOnTheirOrder() {
        let nodes = ["a_b", "a-b", "A.B", "ü", String(repeating: "x_", count: 50)].map { "\($0): {type: Compute}," }
        let (forward, backward) = (map(nodes.joined()), map(nodes.reversed().joined()))
        #expect(
            forward.errors == [] && forward.specification.components == backward.specification.components.reversed())
    }

    @Test func allRefusalsComeAtOnceWithTheirLines() {
        func create(_ text: String) -> String { "{type: Compute, interfaces: {Standard: {create: \(text)}}}" }
        let cases = [
            (create("{implementation: a.yml, inputs: {MEGAM_SECRETS: 1}}"), "MEGAM_SECRETS"),
            (create("a.py"), "Python"),
            (create("a.pp"), "only shell"),
            (create("../a.sh"), "outside"), (create("'http://example.invalid/a.sh'"), "nothing is downloaded"),
            (create("{implementation: {primary: a.sh, operation_host: ORCHESTRATOR}}"), "ORCHESTRATOR"),
            (create("{implementation: a.sh, inputs: {MEGAM_X: 1}}"), "MEGAM_X"),
            (
                "{type: Compute, artifacts: {a: {type: File, file: a, checksum: ff, checksum_algorithm: MD5}}}",
                "is 0cc175b9"
            ),
            (
                "{type: Compute, artifacts: {a: {type: File, file: a.sh, checksum: ff, checksum_algorithm: MD5}}, interfaces: {Standard: {start: a.sh}}}",
                "checksum"
            ),
            (
                "{type: Compute, artifacts: {a: {type: File, file: a, deploy_path: d}, b: {type: File, file: b, deploy_path: d}}}",
                "both copied to d"
            ),
            ("{type: Compute, capabilities: {os: {properties: {type: windows}}}}", "must be linux"),
            ("{type: Compute, capabilities: {host: {properties: {mem_size: 1e30 TB}}}}", "an amount"),
            ("{type: LoadBalancer}", "provides no"),
            (
                "{type: Compute, requirements: [dependency: z]}, z: {type: Compute, requirements: [dependency: n13]}",
                "each other"
            ),
        ]
        let errors = map(
            cases.enumerated().map { "n\($0): \($1.0)" }.joined(separator: ",\n"),
            """
            policies: [a: {type: tosca.policies.Scaling, targets: [z], properties: {speed: 1}},
            b: {type: tosca.policies.Performance}],
            workflows: {deploy: {steps: {s: {target: z, activities: [set_state: started]}}}}
            """
        ).errors
        let expected = cases.map(\.1) + ["speed has no meaning", "nothing enforces", "workflow deploy"]
        #expect(errors.map(\.position.line) == Array(3..<3 + expected.count))
        for (error, words) in zip(errors, expected) { #expect(error.text.contains(words)) }
    }
}
