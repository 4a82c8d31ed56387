// swift-tools-version: 6.2
import Foundation
import PackageDescription

// MARK: Contents

/// The modules, by their folders below `Sources`. A module has the name of its folder, and its file of that name says what
/// it is for. It owns all folders below its own, except those that have a line here. docs/ARCHITECTURE.md has the picture.
let sources: [Module] = [
    .library("Raft"),  // consensus, without I/O

    // The etcd-compatible store.
    .library("Store/StateMachine", isHot: true),  // keys, revisions, leases, watches and users, without I/O
    .library("Store/Replica", isHot: true),  // joins Raft and the state machine, without I/O
    .library("Store/Storage", isHot: true, links: ["CRocksDBChecksum"]),  // the log and the database on the disk
    .library("Store/Transport"),  // connections between members
    .library("Store/Snapshots"),  // snapshot files, in etcd's format
    .library("Store/Authentication", isHot: true),  // passwords and tokens
    .library("Store/MemberIdentity"),  // the IDs and URLs of members
    .library("Store/GulpdFlags"),  // gulpd's flags, variables and configuration file
    .library("Store/MemberRuntime", isHot: true),  // a member's threads, timers and peers
    .library("Store/EtcdServer", isHot: true),  // etcd's v3 API
    .library("Store/V2API"),  // etcd's v2 API
    .library("Store/DiscoveryService"),  // serves discovery URLs
    .library("Store/TrustService"),  // the certificate authority of a secure cluster
    .library("Store/Proxy"),  // serves the API on machines that do not vote
    .library("Store/MemberProcess"),  // startup, joining, changes of role and self-repair

    // The clients' side of the store.
    .library("StoreClient/EtcdClient"),  // keys, watches, leases, locks and elections
    .library("StoreClient/MessageQueues"),  // durable queues
    .library("StoreClient/EventStream"),  // reads the events of assemblies
    .library("StoreClient/Voters"),  // reads and changes the set of voters
    .library("StoreClient/Controllers"),  // reports a control loop that keeps failing
    .library("StoreClient/StoreFlags"),  // the flags for TLS and logins
    .library("Trust"),  // admission, identities and sealed secrets of a secure cluster
    .library("Trust/LocalCredentials"),  // the credentials on a machine's disk

    // The agent, which runs instances on its node.
    .library(
        "Agent",
        embedding: ["Dockerfile", "daemon.sh", "runtime.sh", "session.sh"].map { "ImageBuilds/BuildKit/Files/\($0)" }),
    .library("Agent/AgentCore"),  // decides when a run starts, restarts and stops, without I/O
    .library("Agent/Ingress/IngressCore"),  // HAProxy's configuration, without I/O
    .library("Agent/LocalNode"),  // the node's directories, volumes, packet filter and processes
    .library("Agent/Containers"),  // Docker and podman
    .library("Agent/Isolation"),  // a component's user, limits and credentials
    .library("Agent/ComponentFiles"),  // safe access to directories that a component can write
    .library("Agent/LifecycleRunner"),  // runs the scripts of a TOSCA host
    .library("Agent/Guard"),  // the small process that supervises one run
    .library("Agent/RunModel"),  // how a run ended
    .clang("Agent/CGuard"),

    // The engine and its decisions.
    .library("Engine"),  // the leader's control loops
    .library("Engine/Ingress/IngressPlanning"),  // plans certificates, the public address and DNS records
    .library("Engine/EngineProgram"),  // megamd's flags and startup
    .library("Scheduler"),  // places and updates instances, without I/O
    .library("Scheduler/PolicyPlanning"),  // autoscaling and healing, without I/O
    .library("Scheduler/PoolPlanning"),  // plans the machines of pools, without I/O
    .library("Scheduler/AdmissionReader"),  // tells the scheduler which machines are admitted
    .library("Incidents"),  // finds faults and forecasts losses, without I/O

    // The requests of users. The gateway, megam and the engine share this code.
    .library("Operations"),
    .library("Operations/AssemblySources"),  // loads a folder, an upload or a commit
    .library("Operations/Deployments"),  // stored deployments, git sources and previews

    // The gateway, the web UI and the analytics.
    .library("Gateway/APIHandlers"),  // the REST API's handlers
    .library("Gateway/APIRequests"),  // the bodies that megam and the gateway exchange
    .library("Gateway/AccountModel"),  // the values and rules of accounts
    .library("Gateway/Accounts", linking: .qrCodes),  // people, organisations, API keys and the audit, in SQL
    .library("Gateway/OpenID"),  // single sign-on
    .library("Gateway/CAMP"),  // the OASIS CAMP API
    .library("Gateway/GatewayProgram"),  // megam-gateway's flags and startup
    .library("WebUI", excluding: ["Files", "Lint"]),
    .library("Analytics"),  // keeps, searches and exports logs and metrics
    .library("Analytics/AnalyticsModel"),  // queries and retention, without I/O
    .library("Analytics/AnalyticsClient"),
    .library("Analytics/AnalyticsProgram"),  // megam-analytics' flags and startup

    // Machines and whole clusters.
    .library("Clouds/Provisioners"),  // the drivers: EC2, OpenStack, libvirt and external programs
    .library(
        "Clouds/MachineBoot",  // boot scripts and packages for a new machine
        embedding: ["boot", "found", "hostkey", "join", "links", "setup"].map { "Files/\($0).sh" }),
    .library("Clouds/CloudOperations"),  // the requests of admins about clouds, pools and upgrades
    .library("Clouds/ClusterPlanning"),  // the steps that create or destroy a cluster, without I/O
    .library(
        "Clouds/ClusterBuilding",  // performs those steps
        embedding: "claim close collect describe find forget listen ports probe remove root session store undo"
            .split(separator: " ").map { "Scripts/\($0).sh" }),
    .program("Clouds/cloud-call"),  // one call of a driver, for tests

    // The command lines and the shipped programs.
    .library("CommandLines/MegamCommands"),
    .library("CommandLines/GulpctlCommands"),
    .program("Programs/gulpd", links: ["COpenSSLStart", "CStartPriority"] + Jemalloc.modules, linking: .staticSwift),
    .program("Programs/gulp-guard", linking: .staticSwift),
    .library("Programs/ShippedPrograms", links: ["gulpd", "gulp-guard"]),

    // The records and values that the programs share.
    .library("DataModel/LaunchRecords"),  // the store's keys, and most records
    .library("DataModel/LaunchModel"),  // specifications, assignments and their validation
    .library("DataModel/IngressModel"),  // host names and certificates
    .library("DataModel/CloudModel"),  // clouds, pools and machines
    .library("DataModel/TOSCAModel"),  // a service template that has been read
    .library("DataModel/TOSCALifecycle"),  // the order of a TOSCA host's scripts
    .library("DataModel/Bundles"),  // trees of files, named by their content
    .library("DataModel/Feedback"),  // the metrics that agents sample
    .library("DataModel/SecretRedaction"),  // finds and hides secrets
    .library("DataModel/Timetable"),  // the due times of scheduled jobs

    // The files that users write. These modules do no I/O.
    .library("FileFormats/AssemblyFile"),  // megam's own format
    .library("FileFormats/ComposeFile"),  // Docker Compose
    .library("FileFormats/TOSCA"),  // reads a service template
    .library("FileFormats/TOSCAMapping"),  // turns it into an assembly
    .library("FileFormats/YAMLInput"),

    // Clients of all services but the store.
    .library("Clients/AgentClient"),
    .library("Clients/GatewayClient"),
    .library("Clients/BackupBucket"),  // the cluster's backups in S3
    .library("Clients/ACME"),  // orders certificates

    // Protocols.
    .library("Networking/GRPC"),
    .library("Networking/TLS"),
    .library("Networking/WebClient"),  // HTTP/1.1
    .library("Networking/REST"),  // routing, JSON schemas and OpenAPI, without sockets
    .library("Networking/RESTServer"),
    .library("Networking/StatusPages"),  // /metrics and /health
    .library("Networking/AWSProtocol"),  // signatures and XML
    .library("Networking/EtcdAPI", excluding: ["Protos"]),  // generated messages
    .library("Networking/AgentAPI", excluding: ["Protos"]),  // generated messages

    // Simulators and benchmarks.
    .library("Simulators/StoreSimulation"),  // clusters of the store in virtual time
    .library("Simulators/Linearizability"),  // checks a history of operations
    .library("Simulators/RaftScenario"),  // runs scenario files against Raft
    .program("Simulators/simulate"),
    .program("Simulators/simulate-platform"),  // members, engines and agents in virtual time
    .program("Simulators/judge-history"),
    .program("Simulators/raft-scenario"),
    .clang("Simulators/CVirtualOS"),
    .library("Benchmarks/StoreBenchmark", isHot: true),  // measures gulpd and etcd
    .program("Benchmarks/bench", linking: .staticSwift),
    .program("Benchmarks/raft-bench"),
    .program("Benchmarks/simulated-nodes"),

    // Small libraries that every module may import.
    .library("Utilities/AtomicFiles"),
    .library("Utilities/ByteCoding"),
    .library("Utilities/Certificates"),
    .library("Utilities/ChildProcess"),
    .library("Utilities/Digests"),
    .library("Utilities/FairShares"),  // a bounded pool that no holder can use up
    .library("Utilities/HostPort"),
    .library("Utilities/Prometheus"),
    .library("Utilities/Refusals"),  // the typed reason of a refused call
    .library("Utilities/Release"),  // the version
    .library("Utilities/Retry"),
    .library("Utilities/SeededRandom"),
    .library("Utilities/StandardLog"),
    .library("Utilities/TextParsing"),  // sizes, durations, times and text encodings
    .library("Utilities/Waiting"),  // control loops, locks and timeouts
    .library("Utilities/WebSignatures"),  // for JSON Web Tokens
    Module(.target(name: "EmbeddedFiles", path: "Sources/Utilities/EmbeddedFiles", plugins: ["EmbedFiles"])),
    Module(.plugin(name: "EmbedFiles", capability: .buildTool(), path: "Sources/Utilities/EmbedFiles")),

    // The system's libraries, and the C code that adapts them.
    .system("CArchive", pkgConfig: "libarchive", debian: "libarchive-dev"),
    .system("CArgon2", pkgConfig: "libargon2", debian: "libargon2-dev"),
    .system("CCrypt", pkgConfig: "libcrypt", debian: "libcrypt-dev"),
    .system("CFileSync"),
    .system("CLinux"),
    .system("CNghttp2", pkgConfig: "libnghttp2", debian: "libnghttp2-dev"),
    .system("COpenSSL", pkgConfig: "openssl", debian: "libssl-dev"),
    .system("CPostgres", pkgConfig: "libpq", debian: "libpq-dev"),
    .system("CQRCode"),
    .system("CResolver"),
    .system("CRocksDB"),
    .system("CSpawn"),
    .system("CSystemd", pkgConfig: "libsystemd", debian: "libsystemd-dev"),
    .system("CXattr"),
    .system("CZlib", pkgConfig: "zlib", debian: "zlib1g-dev"),
    .clang("SystemLibraries/CChecksum"),
    .clang("SystemLibraries/CLazyLibraries", linking: .asNeeded),
    .clang("SystemLibraries/COpenSSLStart", linking: [.linkedLibrary("crypto")]),
    .clang(
        "SystemLibraries/CRocksDBChecksum", links: ["CChecksum"], linking: .wrap("_ZN7rocksdb6crc32c6ExtendEjPKcm")),
    .clang("SystemLibraries/CRocksDBHooks", linking: .rocksDB),
    .clang("SystemLibraries/CStartPriority", linking: .wrap("setpriority")),
]

