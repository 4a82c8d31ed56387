/// The types that every template knows without an import.
///
/// One set serves versions 1.0 to 1.3, so it takes what any of them takes: `Container` keeps the properties that 1.1
/// moved to `Compute`, and every `host` asks for `Container`. Names lack their kind's prefix, and a type without
/// `derived_from` derives from its kind's `Root`.
enum NormativeTypes {
    static let file = "(normative types)"
    static let root = Composer.compose(Array(text.utf8), file: file, report: Report())

    /// The names of earlier versions, with those of 1.3.
    static let formerNames = [
        "tosca.nodes.BlockStorage": "tosca.nodes.Storage.BlockStorage",
        "tosca.nodes.ObjectStorage": "tosca.nodes.Storage.ObjectStorage",
        "tosca.datatypes.network.Credential": "tosca.datatypes.Credential",
    ]

    /// The full name for each spelling: `tosca.nodes.Compute`, `tosca:Compute`, `Compute`.
    static let fullNames: [TypeKind: [String: String]] = Dictionary(
        uniqueKeysWithValues: TypeKind.allCases.map { kind in
            var names = formerNames.filter { $0.key.hasPrefix(kind.prefix) }
            let written = (root?[kind.section]?.entries ?? []).map(\.key.name)
            // The last word of a name is accepted too, as in `BlockStorage`. Container and endpoint types are excepted: a
            // bare `Application` more likely means a missing type of the template's own, which must be reported.
            let lastWords = written.filter { !$0.hasPrefix("Container.") && !$0.hasPrefix("Endpoint.") }.map {
                (String($0.split(separator: ".").last ?? ""), $0)
            }
            // Whole names come last, so that `Compute` does not mean `Abstract.Compute`.
            for (short, name) in lastWords + written.map({ ($0, $0) }) {
                for form in [short, "tosca:" + short, kind.prefix + name] { names[form] = kind.prefix + name }
            }
            return (kind, names)
        })

