import EtcdClient
import Foundation
import Glibc
import HostPort
import LaunchModel
import Trust

/// How an agent presents its node, and where it keeps what it needs.
public struct AgentConfiguration: Sendable {
    /// The node's name, unique in the cluster.
    public var nodeName: String
    /// The absolute path of the directory for runs, logs and the lease ID. The agent creates it if it is missing.
    public var dataDirectory: String
    /// Members of the store.
    public var endpoints: [EtcdEndpoint]
    /// The TLS settings and the user for the store. Components get none of them.
    package var access = EtcdAccess()
    /// This machine's place in a secure cluster; nil in an open one.
    package var trust: MachineTrust?
    /// The endpoints that components are told; nil for those of the agent.
    package var componentEndpoints: [EtcdEndpoint]?
    /// The absolute path of the authorities that sign the store's certificates, for components; nil if it is not known.
    package var storeAuthorities: String?
    /// Whether the client also uses the other members that the endpoints announce.
    public var followsMembers = true
    /// The path of the program `gulp-guard`.
    public var guardExecutable: String
    /// The path of gulpd, whose hidden commands run under guards.
    public var ownExecutable = "gulpd"
    /// `unix:///PATH` or `tcp://HOST:PORT` of the container engine; nil: the node runs no containers.
    public var containerEngine: String?
    /// The addresses that a secure cluster closes to components; nil for the well-known ones of clouds.
    package var metadataAddresses: [String]?
    /// Where the agent's own service (logs) listens; port 0 takes a free one.
    public var listenHost: String
    public var listenPort: Int
    /// The host name or address at which others reach this node's components.
    public var advertiseHost: String
    /// The host at which others reach the agent's service; nil: the same.
    public var advertiseServiceHost: String?
    /// The port at which others reach the agent's service; nil: the one that it listens on.
    public var advertisePort: Int?
    /// Where the node stands, for components that ask for a zone.
    public var zone: String?
    /// The labels that components can require.
    public var labels: [String: String]
    /// The cores and memory that the node offers to components.
    public var capacity: Resources
    /// How long the node counts as alive without a sign of life. Whole seconds; at least 5.
    public var leaseTTL: Duration
    /// The version of this program, for the node's record.
    public var version: String
    /// The size at which a run's log rotates. Two files are kept.
    public var logLimitBytes: Int
    /// The ports that the agent gives to components.
    public var portRange = 61_000...65_535
    /// How long a directory stays that an update or a scale-down has left.
    public var keep: Duration = .seconds(7 * 86_400)
    /// It counts only if ``isDoor``.
    package var door = IngressConfiguration()
    package var builder = BuilderConfiguration()
    package var storeUpload: StoreUpload?
    /// Whether the node tests the network paths of its traffic.
    package var probesPaths = true
    /// The hosts of `--host-whitelist`, in lower case. `*` stands for all.
    package var listedHosts: Set<String> = ["*"]

    package var isDoor: Bool { labels[NodeRecord.doorLabel] == "true" }

    public init(
        nodeName: String, dataDirectory: String, endpoints: [EtcdEndpoint], guardExecutable: String,
        listenHost: String = "0.0.0.0", listenPort: Int = 0, advertiseHost: String,
        advertiseServiceHost: String? = nil, advertisePort: Int? = nil, zone: String? = nil,
        labels: [String: String] = [:], capacity: Resources = Self.detectedCapacity(),
        leaseTTL: Duration = .seconds(10), version: String, logLimitBytes: Int = 10 << 20
    ) {
        self.nodeName = nodeName
        self.dataDirectory = dataDirectory
        self.endpoints = endpoints
        self.guardExecutable = guardExecutable
        self.listenHost = listenHost
        self.listenPort = listenPort
        self.advertiseHost = advertiseHost
        self.advertiseServiceHost = advertiseServiceHost
        self.advertisePort = advertisePort
        self.zone = zone
        self.labels = labels
        self.capacity = capacity
        self.leaseTTL = leaseTTL
        self.version = version
        self.logLimitBytes = logLimitBytes
    }

    /// Whether the agent's port serves plain HTTP under this `Host` header. A web page can read the answers only under a
    /// name of its own that it has pointed at this machine (DNS rebinding), so addresses and the node's names need no listing.
    package func serves(hostHeader: String) -> Bool {
        let host = HostAndPort.Parts(hostHeader).host.lowercased()
        if listedHosts.contains("*") || listedHosts.contains(host) || IPNetwork.isAddress(host) { return true }
        return host == "localhost" || host == advertiseHost.lowercased() || host == advertiseServiceHost?.lowercased()
    }

    /// Throws if an agent could not work with this configuration.
    public func validate() throws(AgentError) {
        if let text = Names.complaint(aboutNode: nodeName) { throw AgentError("the agent cannot start: \(text)") }
        if !dataDirectory.hasPrefix("/") {
            throw AgentError("the agent's data directory \"\(dataDirectory)\" must be an absolute path")
        }
        if Glibc.access(guardExecutable, X_OK) != 0 {
            throw AgentError(
                "there is no program at \(guardExecutable): install gulp-guard beside gulpd, or say where it is")
        }
        if endpoints.isEmpty { throw AgentError("the agent needs at least one endpoint of the store") }
        if advertiseHost.isEmpty { throw AgentError("the agent needs an address at which others reach its node") }
        if leaseTTL < .seconds(5) || leaseTTL > .seconds(3_600) {
            throw AgentError("the agent's lease must last between 5 seconds and an hour, not \(leaseTTL)")
        }
        if logLimitBytes < 64 << 10 {
            throw AgentError("a log file must be allowed 64 KiB at least, not \(logLimitBytes) bytes")
        }
    }
}

/// The settings of an ingress node.
package struct IngressConfiguration: Sendable {
    /// nil for the usual port, at all addresses unless the node is on loopback.
    package var http: HostAndPort?
    package var https: HostAndPort?
    /// The ports that TCP routes may take.
    package var tcpPorts: [ClosedRange<Int>] = []
    /// A path, or a name in the system's folders.
    package var program = "haproxy"
}

/// The settings of the container in which a node builds images.
package struct BuilderConfiguration: Sendable {
    package enum Image: Equatable, Sendable {
        /// The cluster makes it.
        case shared
        /// The absolute path of an archive.
        case file(String)
        /// The node's engine builds.
        case unwanted
    }

    package var image = Image.shared
    /// nil for the default, as in the next field.
    package var memoryBytes: Int64?
    package var cacheBytes: Int64?
}

/// Why an agent cannot work, for the person who started it.
public struct AgentError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Says what happened, on what, and what to do.
    public var description: String

    package init(_ description: String) { self.description = description }

    /// The failure of a system call.
    package init(cannot action: String, _ subject: String, _ error: CInt = errno) {
        description = "cannot \(action) \(subject): \(String(cString: strerror(error)))"
    }
}

extension AgentConfiguration {
    /// This machine's ``NodeRecord/architecture``.
    package static var architecture: String? {
        #if arch(x86_64)
            "amd64"
        #elseif arch(arm64)
            "arm64"
        #else
            nil
        #endif
    }

    /// The cores and the memory of this machine.
    public static func detectedCapacity() -> Resources {
        let info = ProcessInfo.processInfo
        return Resources(
            millicores: Int64(info.activeProcessorCount) * 1_000, memoryBytes: Int64(clamping: info.physicalMemory))
    }
}