/// The Swift tests, by their folders below `Tests/Unit`.
let unitTests: [Module] = [
    .tests("Raft/RaftTests", excluding: ["Scenarios"]),
    .tests("Store/StateMachineTests"),
    .tests("Store/MemberLogicTests", links: ["storage-reader"]),
    .tests("Store/MemberTests"),
    .tests("Store/EtcdServerTests"),
    .tests("StoreClient/StoreClientTests"),
    .tests("Trust/TrustTests"),
    .tests("Agent/AgentLogicTests"),
    .tests("Agent/AgentTests"),
    .tests("Engine/EngineLogicTests"),
    .tests("Engine/EngineTests"),
    .tests("Scheduler/PlanningTests"),
    .tests("Scheduler/SchedulerTests"),
    .tests("Operations/OperationsTests"),
    .tests("Gateway/GatewayTests"),
    .tests("Analytics/AnalyticsTests"),
    .tests("Clouds/CloudsLogicTests"),
    .tests("Clouds/CloudsTests"),
    .tests("CommandLines/GulpctlTests"),
    .tests("CommandLines/MegamTests"),
    .tests("DataModel/DataModelTests"),
    .tests("FileFormats/FileFormatsTests", excluding: ["TOSCA/Scenarios"]),
    .tests("Clients/ClientsTests"),
    .tests("Networking/NetworkingLogicTests"),
    .tests("Networking/NetworkingTests"),
    .tests("Simulators/SimulatorsTests"),
    .tests("Utilities/UtilitiesTests"),
]