    private static let text = """
        dsl_definitions:
          - &string {type: string}
          - &text {type: string, required: false}
          - &number {type: integer, required: false}
          - &size {type: scalar-unit.size, required: false}
          - &version {type: version, required: false}
          - &port {type: PortDef, required: false}
          - &ports {type: range, required: false, constraints: [in_range: [1, 65535]]}
          - &credential {type: Credential, required: false}
          - &addresses {type: list, entry_schema: string, required: false}
          - &off {type: boolean, default: false}
          - &any [0, UNBOUNDED]
          - &hosted {capability: Container, relationship: HostedOn}
        data_types:
          Root:
          json: {derived_from: string}
          xml: {derived_from: string}
          Credential:
            properties:
              protocol: *text
              token_type: {type: string, default: password}
              token: *string
              keys: {type: map, entry_schema: string, required: false}
              user: *text
          TimeInterval: {properties: {start_time: {type: timestamp}, end_time: {type: timestamp}}}
          network.NetworkInfo: {properties: {network_name: *text, network_id: *text, addresses: *addresses}}
          network.PortInfo:
            properties: {port_name: *text, port_id: *text, network_id: *text, mac_address: *text, addresses: *addresses}
          network.PortDef: {derived_from: integer, constraints: [in_range: [1, 65535]]}
          network.PortSpec:
            properties:
              protocol: {type: string, default: tcp, constraints: [valid_values: [udp, tcp, igmp]]}
              source: *port
              source_range: *ports
              target: *port
              target_range: *ports
        artifact_types:
          Root:
          File:
          Deployment:
          Deployment.Image: {derived_from: Deployment}
          Deployment.Image.VM: {derived_from: Deployment.Image}
          Implementation:
          Implementation.Bash: {derived_from: Implementation, file_ext: [sh, bash]}
          Implementation.Python: {derived_from: Implementation, file_ext: [py]}
          template:
          # The specification lists this one as an example, but templates use it without an import.
          Deployment.Image.Container.Docker: {derived_from: Deployment.Image}
        capability_types:
          Root:
          Node:
          Container:
            properties:
              name: *text
              num_cpus: {<<: *number, constraints: [greater_or_equal: 1]}
              cpu_frequency: {type: scalar-unit.frequency, required: false, constraints: [greater_or_equal: 0.1 GHz]}
              disk_size: *size
              mem_size: *size
          Compute: {derived_from: Container}
          Network: {properties: {name: *text}}
          Storage: {properties: {name: *text}}
          Endpoint:
            properties:
              protocol: {type: string, default: tcp}
              port: *port
              secure: *off
              url_path: *text
              port_name: *text
              network_name: {type: string, default: PRIVATE}
              initiator: {type: string, default: source, constraints: [valid_values: [source, target, peer]]}
              ports: {type: map, entry_schema: PortSpec, required: false, constraints: [min_length: 1]}
            attributes: {ip_address: *string}
          Endpoint.Public: {derived_from: Endpoint, properties: {network_name: PUBLIC, floating: *off, dns_name: *text}}
          Endpoint.Admin: {derived_from: Endpoint, properties: {secure: true}}
          Endpoint.Database: {derived_from: Endpoint}
          Attachment:
          OperatingSystem: {properties: {architecture: *text, type: *text, distribution: *text, version: *version}}
          Scalable:
            properties:
              min_instances: {type: integer, default: 1}
              max_instances: {type: integer, default: 1}
              default_instances: *number
          network.Bindable: {derived_from: Node}
          network.Linkable: {derived_from: Node}
        interface_types:
          Root:
          node.lifecycle.Standard: {create, configure, start, stop, delete}
          relationship.Configure:
            {pre_configure_source, pre_configure_target, post_configure_source, post_configure_target,
             add_target, add_source, target_changed, remove_target, remove_source}
        relationship_types:
          Root:
            attributes: &identity {tosca_id: *string, tosca_name: *string, state: {type: string, default: initial}}
            interfaces: {Configure: {type: Configure}}
          DependsOn: {valid_target_types: [Node]}
          HostedOn: {valid_target_types: [Container]}
          ConnectsTo: {valid_target_types: [Endpoint], properties: {credential: *credential}}
          AttachesTo:
            valid_target_types: [Attachment]
            properties: {location: {type: string, constraints: [min_length: 1]}, device: *text}
          RoutesTo: {derived_from: ConnectsTo}
          network.LinksTo: {derived_from: DependsOn, valid_target_types: [Linkable]}
          network.BindsTo: {derived_from: DependsOn, valid_target_types: [Bindable]}
        node_types:
          Root:
            attributes: *identity
            capabilities: {feature: Node}
            requirements: [dependency: {capability: Node, node: Root, relationship: DependsOn, occurrences: *any}]
            interfaces: {Standard: {type: Standard}}
          Abstract.Compute: {capabilities: {host: Compute}}
          Compute:
            derived_from: Abstract.Compute
            attributes:
              private_address: *string
              public_address: *string
              networks: {type: map, entry_schema: NetworkInfo}
              ports: {type: map, entry_schema: PortInfo}
            capabilities: {endpoint: Endpoint.Admin, os: OperatingSystem, scalable: Scalable, binding: Bindable}
            requirements:
              - local_storage: {capability: Attachment, node: BlockStorage, relationship: AttachesTo, occurrences: *any}
          SoftwareComponent:
            properties: {component_version: *version, admin_credential: *credential}
            requirements: [host: {<<: *hosted, node: Compute}]
          WebServer:
            derived_from: SoftwareComponent
            capabilities: {data_endpoint: Endpoint, admin_endpoint: Endpoint.Admin, host: Compute}
          WebApplication:
            properties: {context_root: *text}
            capabilities: {app_endpoint: Endpoint}
            requirements: [host: {<<: *hosted, node: WebServer}]
          DBMS:
            derived_from: SoftwareComponent
            properties: {root_password: *text, port: *number}
            capabilities: {host: Compute}
          Database:
            properties: {name: *string, port: *number, user: *text, password: *text}
            capabilities: {database_endpoint: Endpoint.Database}
            requirements: [host: {<<: *hosted, node: DBMS}]
          Abstract.Storage: {properties: {name: *text, size: *size}}
          Storage.ObjectStorage:
            derived_from: Abstract.Storage
            properties: {name: {required: true}, maxsize: *size}
            capabilities: {storage_endpoint: Endpoint}
          Storage.BlockStorage:
            derived_from: Abstract.Storage
            properties:
              size: {required: true, constraints: [greater_or_equal: 1 MB]}
              volume_id: *text
              snapshot_id: *text
            capabilities: {attachment: Attachment}
          Container.Runtime: {derived_from: SoftwareComponent, capabilities: {host: Compute, scalable: Scalable}}
          Container.Application:
            requirements:
              - host: {<<: *hosted, node: Container.Runtime}
              - storage: {capability: Storage, occurrences: *any}
              - network: {capability: Endpoint, occurrences: *any}
          LoadBalancer:
            properties: {algorithm: *text}
            capabilities: {client: Endpoint.Public}
            requirements: [application: {capability: Endpoint, relationship: RoutesTo, occurrences: *any}]
          network.Network:
            properties:
              {ip_version: {type: integer, default: 4, constraints: [valid_values: [4, 6]]}, cidr: *text,
               start_ip: *text, end_ip: *text, gateway_ip: *text, network_name: *text, network_id: *text,
               segmentation_id: *text, network_type: *text, physical_network: *text,
               dhcp_enabled: {type: boolean, default: true}}
            attributes: {segmentation_id: *string}
            capabilities: {link: Linkable}
          network.Port:
            properties:
              {ip_address: *text, order: {type: integer, default: 0, constraints: [greater_or_equal: 0]},
               is_default: *off, ip_range_start: *text, ip_range_end: *text}
            attributes: {ip_address: *string}
            requirements:
              - link: {capability: Linkable, relationship: LinksTo}
              - binding: {capability: Bindable, relationship: BindsTo}
        group_types:
          Root: {interfaces: {Standard: {type: Standard}}}
        policy_types:
          Root:
          Placement:
          Scaling:
          Update:
          Performance:
        """
}
