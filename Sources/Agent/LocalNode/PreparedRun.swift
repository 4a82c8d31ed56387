import AgentCore
import EtcdClient
import Guard
import LaunchModel

/// Everything that a runtime needs to create a run. Paths are absolute paths of the node.
///
/// It holds secrets: never log it, and write it only to files that others cannot read.
package struct PreparedRun: Sendable {
    /// Receives a few words on a slow step, such as "pulling nginx:1.27", for the instance's report.
    package typealias Progress = @Sendable (String) -> Void

    /// The limits of a run in a secure cluster.
    package struct Limits: Sendable {
        /// Whether it runs as its assembly's user, without any privilege.
        package var isConfined: Bool
        package var reachesMetadata: Bool
        /// Whether a container would run as its image's user if it were on a bridge.
        package var lacksOnlyBridge = false
        /// nil if the agent is not root.
        package var assemblyUser: ComponentUser?
        /// A process's view of the machine.
        package var enclosure: MountNamespace?
        /// The folder in which a container's attendant pins mounts; nil if this node cannot mount.
        package var pinFolder: String?

        package init(isConfined: Bool, reachesMetadata: Bool) {
            self.isConfined = isConfined
            self.reachesMetadata = reachesMetadata
        }
    }

    package let key: RunKey
    package let component: ComponentSpecification
    /// The user who must own the run's directories; nil if they stay the agent's. It is nil for a container that runs as
    /// a user of its image, because only its runtime knows those.
    package var owner: ComponentUser?
    /// The variables that do not follow from the fields below. See ``environment``.
    package var variables: [String: String] = [:]
    /// The numbers of the ports at the node's address, by name.
    package var ports: [String: Int] = [:]
    /// The ports of a container that only other components reach. ``ports`` has each under its description.
    package var exposedPorts: [NetworkPort] = []
    /// The names of other components with their addresses, those of its own assembly first.
    package var hostNames: [(name: String, address: String)] = []
    /// Set for a container with names on a bridge.
    package var seat: BridgeAttachment?
    /// Set for a trial copy: the MAC address by which the isolation rules recognise its container.
    package var macAddress: String?
    /// The file that a process with names sees as /etc/hosts.
    package var hostsFile: String?
    /// The volumes' directories, by name. A new one has mode 0700.
    package var volumes: [String: String] = [:]
    /// nil for a process, and for a container that inherits nothing.
    package var image: ImageTraits?
    /// The directories that keep the data of the image's `VOLUME`s, by their paths in the container.
    package var imageData: [String: String] = [:]
    /// The image's `USER`; nil or empty if it names none.
    package var imageUser: String?
    /// The names of the image's variables. If the image sets one for its certificate authorities, the agent does not replace
    /// it.
    package var imageVariables: Set<String> = []
    /// Lines for the beginning of a container's log.
    package var notices: [String] = []
    /// The instance's copy of the component's files.
    package var files: String?
    /// The instance's own working directory.
    package var work: String
    /// The file for the run's outputs. Only its directory exists.
    package var outputs: String
    /// The file of the bound variables, if the component binds others. It is replaced by a rename, so a container must
    /// mount its directory.
    package var bindings: String?
    /// The store, as the node reaches it.
    package var endpoints: [EtcdEndpoint] = []
    /// The file of the authorities that sign the store's certificates.
    package var storeAuthorities: String?
    /// In a secure cluster, the directory of the run's ``CredentialFile``s. They are replaced by renames.
    package var credentials: String?
    /// nil in an open cluster.
    package var limits: Limits?
    /// nil in an open cluster.
    package var organisation: String?

    package init(_ key: RunKey, _ component: ComponentSpecification, in data: DataDirectory) {
        self.key = key
        self.component = component
        work = "\(data.folder(of: key.instance))/work"
        outputs = data.outputs(of: key)
    }

    /// The start of its container's MAC address.
    package var macPrefix: MACPrefix {
        if let trial = key.instance.trial { return MACPrefix(trial: trial) }
        return limits?.reachesMetadata == true
            ? .metadata : MACPrefix(IsolationTag(organisation: organisation ?? Ownership.standard))
    }

    /// Whether the run belongs to a preview, which ingress nodes may call.
    package var isPreview: Bool { key.instance.trial != nil && component.environment[PreviewContract.variable] != nil }

    /// Whether it is a preview's, and a person has allowed it the internet.
    package var isPreviewWithInternet: Bool {
        isPreview && component.environment[PreviewContract.internetVariable] == "1"
    }

    /// The run's environment, without the defaults of its runtime (PATH, HOME). A runtime whose runs see other paths,
    /// ports or endpoints changes those fields in a copy first.
    package var environment: [String: String] {
        var all = variables
        all["MEGAM_ENDPOINTS"] = endpoints.map(\.url).joined(separator: ",")
        all["MEGAM_STORE_CACERT"] = endpoints.contains(where: \.usesTLS) ? storeAuthorities : nil
        if let credentials {
            all["MEGAM_STORE_CACERT"] = "\(credentials)/\(CredentialFile.authorities)"
            var defaults = CredentialFile.variables.mapValues { "\(credentials)/\($0)" }
            for name in imageVariables where !name.hasPrefix("ETCDCTL_") { defaults[name] = nil }
            defaults["ETCDCTL_ENDPOINTS"] = all["MEGAM_ENDPOINTS"]
            all.merge(defaults) { own, _ in own }
        }
        all["MEGAM_OUTPUTS"] = outputs
        all["MEGAM_FILES"] = files
        all["MEGAM_BINDINGS"] = bindings
        for (name, path) in volumes { all["MEGAM_VOLUME_\(Names.variable(name))"] = path }
        for (name, number) in ports where NetworkPort(name) == nil {
            all["MEGAM_PORT_\(Names.variable(name))"] = String(number)
        }
        let hasOwnPort = all["PORT"] != nil || (image != nil && imageVariables.contains("PORT"))
        // An image that publishes SSH first, as Git servers do, would move its web server to that port.
        let first = component.ports?.first { image == nil || ($0.inside ?? $0.number) != 22 }
        if !hasOwnPort, let first { all["PORT"] = ports[first.name].map(String.init) }
        return all
    }
}