/// Programs and libraries that only the tests use.
let testTools: [Module] = [
    .library("TestFiles", at: "Tests/Files"),
    .library("TestSupport", at: "Tests/Support", links: ["CSerialDefault"]),
    Module(.target(name: "CSerialDefault", path: "Tests/SerialDefault")),
    // Fuzzing targets look inside the modules, so they need `-enable-testing` when they are built in release.
    .library("FuzzTargets", at: "Tests/Fuzz/Targets"),
    .program("fuzz", at: "Tests/Fuzz/Program"),
    .tests("FuzzTests", at: "Tests/Fuzz/Tests"),
    .program("gulpd-unsynced", at: "Tests/Unsynced"),  // never syncs, for the tests that must notice lost writes
    .program("storage-reader", at: "Tests/StorageReader"),
    .program("crash-workload", at: "Tests/CrashPoints/Workload"),
    .library(
        "TestedPrograms", at: "Tests/TestedPrograms",
        links: [
            "ShippedPrograms", "simulate", "judge-history", "bench", "gulpd-unsynced", "crash-workload",
            "simulated-nodes", "cloud-call", "simulate-platform",
        ] + (Jemalloc.isInstalled ? ["index-memory"] : [])),
]

let withJemalloc: [Module] = [
    .clang("SystemLibraries/CJemalloc", linking: Jemalloc.linking),
    .program("index-memory", at: "Tests/Counts/IndexMemory"),
]

/// gulpctl, megam, megamd, megam-gateway and megam-analytics are further names of gulpd: see Sources/Programs/gulpd.
let executables = [
    "gulpd", "gulp-guard", "simulate", "simulate-platform", "judge-history", "cloud-call", "raft-scenario",
    "raft-bench", "bench", "simulated-nodes", "gulpd-unsynced", "crash-workload", "fuzz",
]

