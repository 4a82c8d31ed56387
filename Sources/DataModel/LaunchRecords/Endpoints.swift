/// The healthy or completed instances of a component, in the order of their indexes, as the engine publishes them.
public struct Endpoints: Record {
    public struct Instance: Record {
        public var instance: InstanceID
        /// The address of its node.
        public var host: String
        /// The component's first port.
        public var port: Int?
        public var ports: [String: Int]
        public var outputs: [String: String]

        public init(
            instance: InstanceID, host: String, port: Int? = nil, ports: [String: Int] = [:],
            outputs: [String: String] = [:]
        ) {
            self.instance = instance
            self.host = host
            self.port = port
            self.ports = ports
            self.outputs = outputs
        }

        /// `HOST:PORT`, or the host alone if there is no port.
        public var address: String {
            port.map { "\(host.contains(":") ? "[\(host)]" : host):\($0)" } ?? host
        }
    }

    public var instances: [Instance]

    public init(instances: [Instance] = []) { self.instances = instances }

    /// Returns the variables for a component that binds this one: for `db`, `DB_HOST`, `DB_PORT`, `DB_PORT_NAME` and
    /// `DB_OUTPUT` of the first instance, and `DB_ADDRESSES` of all. Without instances there are none.
    public func variables(of component: String) -> [String: String] {
        guard let first = instances.first else { return [:] }
        let prefix = Names.variable(component) + "_"
        var variables: [String: String] = [:]
        for (name, value) in first.outputs.sorted(by: { $0.key < $1.key }) {
            variables[prefix + Names.variable(name)] = value
        }
        for (name, port) in first.ports { variables[prefix + "PORT_" + Names.variable(name)] = String(port) }
        variables[prefix + "HOST"] = first.host
        if let port = first.port { variables[prefix + "PORT"] = String(port) }
        variables[prefix + "ADDRESSES"] = instances.map(\.address).joined(separator: ",")
        return variables
    }
}