let package = Package(
    name: "gulp",
    products: executables.map { .executable(name: $0, targets: [$0]) } + [
        .library(name: "Raft", targets: ["Raft"]),
        .library(name: "Linearizability", targets: ["Linearizability"]),
        .library(name: "EtcdClient", targets: ["EtcdClient", "MessageQueues"]),
        .library(name: "EventStream", targets: ["EventStream", "LaunchModel"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-protobuf", from: "1.39.0"),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/jpsim/Yams", from: "6.2.2"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.1", traits: []),
        .package(url: "https://github.com/groue/GRDB.swift", from: "7.10.0"),
    ],
    swiftLanguageModes: [.v6]
)

// MARK: Imports

/// The modules that each module imports. The build refuses any other, and Tests/Layout checks that no name is spare.
let importTable = """
    AccountModel: AssemblySources COpenSSL Digests LaunchModel REST TextParsing
    Accounts: AccountModel AssemblySources Bundles ByteCoding CArgon2 CPostgres CQRCode CloudModel Controllers
        EmbeddedFiles EtcdClient FairShares GRDB LaunchModel Logging OpenID REST Refusals Retry Trust Waiting
    ACME: Certificates Digests LaunchRecords NIOCore NIOHTTP1 TLS WebClient
    AdmissionReader: Certificates EtcdClient Logging Scheduler Trust
    Agent: AgentAPI AgentClient AgentCore BackupBucket Bundles ByteCoding CGuard CLinux Certificates ChildProcess
        CloudModel ComponentFiles Containers Controllers Digests EtcdClient EventStream FairShares Feedback GRPC Guard
        HostPort IngressCore IngressModel Isolation LaunchModel LifecycleRunner LocalNode Logging MessageQueues NIOCore
        NIOHTTP1 NIOPosix Prometheus Release Retry RunModel SecretRedaction StatusPages SwiftProtobuf TLS TOSCALifecycle
        TextParsing Timetable Trust Voters Waiting WebClient
    AgentAPI: SwiftProtobuf
    AgentClient: AgentAPI Bundles Digests EtcdClient Feedback GRPC LaunchRecords NIOCore SwiftProtobuf Trust
    AgentCore: LaunchModel Retry RunModel
    Analytics: AdmissionReader AgentAPI AgentClient AnalyticsModel AssemblySources AtomicFiles ByteCoding Certificates
        Digests EtcdClient Feedback GRDB GRPC LaunchModel Logging NIOCore NIOHTTP1 NIOPosix Prometheus REST Release
        Retry Scheduler SecretRedaction TLS TextParsing Trust Waiting WebClient
    AnalyticsClient: AnalyticsModel Certificates EtcdClient Feedback GRPC LaunchRecords NIOCore NIOHTTP1 TLS Trust
        WebClient
    AnalyticsModel: Feedback LaunchRecords
    AnalyticsProgram: Analytics AnalyticsModel ArgumentParser AssemblyFile Certificates EtcdClient HostPort LaunchModel
        LocalCredentials Logging Prometheus REST RESTServer Release StandardLog StoreFlags TextParsing Trust
    APIHandlers: APIRequests AdmissionReader AgentClient AnalyticsClient AnalyticsModel AssemblyFile AssemblySources
        Bundles CloudModel CloudOperations ClusterPlanning Deployments Digests EtcdClient EventStream FairShares
        Feedback Incidents IngressModel LaunchModel LaunchRecords Logging MachineBoot MessageQueues Operations
        Prometheus REST Scheduler SecretRedaction TextParsing Voters Waiting
    APIRequests: AgentClient AssemblySources CloudOperations Deployments IngressModel LaunchModel Operations REST Voters
    AssemblyFile: Digests LaunchModel SecretRedaction TextParsing Timetable YAMLInput
    AssemblySources: AgentClient AssemblyFile Bundles CArchive CZlib ComposeFile Digests EtcdClient LaunchModel
        Operations SecretRedaction TOSCA TOSCALifecycle TOSCAMapping TOSCAModel TextParsing Waiting YAMLInput
    Authentication: CCrypt COpenSSL Digests WebSignatures
    AWSProtocol: COpenSSL Digests
    BackupBucket: AWSProtocol Certificates CloudModel Digests EtcdClient GRPC LaunchRecords NIOCore NIOHTTP1 NIOPosix
        Retry TLS WebClient
    bench: ArgumentParser StoreBenchmark
    Bundles: ByteCoding CFileSync Digests LaunchRecords TextParsing
    ByteCoding: CChecksum
    CAMP: APIHandlers AssemblyFile AssemblySources Bundles Digests EtcdClient LaunchModel Operations REST TOSCAModel
        TextParsing YAMLInput
    Certificates: COpenSSL Digests
    ChildProcess: CSpawn
    cloud-call: CloudModel Provisioners
    CloudModel: LaunchRecords Release
    CloudOperations: AssemblyFile BackupBucket Certificates CloudModel ClusterPlanning Deployments EtcdClient GRPC
        IngressModel LaunchModel MachineBoot NIOCore Operations PoolPlanning Provisioners Refusals Trust
    ClusterBuilding: AtomicFiles BackupBucket ChildProcess CloudModel ClusterPlanning Controllers Digests EtcdClient
        GatewayClient HostPort LaunchModel Logging MachineBoot NIOCore NIOPosix Provisioners Waiting
    ClusterPlanning: CloudModel HostPort IngressModel LaunchRecords
    ComponentFiles: CGuard
    ComposeFile: AssemblyFile LaunchModel SecretRedaction TextParsing YAMLInput
    Containers: AgentCore Bundles CGuard ChildProcess ComponentFiles Controllers Digests EtcdClient FairShares GRPC
        Guard HostPort Isolation LaunchModel LocalNode NIOConcurrencyHelpers NIOCore NIOHTTP1 NIOPosix Retry RunModel
        TLS Waiting WebClient
    Controllers: EtcdClient LaunchRecords Logging Waiting
    Deployments: AgentClient AssemblyFile AssemblySources Digests EtcdClient LaunchModel Operations Refusals
        SecretRedaction
    Digests: COpenSSL
    DiscoveryService: EtcdAPI EtcdClient GRPC GulpdFlags MemberIdentity NIOCore Waiting
    Engine: ACME AdmissionReader AgentClient AssemblySources Certificates ChildProcess CloudModel Controllers
        Deployments Digests EtcdClient FairShares HostPort Incidents IngressModel IngressPlanning LaunchModel Logging
        MachineBoot NIOCore NIOHTTP1 Operations PolicyPlanning PoolPlanning Prometheus Provisioners Refusals Retry
        Scheduler SecretRedaction Timetable Trust Voters Waiting WebClient
    EngineProgram: ArgumentParser ClusterBuilding Engine EtcdClient LaunchRecords LocalCredentials Logging MachineBoot
        Release StandardLog StatusPages StoreFlags TextParsing Trust
    EtcdAPI: SwiftProtobuf
    EtcdClient: Certificates EtcdAPI GRPC HostPort Logging NIOCore NIOPosix Retry TLS Waiting
    EtcdServer: Authentication ByteCoding Certificates DiscoveryService EtcdAPI EtcdClient GRPC Logging MemberIdentity
        MemberRuntime NIOConcurrencyHelpers NIOCore NIOPosix Raft Replica Snapshots Storage TLS Transport Trust
        TrustService V2API Waiting
    EventStream: EtcdClient LaunchModel MessageQueues Trust Waiting
    GatewayClient: HostPort NIOCore NIOHTTP1 Refusals Retry TLS Waiting WebClient
    GatewayProgram: APIHandlers AccountModel Accounts AnalyticsClient ArgumentParser AtomicFiles CAMP Certificates
        Controllers EtcdClient HostPort IngressModel LaunchModel LocalCredentials Logging Prometheus REST RESTServer
        Release StandardLog StoreFlags TextParsing Trust Waiting WebUI
    GRPC: CNghttp2 CZlib Digests HostPort NIOConcurrencyHelpers NIOCore NIOHTTP1 NIOPosix TLS
    Guard: AtomicFiles CGuard Retry RunModel
    gulp-guard: Guard
    GulpctlCommands: AtomicFiles Certificates EtcdAPI EtcdClient GRPC GulpdFlags HostPort LaunchModel LocalCredentials
        MemberIdentity NIOCore NIOHTTP1 Raft Release Replica Snapshots Storage TextParsing Trust Voters Waiting
        WebClient
    gulpd: Agent AnalyticsProgram CGuard CLazyLibraries Containers EngineProgram EtcdClient GatewayProgram
        GulpctlCommands GulpdFlags HostPort LaunchModel LifecycleRunner LocalNode Logging MegamCommands MemberIdentity
        MemberProcess Proxy StandardLog TLS Waiting
    GulpdFlags: HostPort MemberIdentity Release StandardLog TLS TextParsing Trust WebSignatures Yams
    HostPort: CResolver
    Incidents: CloudModel IngressModel LaunchModel PoolPlanning Scheduler Timetable
    IngressCore: Digests HostPort IngressModel LaunchRecords
    IngressModel: Certificates LaunchRecords
    IngressPlanning: CloudModel FairShares IngressModel LaunchModel LaunchRecords Retry
    Isolation: AgentCore Certificates ComponentFiles Controllers EtcdClient Guard HostPort LaunchModel LocalNode Logging
        Trust Waiting
    judge-history: Linearizability
    LaunchModel: HostPort LaunchRecords
    LifecycleRunner: AgentCore CGuard EtcdClient Guard LaunchModel LocalNode NIOCore NIOHTTP1 Retry RunModel TLS
        TOSCALifecycle TOSCAModel Waiting WebClient
    Linearizability: SeededRandom
    LocalCredentials: AtomicFiles CXattr Certificates EtcdClient HostPort Logging StandardLog TLS Trust Waiting
    LocalNode: AgentCore AtomicFiles CGuard Certificates ChildProcess ComponentFiles Controllers EtcdClient GRPC Guard
        HostPort LaunchModel Logging NIOCore NIOPosix RunModel TLS Trust Waiting
    MachineBoot: Certificates CloudModel Digests EtcdClient GRPC HostPort LaunchModel Logging NIOCore NIOPosix Release
        Trust Waiting WebClient
    MegamCommands: APIRequests AccountModel AgentClient AnalyticsClient AnalyticsModel ArgumentParser AssemblyFile
        AssemblySources AtomicFiles BackupBucket Bundles Certificates ChildProcess CloudModel CloudOperations
        ClusterBuilding ClusterPlanning Deployments Digests EtcdClient EventStream Feedback GatewayClient HostPort
        Incidents IngressModel LaunchModel LocalCredentials MachineBoot MessageQueues NIOCore NIOPosix Operations
        PolicyPlanning Provisioners REST Refusals Release SecretRedaction StoreFlags TLS TOSCALifecycle TextParsing
        Trust Voters Waiting Yams
    MemberIdentity: Certificates Digests HostPort Raft
    MemberProcess: AtomicFiles CSystemd Certificates EtcdAPI EtcdClient EtcdServer GRPC GulpdFlags HostPort
        LocalCredentials Logging MemberIdentity MemberRuntime NIOConcurrencyHelpers NIOCore NIOPosix Prometheus Proxy
        Raft Replica Retry Snapshots StandardLog Storage TLS Transport Trust TrustService Voters Waiting WebClient
    MemberRuntime: Authentication ByteCoding CLinux EtcdAPI GRPC GulpdFlags HostPort Logging MemberIdentity
        NIOConcurrencyHelpers NIOCore NIOPosix Prometheus Raft Replica Snapshots Storage TLS Transport Trust
        WebSignatures
    MessageQueues: EtcdClient Retry Waiting
    OpenID: Digests HostPort NIOCore NIOHTTP1 TLS Waiting WebClient WebSignatures
    Operations: ACME AdmissionReader AgentAPI AgentClient AssemblyFile Bundles Certificates CloudModel Digests
        EtcdClient Feedback GRPC HostPort Incidents IngressModel LaunchModel MessageQueues NIOCore NIOPosix
        PolicyPlanning PoolPlanning Refusals Retry Scheduler SecretRedaction TOSCALifecycle TOSCAModel Timetable Trust
        Voters Waiting WebClient
    PolicyPlanning: Feedback LaunchModel
    PoolPlanning: CloudModel LaunchModel Release Scheduler SeededRandom
    Provisioners: AWSProtocol CArchive ChildProcess CloudModel Digests HostPort LaunchRecords NIOCore NIOHTTP1 Retry TLS
        TextParsing WebClient Yams
    Proxy: Certificates DiscoveryService EtcdAPI EtcdClient EtcdServer GRPC GulpdFlags Logging MemberIdentity NIOCore
        NIOHTTP1 NIOPosix Replica Retry StatusPages TLS Transport Trust V2API Waiting WebClient
    Raft: SeededRandom
    raft-bench: Raft
    raft-scenario: RaftScenario
    RaftScenario: Raft
    Replica: ByteCoding Raft StateMachine
    REST: Digests FairShares HostPort LaunchRecords Refusals TextParsing
    RESTServer: Certificates FairShares HTTPTypes HostPort HummingbirdCore Logging NIOCore NIOHTTP1 NIOHTTPTypes
        NIOPosix Prometheus REST TLS
    Scheduler: CloudModel LaunchModel Retry SecretRedaction Timetable
    SecretRedaction: Digests LaunchModel Logging
    simulate: ArgumentParser StoreSimulation
    simulate-platform: Agent AgentClient AgentCore ArgumentParser AssemblySources CVirtualOS CloudModel CloudOperations
        Deployments Engine EtcdAPI EtcdClient GRPC Incidents IngressCore Isolation LaunchModel LocalNode Logging
        MachineBoot MemberRuntime NIOCore NIOPosix Operations Replica RunModel StoreSimulation SwiftProtobuf Trust
        Waiting
    simulated-nodes: ArgumentParser Certificates EtcdAPI EtcdClient GRPC LaunchModel Logging NIOCore NIOPosix Proxy
        StandardLog SwiftProtobuf Trust Waiting
    Snapshots: ByteCoding Certificates Digests MemberIdentity Replica StateMachine Storage Trust
    StandardLog: CZlib Logging Waiting
    StateMachine: ByteCoding
    StatusPages: GRPC NIOCore NIOPosix Prometheus TLS
    Storage: AtomicFiles ByteCoding CRocksDB CRocksDBHooks Raft StateMachine
    StoreBenchmark: ByteCoding CLinux COpenSSL Histogram HostPort
    StoreFlags: ArgumentParser EtcdClient
    StoreSimulation: Linearizability Replica SeededRandom
    Timetable: LaunchRecords
    TLS: AtomicFiles COpenSSL Certificates Logging NIOConcurrencyHelpers NIOCore Waiting
    TOSCA: TOSCAModel TextParsing YAMLInput
    TOSCALifecycle: LaunchRecords TOSCAModel
    TOSCAMapping: AssemblyFile Bundles Digests LaunchModel SecretRedaction TOSCALifecycle TOSCAModel
    Transport: ByteCoding HostPort Logging NIOConcurrencyHelpers NIOCore NIOPosix Raft Retry TLS
    Trust: AtomicFiles Certificates Digests EtcdAPI EtcdClient GRPC NIOCore NIOPosix Retry TLS Waiting
    TrustService: Certificates EtcdClient HostPort Trust Voters
    V2API: Certificates Digests EtcdAPI EtcdClient GRPC Logging NIOCore TLS
    Voters: EtcdClient
    Waiting: Logging Retry
    WebClient: HostPort NIOConcurrencyHelpers NIOCore NIOHTTP1 NIOPosix TLS
    WebSignatures: COpenSSL
    WebUI: EmbeddedFiles REST
    YAMLInput: CYaml
    AgentLogicTests: Agent AgentClient AgentCore BackupBucket Bundles Certificates ChildProcess HostPort IngressCore
        IngressModel Isolation LaunchModel LocalNode RunModel SeededRandom Timetable Trust
    AgentTests: Agent AgentAPI AgentCore ComponentFiles Containers Digests EtcdClient Feedback GRPC Guard LaunchModel
        LocalNode Logging NIOCore NIOPosix RunModel SeededRandom TestFiles TestSupport
    AnalyticsTests: Analytics AnalyticsModel EtcdClient Feedback LaunchModel Logging NIOHTTP1 Prometheus SeededRandom
        TestSupport WebClient
    ClientsTests: ACME BackupBucket Certificates CloudModel LaunchModel SeededRandom
    CloudsLogicTests: AWSProtocol CloudModel ClusterPlanning LaunchModel Provisioners SeededRandom TestFiles
    CloudsTests: Certificates ChildProcess CloudModel EtcdClient HostPort LaunchModel Logging MachineBoot Provisioners
        Release SeededRandom TestFiles TestSupport Trust Yams
    crash-workload: Raft Replica StateMachine Storage
    DataModelTests: Bundles IngressModel LaunchModel SecretRedaction SeededRandom StateMachine TestFiles Timetable
    EngineLogicTests: AssemblyFile CloudModel Engine Feedback Incidents IngressModel IngressPlanning LaunchModel
        Operations PolicyPlanning Scheduler SeededRandom
    EngineTests: ArgumentParser Engine EngineProgram EtcdClient LaunchModel Logging TestSupport
    EtcdServerTests: Certificates DiscoveryService EtcdAPI EtcdClient EtcdServer GRPC HostPort LaunchModel Logging
        MemberIdentity NIOCore NIOPosix Proxy Replica SeededRandom Storage SwiftProtobuf TestSupport Trust TrustService
        V2API
    FileFormatsTests: AssemblyFile AssemblySources Bundles ComposeFile LaunchModel SeededRandom TOSCA TOSCALifecycle
        TOSCAMapping TOSCAModel TestFiles
    fuzz: FuzzTargets
    FuzzTargets: Agent Authentication BackupBucket Bundles COpenSSL Certificates ChildProcess ClusterPlanning EtcdAPI
        EtcdServer GRPC LaunchModel Logging MachineBoot MemberRuntime NIOCore NIOEmbedded OpenID Raft Replica
        SeededRandom StateMachine Storage SwiftProtobuf TLS Transport Trust V2API WebSignatures
    FuzzTests: FuzzTargets
    GatewayTests: APIHandlers AccountModel AssemblyFile AssemblySources Deployments Digests EtcdAPI EtcdClient Feedback
        HostPort LaunchModel REST Scheduler SeededRandom
    GulpctlTests: EtcdAPI EtcdClient GRPC GulpctlCommands TextParsing
    gulpd-unsynced: MemberProcess StandardLog
    index-memory: CJemalloc StateMachine
    MegamTests: AgentAPI ArgumentParser CloudModel ClusterPlanning EtcdClient GRPC GatewayClient IngressModel
        LaunchModel MegamCommands NIOCore NIOPosix Operations Refusals SeededRandom TestSupport Voters
    MemberLogicTests: Authentication ByteCoding CRocksDBChecksum EtcdAPI FuzzTargets GRPC GulpdFlags HostPort
        MemberIdentity MemberProcess MemberRuntime NIOCore Raft Replica SeededRandom StandardLog StateMachine Storage
        TLS TestFiles Voters WebSignatures
    MemberTests: ByteCoding Certificates GulpdFlags HostPort LaunchModel Logging MemberIdentity MemberProcess
        MemberRuntime NIOConcurrencyHelpers NIOCore NIOPosix Raft Replica SeededRandom Snapshots StateMachine Storage
        TLS Transport
    NetworkingLogicTests: Certificates FuzzTargets NIOConcurrencyHelpers NIOCore NIOEmbedded NIOPosix OpenID
        SeededRandom TLS WebClient
    NetworkingTests: CNghttp2 FuzzTargets GRPC NIOConcurrencyHelpers NIOCore NIOEmbedded NIOPosix TLS
    OperationsTests: AssemblyFile AssemblySources Bundles ComposeFile Deployments Engine EtcdClient Feedback HostPort
        Incidents IngressModel LaunchModel Operations Scheduler SecretRedaction SeededRandom
    PlanningTests: AgentCore CloudModel Incidents IngressModel LaunchModel PoolPlanning RunModel Scheduler
        SecretRedaction SeededRandom StateMachine Timetable
    RaftTests: Raft RaftScenario SeededRandom TestFiles
    SchedulerTests: AssemblyFile CloudModel Feedback LaunchModel PolicyPlanning PoolPlanning Scheduler SeededRandom
    SimulatorsTests: Linearizability StoreSimulation TestFiles
    StateMachineTests: ByteCoding Replica SeededRandom StateMachine
    storage-reader: ByteCoding Raft StateMachine Storage
    StoreClientTests: Certificates Controllers EtcdClient GRPC LaunchModel Logging MessageQueues NIOCore NIOPosix
        SecretRedaction SeededRandom TOSCALifecycle TestFiles TestSupport Trust Voters Waiting WebClient
    TestSupport: EtcdClient HostPort TestFiles
    TrustTests: Certificates EtcdClient GRPC LocalCredentials Logging NIOCore NIOPosix SeededRandom TLS Trust
    UtilitiesTests: AtomicFiles ByteCoding Digests FairShares HostPort Logging Retry SeededRandom StandardLog
        TextParsing Waiting
    """

/// The modules of other packages, with the product and the package that bring each.
let foreign: [String: (product: String, package: String)] = [
    "ArgumentParser": ("ArgumentParser", "swift-argument-parser"), "CYaml": ("Yams", "Yams"),
    "GRDB": ("GRDB", "GRDB.swift"),
    "Histogram": ("Histogram", "hdrhistogram-swift"), "HTTPTypes": ("HummingbirdCore", "hummingbird"),
    "HummingbirdCore": ("HummingbirdCore", "hummingbird"), "Logging": ("Logging", "swift-log"),
    "NIOConcurrencyHelpers": ("NIOConcurrencyHelpers", "swift-nio"), "NIOCore": ("NIOCore", "swift-nio"),
    "NIOEmbedded": ("NIOEmbedded", "swift-nio"), "NIOHTTP1": ("NIOHTTP1", "swift-nio"),
    "NIOHTTPTypes": ("HummingbirdCore", "hummingbird"), "NIOPosix": ("NIOPosix", "swift-nio"),
    "SwiftProtobuf": ("SwiftProtobuf", "swift-protobuf"), "Yams": ("Yams", "Yams"),
]

// MARK: From the tables to SwiftPM's targets

/// A target, without the dependencies that `importTable` gives it.
struct Module {
    let target: Target
    /// The modules that it needs without importing them.
    let links: [String]

    init(_ target: Target, links: [String] = []) {
        self.target = target
        self.links = links
    }

    /// Every request to the store passes the modules with `isHot`. Their generic code is specialised across modules, and they
    /// drop the exclusivity checks that debug builds make. SwiftPM would refuse such a module to other packages.
    static func library(
        _ folder: String, at path: String? = nil, isHot: Bool = false, links: [String] = [], excluding: [String] = [],
        embedding files: [String] = [], linking: [LinkerSetting]? = nil
    ) -> Module {
        let hot = ["-cross-module-optimization", "-enforce-exclusivity=unchecked"]
        let target = Target.target(
            name: name(of: folder), path: path ?? "Sources/\(folder)", exclude: excluding,
            resources: files.isEmpty ? nil : files.map(Resource.embedInCode),
            swiftSettings: isHot ? [.unsafeFlags(hot, .when(configuration: .release))] : [], linkerSettings: linking)
        return Module(target, links: links)
    }

    static func program(
        _ folder: String, at path: String? = nil, links: [String] = [], linking: [LinkerSetting] = []
    ) -> Module {
        let target = Target.executableTarget(
            name: name(of: folder), path: path ?? "Sources/\(folder)", swiftSettings: [], linkerSettings: linking)
        return Module(target, links: links)
    }

    static func tests(
        _ folder: String, at path: String? = nil, links: [String] = [], excluding: [String] = []
    ) -> Module {
        let target = Target.testTarget(
            name: name(of: folder), path: path ?? "Tests/Unit/\(folder)", exclude: excluding, swiftSettings: [])
        return Module(target, links: links)
    }

    /// A module in C or C++.
    static func clang(_ folder: String, links: [String] = [], linking: [LinkerSetting]? = nil) -> Module {
        Module(.target(name: name(of: folder), path: "Sources/\(folder)", linkerSettings: linking), links: links)
    }

    static func system(_ name: String, pkgConfig: String? = nil, debian: String? = nil) -> Module {
        Module(
            .systemLibrary(
                name: name, path: "Sources/SystemLibraries/\(name)", pkgConfig: pkgConfig,
                providers: debian.map { [.apt([$0])] }))
    }

    private static func name(of folder: String) -> String { URL(fileURLWithPath: folder).lastPathComponent }
}

/// The programs allocate with jemalloc if Debian's libjemalloc-dev is installed, which `make` ensures. Otherwise they use the C
/// library's slower allocator (docs/contributing/decisions/threads.md).
enum Jemalloc {
    static let isInstalled = FileManager.default.fileExists(atPath: "/usr/include/jemalloc/jemalloc.h")
    static let modules = isInstalled ? ["CJemalloc"] : []

    /// cluster/build/swiftpm provides an object file, because `megam` must start on a machine that lacks the library.
    static var linking: [LinkerSetting] {
        let object: LinkerSetting? = Context.environment["JEMALLOC_OBJECT"].map { .unsafeFlags(["-Xlinker", $0]) }
        return [object ?? .linkedLibrary("jemalloc"), .linkedLibrary("m"), .linkedLibrary("stdc++")]
    }
}

extension [LinkerSetting] {
    /// Links the Swift libraries into a release build, so that the program runs on a machine without a Swift toolchain.
    ///
    /// `swift build --static-swift-stdlib` would do the same, but a build without that flag would then rebuild everything. The
    /// compiler does not know of these flags and names only some parts of Foundation, so all are listed.
    /// By default a program exports all its Swift symbols, whose table takes megabytes of memory. Symbols that replace a
    /// library's stay exported. Packed relocations take a fiftieth of the 3 MB that each start would read.
    ///
    /// No test target may depend on such a program: it would inherit these flags, and the test libraries are not static.
    static var staticSwift: Self {
        let libraries = [
            "Foundation", "FoundationInternationalization", "FoundationEssentials", "CoreFoundation",
            "_FoundationICU", "_FoundationCShims", "_FoundationCollections", "swiftSynchronization", "swiftCore",
        ]
        let options = ["--end-group", "--no-export-dynamic", "-z", "pack-relative-relocs"]
        let flags =
            ["-static-stdlib", "-Xlinker", "--start-group"] + libraries.map { "-l\($0)" }
            + options.flatMap { ["-Xlinker", $0] }
        return [.unsafeFlags(flags, .when(configuration: .release))]
    }

    /// Each release of Debian has another RocksDB, so one set of packages must bring its own (docs/contributing/decisions/packages.md).
    static var rocksDB: Self { [":librocksdb.a", "snappy", "lz4", "zstd", "bz2", "z"].map { .linkedLibrary($0) } }

    /// It is linked into the gateway, so that an upgrade needs no further package.
    static var qrCodes: Self { [.linkedLibrary(":libqrcodegen.a")] }

    static var asNeeded: Self {
        [.unsafeFlags(["-Xclang-linker", "--config=\(Context.packageDirectory)/cluster/build/link.cfg"])]
    }

    /// Sends the calls of a function to its replacement `__wrap_NAME`.
    static func wrap(_ symbol: String) -> Self { [.unsafeFlags(["-Xlinker", "--wrap=\(symbol)"])] }
}

var imports: [String: [String]] = [:]
for row in importTable.replacingOccurrences(of: "\n ", with: " ").split(separator: "\n") {
    let names = row.split { $0 == " " || $0 == ":" }.map(String.init)
    imports[names[0]] = Array(names.dropFirst())
}

let modules = sources + unitTests + testTools + (Jemalloc.isInstalled ? withJemalloc : [])
let paths = modules.compactMap(\.target.path)
for module in modules {
    let target = module.target
    let imported = imports[target.name] ?? []
    var products: Set<String> = []
    target.dependencies = (imported + module.links).compactMap { name in
        guard let (product, package) = foreign[name] else { return .byName(name: name) }
        return products.insert(product).inserted ? .product(name: product, package: package) : nil
    }
    // Swift lets a module import whatever has been built before it. So the list also goes to the compiler, as conditions,
    // and cluster/build/frontend refuses an import that is not among them.
    target.swiftSettings? += (["LISTS_IMPORTS"] + imported.map { "IMPORTS_\($0)" }).map { .define($0) }
    let folder = "\(target.path ?? "")/"
    target.exclude += paths.filter { $0.hasPrefix(folder) }.map { String($0.dropFirst(folder.count)) }
    package.targets.append(target)
}

// SwiftPM links all test targets into one program. The debug shard needs only those of some folders: see Tests/Runner/plan.py.
if let folders = Context.environment["GULP_TESTED_FOLDERS"]?.split(separator: ",") {
    package.targets.removeAll { target in
        target.isTest && !folders.contains { target.path?.contains("/\($0)/") == true }
    }
}

// SwiftPM rebuilds a module only when a dependency that it lists has changed. But compiled code also relies on the
// layout of types further down, and crashes if that is stale. So each target lists all our libraries below it.
let libraries = Dictionary(uniqueKeysWithValues: package.targets.filter { $0.type == .regular }.map { ($0.name, $0) })

@MainActor func listedLibraries(of target: Target) -> [Target] {
    target.dependencies.compactMap { if case .byNameItem(let name, _) = $0 { libraries[name] } else { nil } }
}

for target in package.targets {
    var waiting = listedLibraries(of: target)
    var listed = Set(waiting.map(\.name))
    while let library = waiting.popLast() {
        for lower in listedLibraries(of: library) where listed.insert(lower.name).inserted {
            target.dependencies.append(.byName(name: lower.name))
            waiting.append(lower)
        }
    }
}
