// swift-tools-version: 6.2
import Foundation
import PackageDescription

// The modules are grouped in wings. docs/ARCHITECTURE.md says which wing may import which, and Tests/Layout checks it.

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

/// `imports` are the modules that a target imports, and `links` those that it needs without importing them.
extension Target {
    static func library(
        _ name: String, at path: String? = nil, imports: String = "", links: [String] = [], exclude: [String] = [],
        embedding files: [String] = [], settings: [SwiftSetting] = [], linking: [LinkerSetting]? = nil
    ) -> Target {
        let resources = files.isEmpty ? nil : files.map(Resource.embedInCode)
        return Target.target(
            name: name, path: path, exclude: exclude, resources: resources, swiftSettings: settings,
            linkerSettings: linking
        )
        .importing(imports, links: links)
    }

    static func program(
        _ name: String, at path: String? = nil, imports: String, links: [String] = [], linking: [LinkerSetting] = []
    ) -> Target {
        Target.executableTarget(name: name, path: path, linkerSettings: linking).importing(imports, links: links)
    }

    static func tests(
        _ name: String, at path: String? = nil, imports: String, links: [String] = [], exclude: [String] = []
    ) -> Target {
        Target.testTarget(name: name, path: path, exclude: exclude).importing(imports, links: links)
    }

    /// Swift lets a module import whatever has been built before it. So the list also goes to the compiler, as conditions, and
    /// cluster/build/frontend refuses an import that is not among them.
    private func importing(_ list: String, links: [String] = []) -> Target {
        let names = list.split(whereSeparator: \.isWhitespace).map(String.init)
        var products: Set<String> = []
        dependencies = (names + links).compactMap { name in
            guard let (product, package) = foreign[name] else { return .byName(name: name) }
            return products.insert(product).inserted ? .product(name: product, package: package) : nil
        }
        swiftSettings = (swiftSettings ?? []) + (["LISTS_IMPORTS"] + names.map { "IMPORTS_\($0)" }).map { .define($0) }
        return self
    }
}

/// For the modules that every request passes: their generic code is made for the types that gulpd uses, also across modules, and no check at run time
/// repeats what debug builds and their tests check. Not for what other packages may use, which SwiftPM would refuse them.
let hot: [SwiftSetting] = [
    .unsafeFlags(["-cross-module-optimization", "-enforce-exclusivity=unchecked"], .when(configuration: .release))
]

/// The programs allocate with jemalloc where Debian's libjemalloc-dev is installed, as `make` sees to, and else with the C library, more slowly
/// (docs/decisions/threads.md). cluster/build/swiftpm links it in, because `megam` must start on a machine that lacks it.
let hasJemalloc = FileManager.default.fileExists(atPath: "/usr/include/jemalloc/jemalloc.h")
let jemalloc = hasJemalloc ? ["CJemalloc"] : []

/// For the programs that ship: the Swift libraries are linked into them in release builds, so that they run on a machine without a Swift toolchain.
/// The linker is told of all of Foundation's parts, because the compiler, which does not know of this, names only some; it takes what is used.
/// `swift build --static-swift-stdlib` would do the same, but a build without that flag would then make everything anew.
/// By default a program exports all its Swift symbols, whose table takes megabytes of memory. Those that replace a library's stay exported.
/// Packed relocations take a fiftieth of the 3 MB that each start would read.
/// No test target may depend on such a program: it would inherit these flags, and the test libraries are not static.
let staticSwift: [LinkerSetting] = [
    .unsafeFlags(
        ["-static-stdlib", "-Xlinker", "--start-group"]
            + [
                "Foundation", "FoundationInternationalization", "FoundationEssentials", "CoreFoundation",
                "_FoundationICU", "_FoundationCShims", "_FoundationCollections", "swiftSynchronization", "swiftCore",
            ].map { "-l\($0)" }
            + ["--end-group", "--no-export-dynamic", "-z", "pack-relative-relocs"].flatMap { ["-Xlinker", $0] },
        .when(configuration: .release))
]

/// Each release of Debian has another RocksDB, so one set of packages must bring its own (docs/decisions/packages.md).
let rocksDB: [LinkerSetting] = [":librocksdb.a", "snappy", "lz4", "zstd", "bz2", "z"].map { .linkedLibrary($0) }

let asNeeded: [LinkerSetting] = [
    .unsafeFlags(["-Xclang-linker", "--config=\(Context.packageDirectory)/cluster/build/link.cfg"])
]

/// It is linked into the gateway, so that an upgrade needs no further package.
let qrCodes: [LinkerSetting] = [.linkedLibrary(":libqrcodegen.a")]

let package = Package(
    name: "gulp",
    products: [
        // gulpctl, megam, megamd, megam-gateway and megam-analytics are further names of this file: see Sources/Programs/gulpd.
        .executable(name: "gulpd", targets: ["gulpd"]),
        .executable(name: "gulp-guard", targets: ["gulp-guard"]),
        .executable(name: "simulate", targets: ["simulate"]),
        .executable(name: "simulate-platform", targets: ["simulate-platform"]),
        .executable(name: "judge-history", targets: ["judge-history"]),
        .executable(name: "cloud-call", targets: ["cloud-call"]),
        .executable(name: "raft-scenario", targets: ["raft-scenario"]),
        .executable(name: "raft-bench", targets: ["raft-bench"]),
        .executable(name: "bench", targets: ["bench"]),
        .executable(name: "simulated-nodes", targets: ["simulated-nodes"]),
        .executable(name: "gulpd-unsynced", targets: ["gulpd-unsynced"]),
        .executable(name: "crash-workload", targets: ["crash-workload"]),
        .executable(name: "fuzz", targets: ["fuzz"]),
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

/// Adds targets that lie in `Sources/WING/NAME`, or in `Tests/WING/NAME` if they are tests.
@MainActor func addWing(_ wing: String, _ targets: [Target]) {
    for target in targets { target.path = "\(target.isTest ? "Tests" : "Sources")/\(wing)/\(target.name)" }
    package.targets += targets
}

addWing(
    "Shared",
    [
        .systemLibrary(name: "CArchive", pkgConfig: "libarchive", providers: [.apt(["libarchive-dev"])]),
        .systemLibrary(name: "CArgon2", pkgConfig: "libargon2", providers: [.apt(["libargon2-dev"])]),
        .target(name: "CChecksum"),
        .systemLibrary(name: "CCrypt", pkgConfig: "libcrypt", providers: [.apt(["libcrypt-dev"])]),
        .systemLibrary(name: "CFileSync"),
        .target(name: "CLazyLibraries", linkerSettings: asNeeded),
        .systemLibrary(name: "CLinux"),
        .systemLibrary(name: "CNghttp2", pkgConfig: "libnghttp2", providers: [.apt(["libnghttp2-dev"])]),
        .systemLibrary(name: "COpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
        .target(name: "COpenSSLStart", linkerSettings: [.linkedLibrary("crypto")]),
        .systemLibrary(name: "CPostgres", pkgConfig: "libpq", providers: [.apt(["libpq-dev"])]),
        .systemLibrary(name: "CQRCode"),
        .systemLibrary(name: "CResolver"),
        .systemLibrary(name: "CRocksDB"),
        .target(
            name: "CRocksDBChecksum", dependencies: ["CChecksum"],
            linkerSettings: [.unsafeFlags(["-Xlinker", "--wrap=_ZN7rocksdb6crc32c6ExtendEjPKcm"])]),
        .target(name: "CRocksDBHooks", linkerSettings: rocksDB),
        .systemLibrary(name: "CSpawn"),
        .target(name: "CStartPriority", linkerSettings: [.unsafeFlags(["-Xlinker", "--wrap=setpriority"])]),
        .systemLibrary(name: "CSystemd", pkgConfig: "libsystemd", providers: [.apt(["libsystemd-dev"])]),
        .systemLibrary(name: "CXattr"),
        .systemLibrary(name: "CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
        .library("AtomicFiles"),
        .library("ByteCoding", imports: "CChecksum"),
        .library("ChildProcess", imports: "CSpawn"),
        .library("Digests", imports: "COpenSSL"),
        .library("HostPort", imports: "CResolver"),
        .library("Prometheus"),
        .library("Refusals"),
        .library("Release"),
        .library("Retry"),
        .library("SeededRandom"),
        .library("Shares"),
        .library("StandardLog", imports: "CZlib Logging Waiting"),
        .library("TextForms"),
        .library("Waiting", imports: "Logging Retry"),
        .library("WebSignatures", imports: "COpenSSL"),
        .tests(
            "SharedTests",
            imports: """
                AtomicFiles ByteCoding Digests HostPort Logging Retry SeededRandom Shares StandardLog TextForms
                Waiting
                """),
    ])

addWing(
    "Core",
    [
        .library("Raft", imports: "SeededRandom"),
        .library("Replica", imports: "ByteCoding Raft Store", settings: hot),
        .library("Store", imports: "ByteCoding", settings: hot),
        .tests(
            "CoreTests", imports: "ByteCoding Raft RaftScenario Replica SeededRandom Store TestFiles",
            exclude: ["Raft/Scenarios"]),
    ])

addWing(
    "Wire",
    [
        .library("AWSWire", imports: "COpenSSL Digests"),
        .library("AgentAPI", imports: "SwiftProtobuf", exclude: ["Protos"]),
        .library("Certificates", imports: "COpenSSL Digests"),
        .library("EtcdAPI", imports: "SwiftProtobuf", exclude: ["Protos"]),
        .library(
            "GRPC", imports: "CNghttp2 CZlib Digests HostPort NIOConcurrencyHelpers NIOCore NIOHTTP1 NIOPosix TLS"),
        .library("OpenID", imports: "Digests HostPort NIOCore NIOHTTP1 TLS Waiting WebClient WebSignatures"),
        .library("StatusPages", imports: "GRPC NIOCore NIOPosix Prometheus TLS"),
        .library("TLS", imports: "AtomicFiles COpenSSL Certificates Logging NIOConcurrencyHelpers NIOCore Waiting"),
        .library("WebClient", imports: "HostPort NIOConcurrencyHelpers NIOCore NIOHTTP1 NIOPosix TLS"),
        .tests(
            "WireLogicTests",
            imports: """
                Certificates FuzzTargets NIOConcurrencyHelpers NIOCore NIOEmbedded NIOPosix OpenID SeededRandom
                TLS WebClient
                """),
        .tests(
            "WireTests", imports: "CNghttp2 FuzzTargets GRPC NIOConcurrencyHelpers NIOCore NIOEmbedded NIOPosix TLS"),
    ])

addWing(
    "Client",
    [
        .library(
            "EtcdClient", imports: "Certificates EtcdAPI GRPC HostPort Logging NIOCore NIOPosix Retry TLS Waiting"),
        .library("Feedback"),
        .library("GatewayClient", imports: "HostPort NIOCore NIOHTTP1 Refusals Retry TLS Waiting WebClient"),
        .library(
            "LocalCredentials",
            imports: "AtomicFiles CXattr Certificates EtcdClient HostPort Logging StandardLog TLS Trust Waiting"),
        .library("MessageQueues", imports: "EtcdClient Retry Waiting"),
        .library(
            "Trust",
            imports: "AtomicFiles Certificates Digests EtcdAPI EtcdClient GRPC NIOCore NIOPosix Retry TLS Waiting"),
        .library("Voters", imports: "EtcdClient"),
        .tests(
            "ClientLogicTests",
            imports: """
                Certificates EtcdClient GRPC LocalCredentials Logging NIOCore NIOPosix SeededRandom TLS Trust
                """),
        .tests(
            "ClientTests",
            imports: """
                Certificates EtcdClient GRPC LaunchModel Lifecycle MessageQueues NIOCore NIOPosix SecretHiding
                SeededRandom TestFiles TestSupport Trust Voters WebClient
                """),
    ])

addWing(
    "Member",
    [
        .library(
            "GulpdFlags", imports: "HostPort MemberIdentity Release StandardLog TLS TextForms Trust WebSignatures Yams"),
        .library("Logins", imports: "CCrypt COpenSSL Digests WebSignatures", settings: hot),
        .library("MemberIdentity", imports: "Certificates Digests HostPort Raft"),
        .library(
            "MemberRuntime",
            imports: """
                ByteCoding CLinux EtcdAPI GRPC GulpdFlags HostPort Logging Logins MemberIdentity
                NIOConcurrencyHelpers NIOCore NIOPosix Prometheus Raft Replica Snapshots Storage TLS Transport Trust
                WebSignatures
                """, settings: hot),
        .library("Snapshots", imports: "ByteCoding Certificates Digests MemberIdentity Replica Storage Store Trust"),
        .library(
            "Storage", imports: "AtomicFiles ByteCoding CRocksDB CRocksDBHooks Raft Store", links: ["CRocksDBChecksum"],
            settings: hot),
        .library(
            "Transport", imports: "ByteCoding HostPort Logging NIOConcurrencyHelpers NIOCore NIOPosix Raft Retry TLS"),
        .tests(
            "MemberLogicTests",
            imports: """
                ByteCoding CRocksDBChecksum EtcdAPI FuzzTargets GRPC GulpdFlags HostPort Logins MemberIdentity MemberRuntime
                NIOCore Raft Replica SeededRandom StandardLog Storage Store TLS TestFiles WebSignatures
                """, links: ["storage-reader"]),
        .tests(
            "MemberTests",
            imports: """
                ByteCoding GulpdFlags HostPort LaunchModel Logging MemberIdentity MemberRuntime
                NIOConcurrencyHelpers NIOCore NIOPosix Raft Replica SeededRandom Snapshots Storage Store TLS
                Transport
                """),
    ])

addWing(
    "API",
    [
        .library("DiscoveryService", imports: "EtcdAPI EtcdClient GRPC GulpdFlags MemberIdentity NIOCore Waiting"),
        .library(
            "Proxy",
            imports: """
                Certificates DiscoveryService EtcdAPI EtcdClient GRPC GulpdFlags Logging MemberIdentity NIOCore
                NIOHTTP1 NIOPosix Replica Retry Server StatusPages TLS Transport Trust V2API Waiting WebClient
                """),
        .library(
            "Server",
            imports: """
                ByteCoding Certificates DiscoveryService EtcdAPI EtcdClient GRPC Logging Logins MemberIdentity
                MemberRuntime NIOConcurrencyHelpers NIOCore NIOPosix Raft Replica Snapshots Storage TLS Transport
                Trust TrustService V2API Waiting
                """, settings: hot),
        .library("TrustService", imports: "Certificates EtcdClient HostPort Trust Voters"),
        .library("V2API", imports: "Certificates Digests EtcdAPI EtcdClient GRPC Logging NIOCore TLS"),
        .tests(
            "APITests",
            imports: """
                Certificates DiscoveryService EtcdAPI EtcdClient GRPC HostPort LaunchModel Logging MemberIdentity
                NIOCore NIOPosix Proxy Replica SeededRandom Server Storage SwiftProtobuf TestSupport Trust
                TrustService V2API
                """),
    ])

addWing(
    "Launch",
    [
        .library(
            "AgentCalls",
            imports: "AgentAPI Bundles Digests EtcdClient Feedback GRPC LaunchRecords NIOCore SwiftProtobuf Trust"),
        .library("Bundles", imports: "ByteCoding CFileSync Digests LaunchRecords TextForms"),
        .library("CloudModel", imports: "LaunchRecords Release"),
        .library("Controllers", imports: "EtcdClient LaunchRecords Logging Waiting"),
        .library("EventStream", imports: "EtcdClient LaunchModel MessageQueues Trust Waiting"),
        .library("HostModel", imports: "Certificates LaunchRecords"),
        .library("LaunchModel", imports: "HostPort LaunchRecords"),
        .library("LaunchRecords"),
        .library("Lifecycle", imports: "LaunchRecords TOSCAModel"),
        .library(
            "Offsite",
            imports: """
                AWSWire Certificates CloudModel Digests EtcdClient GRPC LaunchRecords NIOCore NIOHTTP1 NIOPosix
                Retry TLS WebClient
                """),
        .library("SecretHiding", imports: "Digests LaunchModel Logging"),
        .library("TOSCAModel"),
        .library("Timetable", imports: "LaunchRecords"),
        .tests(
            "LaunchTests",
            imports: """
                Bundles Certificates CloudModel Controllers EtcdClient LaunchModel Logging Offsite SecretHiding
                SeededRandom Store TestFiles Timetable Waiting
                """),
    ])

addWing(
    "Formats",
    [
        .library("AssemblyFile", imports: "Digests LaunchModel SecretHiding TextForms Timetable YAMLInput"),
        .library("ComposeFile", imports: "AssemblyFile LaunchModel SecretHiding TextForms YAMLInput"),
        .library("TOSCA", imports: "TOSCAModel TextForms YAMLInput"),
        .library("TOSCAMapping", imports: "AssemblyFile Bundles Digests LaunchModel Lifecycle SecretHiding TOSCAModel"),
        .library("YAMLInput", imports: "CYaml"),
        .tests(
            "FormatsTests",
            imports: """
                AssemblyFile AssemblySources Bundles ComposeFile LaunchModel Lifecycle SeededRandom TOSCA
                TOSCAMapping TOSCAModel TestFiles
                """, exclude: ["TOSCA/Scenarios"]),
    ])

addWing(
    "Scheduling",
    [
        .library("AdmissionReader", imports: "Certificates EtcdClient Logging Planning Trust"),
        .library(
            "Engine",
            imports: """
                AdmissionReader AgentCalls Controllers EtcdClient LaunchModel Logging Planning Policy Prometheus
                Retry SecretHiding Timetable Trust Waiting
                """),
        .library("Incidents", imports: "CloudModel HostModel LaunchModel Planning PoolPlanning Timetable"),
        .library("Planning", imports: "CloudModel LaunchModel Retry SecretHiding Timetable"),
        .library("Policy", imports: "Feedback LaunchModel"),
        .library("PoolPlanning", imports: "CloudModel LaunchModel Planning Release SeededRandom"),
        .tests("EngineTests", imports: "Engine EtcdClient LaunchModel Logging TestSupport"),
        .tests(
            "PlanningTests",
            imports: """
                AgentCore CloudModel HostModel Incidents LaunchModel Planning PoolPlanning RunModel SecretHiding
                SeededRandom Store Timetable
                """),
        .tests(
            "SchedulingLogicTests",
            imports: """
                AssemblyFile CloudModel Engine Feedback LaunchModel Planning Policy PoolPlanning SeededRandom
                """),
    ])

addWing(
    "Operations",
    [
        .library(
            "AssemblySources",
            imports: """
                AgentCalls AssemblyFile Bundles CArchive CZlib ComposeFile LaunchModel Lifecycle Operations
                SecretHiding TOSCA TOSCAMapping TOSCAModel TextForms YAMLInput
                EtcdClient Waiting Digests
                """),
        .library(
            "Caretaker",
            imports: """
                AssemblySources Controllers Engine EtcdClient LaunchModel Logging Operations Planning Voters Waiting
                AdmissionReader AgentCalls Deployments Refusals Retry Shares
                SecretHiding Trust
                """),
        .library(
            "Deployments",
            imports: """
                AgentCalls AssemblyFile AssemblySources Digests EtcdClient LaunchModel Operations Refusals SecretHiding
                """),
        .library(
            "IncidentOperations",
            imports:
                "CloudModel EtcdClient HostPort Incidents LaunchModel Operations PoolPlanning Refusals Voters WebClient"
        ),
        .library(
            "Notifier",
            imports: """
                ChildProcess CloudModel Controllers Digests Engine EtcdClient HostModel HostPort Incidents
                LaunchModel Logging NIOCore NIOHTTP1 Planning Retry Shares Timetable Voters Waiting WebClient
                """),
        .library(
            "Operations",
            imports: """
                AdmissionReader AgentAPI AgentCalls AssemblyFile CloudModel Digests EtcdClient Feedback GRPC
                HostModel HostPort LaunchModel Lifecycle MessageQueues NIOCore NIOPosix Planning Policy PoolPlanning
                Refusals Retry SecretHiding TOSCAModel Timetable Trust Voters Waiting Bundles
                """),
        .tests(
            "OperationsTests",
            imports: """
                AssemblyFile AssemblySources Bundles Caretaker EtcdClient Feedback HostModel HostPort
                IncidentOperations Incidents LaunchModel Notifier Operations Planning SecretHiding SeededRandom
                ComposeFile Deployments
                """),
    ])

addWing(
    "Ingress",
    [
        .library("ACME", imports: "Certificates Digests LaunchRecords NIOCore NIOHTTP1 TLS WebClient"),
        .library(
            "CertificateManager",
            imports: """
                ACME Certificates Controllers Engine EtcdClient HostModel HostPort IngressPlanning LaunchModel
                Logging Planning Waiting
                """),
        .library("IngressPlanning", imports: "CloudModel HostModel LaunchModel LaunchRecords Retry Shares"),
        .library(
            "RouteOperations",
            imports: """
                ACME Certificates EtcdClient HostModel HostPort LaunchModel Operations Refusals Trust WebClient
                """),
        .tests(
            "IngressTests", imports: "ACME Certificates CloudModel HostModel IngressPlanning LaunchModel SeededRandom"),
    ])

addWing(
    "Clouds",
    [
        .library(
            "CloudOperations",
            imports: """
                AssemblyFile Certificates CloudModel ClusterPlanning EtcdClient GRPC HostModel LaunchModel
                MachineBoot NIOCore Offsite Operations PoolPlanning Provisioners Refusals RouteOperations Trust
                Deployments
                """),
        .library(
            "ClusterBuilding",
            imports: """
                AtomicFiles ChildProcess CloudModel ClusterPlanning Controllers Digests EtcdClient GatewayClient
                HostPort LaunchModel Logging MachineBoot NIOCore NIOPosix Offsite Provisioners Waiting
                """,
            embedding: "claim close collect describe find forget listen ports probe remove root session store undo"
                .split(separator: " ").map { "Scripts/\($0).sh" }),
        .library("ClusterPlanning", imports: "CloudModel HostModel HostPort LaunchRecords"),
        .library(
            "MachineBoot",
            imports: """
                Certificates CloudModel Digests EtcdClient GRPC HostPort LaunchModel Logging NIOCore NIOPosix
                Release Trust Waiting WebClient
                """,
            embedding: ["boot", "found", "hostkey", "join", "links", "setup"].map { "Files/\($0).sh" }),
        .library(
            "PoolManager",
            imports: """
                CloudModel Controllers Engine EtcdClient HostModel IngressPlanning LaunchModel Logging MachineBoot
                Operations Planning PoolPlanning Prometheus Provisioners Voters Waiting
                """),
        .library(
            "Provisioners",
            imports: """
                AWSWire CArchive ChildProcess CloudModel Digests HostPort LaunchRecords NIOCore NIOHTTP1 Retry TLS
                TextForms WebClient Yams
                """),
        .tests("CloudsLogicTests", imports: "AWSWire CloudModel ClusterPlanning LaunchModel Provisioners SeededRandom"),
        .tests(
            "CloudsTests",
            imports: """
                Certificates ChildProcess CloudModel EtcdClient HostPort LaunchModel Logging MachineBoot Provisioners
                Release SeededRandom TestSupport Trust Yams
                """),
    ])

addWing(
    "Node",
    [
        .target(name: "CGuard"),
        .library(
            "Agent",
            imports: """
                AgentAPI AgentCalls AgentCore AgentParts Certificates ComponentFiles Containers Controllers
                EtcdClient GRPC Guard HostPort Isolation LaunchModel Lifecycle LifecycleRunner Logging NIOCore
                NIOHTTP1 NIOPosix NodeKit NodeNetwork Prometheus Retry RunModel SecretHiding Shares StatusPages TLS
                Trust Voters Waiting
                """),
        .library("AgentCore", imports: "LaunchModel Retry RunModel"),
        .library(
            "AgentParts",
            imports: """
                AgentAPI AgentCalls AgentCore Bundles ByteCoding CGuard CLinux Certificates ChildProcess CloudModel
                ComponentFiles Containers Controllers Digests DoorCore EtcdClient EventStream Feedback GRPC Guard
                HostModel HostPort Isolation LaunchModel Lifecycle Logging MessageQueues NIOCore NIOPosix NodeKit
                Offsite Release Retry RunModel SecretHiding Shares SwiftProtobuf TLS TextForms Timetable Trust
                Waiting WebClient NIOHTTP1
                """,
            embedding: ["Dockerfile", "daemon.sh", "runtime.sh", "session.sh"].map { "BuildKit/Files/\($0)" }),
        .library("ComponentFiles", imports: "CGuard"),
        .library(
            "Containers",
            imports: """
                AgentCore Bundles CGuard ChildProcess ComponentFiles Controllers Digests EtcdClient GRPC Guard HostPort
                Isolation LaunchModel NIOConcurrencyHelpers NIOCore NIOHTTP1 NIOPosix NodeKit Retry RunModel Shares
                TLS Waiting WebClient
                """),
        .library("DoorCore", imports: "Digests HostModel HostPort LaunchRecords"),
        .library("Guard", imports: "AtomicFiles CGuard Retry RunModel"),
        .library(
            "Isolation",
            imports: """
                AgentCore Certificates ComponentFiles Controllers EtcdClient Guard HostPort LaunchModel Logging
                NodeKit Trust Waiting
                """),
        .library(
            "LifecycleRunner",
            imports: """
                AgentCore CGuard EtcdClient Guard LaunchModel Lifecycle NIOCore NIOHTTP1 NodeKit Retry RunModel TLS
                TOSCAModel Waiting WebClient
                """),
        .library(
            "NodeKit",
            imports: """
                AgentCore AtomicFiles CGuard Certificates ChildProcess ComponentFiles Controllers EtcdClient GRPC Guard
                HostPort LaunchModel Logging NIOCore NIOPosix RunModel TLS Trust Waiting
                """),
        .library(
            "NodeNetwork",
            imports: """
                AgentCore Certificates Containers EtcdClient GRPC Guard HostPort Isolation LaunchModel
                NIOCore NodeKit Trust Waiting
                """),
        .library("RunModel"),
        .tests(
            "NodeLogicTests",
            imports: """
                AgentCalls AgentCore AgentParts Certificates DoorCore HostModel HostPort Isolation LaunchModel
                NodeKit NodeNetwork Offsite RunModel SeededRandom Timetable Trust Bundles ChildProcess
                """),
        .tests(
            "NodeTests",
            imports: """
                Agent AgentAPI AgentCore AgentParts ComponentFiles Containers Digests EtcdClient Feedback GRPC Guard
                LaunchModel Logging NIOCore NIOPosix NodeKit RunModel SeededRandom TestFiles TestSupport
                """),
    ])

addWing(
    "Platform",
    [
        .plugin(name: "EmbedFiles", capability: .buildTool()),
        .target(name: "EmbeddedFiles", plugins: ["EmbedFiles"]),
        .library("AccountModel", imports: "AssemblySources COpenSSL Digests LaunchModel REST TextForms"),
        .library(
            "Accounts",
            imports: """
                AccountModel AssemblySources Bundles ByteCoding CArgon2 CPostgres CQRCode CloudModel Controllers
                EmbeddedFiles EtcdClient GRDB LaunchModel Logging OpenID REST Refusals Retry Shares Trust Waiting
                """, linking: qrCodes),
        .library(
            "Analytics",
            imports: """
                AdmissionReader AgentAPI AgentCalls AnalyticsModel AssemblySources AtomicFiles ByteCoding
                Certificates Digests EtcdClient Feedback GRDB GRPC LaunchModel Logging NIOCore NIOHTTP1 NIOPosix
                Planning Prometheus REST Release Retry SecretHiding TLS TextForms Trust Waiting WebClient
                """),
        .library(
            "AnalyticsClient",
            imports: """
                AnalyticsModel Certificates EtcdClient Feedback GRPC LaunchRecords NIOCore NIOHTTP1 TLS Trust
                WebClient
                """),
        .library("AnalyticsModel", imports: "Feedback LaunchRecords"),
        .library(
            "CAMP",
            imports: """
                AssemblyFile AssemblySources Bundles Digests EtcdClient LaunchModel LaunchRoutes Operations REST
                TOSCAModel TextForms YAMLInput
                """),
        .library(
            "LaunchRequests",
            imports: """
                AgentCalls AssemblySources CloudOperations Deployments HostModel LaunchModel Operations REST
                RouteOperations Voters
                """),
        .library(
            "LaunchRoutes",
            imports: """
                AdmissionReader AgentCalls AnalyticsClient AnalyticsModel AssemblyFile AssemblySources Bundles CloudModel
                CloudOperations ClusterPlanning EtcdClient EventStream Feedback HostModel IncidentOperations
                Incidents LaunchModel LaunchRequests Logging MessageQueues Operations Planning Prometheus REST
                RouteOperations SecretHiding Shares TextForms Voters Waiting
                MachineBoot
                Deployments Digests
                """),
        .library("Page", imports: "EmbeddedFiles REST", exclude: ["Files", "Lint"]),
        .library("REST", imports: "Digests HostPort LaunchRecords Refusals Shares TextForms"),
        .library(
            "RESTServer",
            imports: """
                Certificates HTTPTypes HostPort HummingbirdCore Logging NIOCore NIOHTTP1 NIOHTTPTypes NIOPosix
                Prometheus REST Shares TLS
                """),
        .library("SearchRoutes", imports: "AnalyticsClient AnalyticsModel LaunchRecords REST Shares TextForms"),
        .tests(
            "PlatformTests",
            imports: """
                AccountModel Analytics AnalyticsModel AssemblyFile AssemblySources EtcdAPI EtcdClient Feedback
                HostPort LaunchModel LaunchRoutes Logging NIOHTTP1 Planning Prometheus REST SeededRandom TestSupport
                WebClient Deployments Digests
                """),
    ])

addWing(
    "Proof",
    [
        .library("BenchKit", imports: "ByteCoding CLinux COpenSSL Histogram HostPort", settings: hot),
        .library("Linearizability", imports: "SeededRandom"),
        .library("RaftScenario", imports: "Raft"),
        .library("Simulation", imports: "Linearizability Replica SeededRandom"),
        .tests("ProofTests", imports: "Linearizability Simulation TestFiles"),
    ])

addWing(
    "Programs",
    [
        .library(
            "AnalyticsProgram",
            imports: """
                Analytics AnalyticsModel ArgumentParser AssemblyFile Certificates EtcdClient HostPort LaunchModel
                LocalCredentials Logging Prometheus REST RESTServer Release StandardLog StoreFlags TextForms Trust
                """),
        .library(
            "EngineProgram",
            imports: """
                ArgumentParser Caretaker CertificateManager ClusterBuilding Engine EtcdClient LocalCredentials
                Logging MachineBoot MegamdFlags Notifier PoolManager StandardLog StatusPages Trust
                """),
        .library(
            "GatewayProgram",
            imports: """
                AccountModel Accounts AnalyticsClient ArgumentParser AtomicFiles CAMP Certificates Controllers
                EtcdClient HostModel HostPort LaunchModel LaunchRoutes LocalCredentials Logging Page Prometheus REST
                RESTServer Release SearchRoutes StandardLog StoreFlags TextForms Trust Waiting
                """),
        .library(
            "GulpctlCommands",
            imports: """
                AtomicFiles Certificates EtcdAPI EtcdClient GRPC GulpdFlags HostPort LaunchModel LocalCredentials
                MemberIdentity NIOCore NIOHTTP1 Raft Release Replica Snapshots Storage TextForms Trust Voters
                Waiting WebClient
                """),
        .library(
            "MegamCommands",
            imports: """
                AccountModel AgentCalls AnalyticsClient AnalyticsModel ArgumentParser AssemblyFile AssemblySources
                AtomicFiles Bundles Certificates ChildProcess CloudModel CloudOperations ClusterBuilding
                ClusterPlanning Deployments Digests EtcdClient EventStream Feedback GatewayClient HostModel HostPort
                IncidentOperations Incidents LaunchModel LaunchRequests Lifecycle LocalCredentials MachineBoot MessageQueues NIOCore
                NIOPosix Offsite Operations Policy Provisioners REST Refusals Release RouteOperations SecretHiding
                StoreFlags TLS TextForms Trust Voters Waiting Yams
                """),
        .library(
            "MegamdFlags",
            imports: """
                ArgumentParser Engine EtcdClient LaunchRecords LocalCredentials MachineBoot Release StoreFlags TextForms
                """),
        .library(
            "MemberProcess",
            imports: """
                AtomicFiles CSystemd Certificates EtcdAPI EtcdClient GRPC GulpdFlags HostPort LocalCredentials
                Logging MemberIdentity MemberRuntime NIOConcurrencyHelpers NIOCore NIOPosix Prometheus Proxy Raft
                Replica Retry Server Snapshots StandardLog Storage TLS Transport Trust TrustService Voters Waiting
                WebClient
                """),
        .target(name: "ShippedPrograms", dependencies: ["gulpd", "gulp-guard"]),
        .library("StoreFlags", imports: "ArgumentParser EtcdClient"),
        .program("bench", imports: "ArgumentParser BenchKit", linking: staticSwift),
        .program("cloud-call", imports: "CloudModel Provisioners"),
        .program("gulp-guard", imports: "Guard", linking: staticSwift),
        .program(
            "gulpd",
            imports: """
                Agent AnalyticsProgram CGuard CLazyLibraries Containers EngineProgram EtcdClient GatewayProgram
                GulpctlCommands GulpdFlags HostPort LaunchModel LifecycleRunner Logging MegamCommands MemberIdentity
                MemberProcess NodeKit Proxy StandardLog TLS Waiting
                """, links: ["COpenSSLStart", "CStartPriority"] + jemalloc, linking: staticSwift),
        .program("judge-history", imports: "Linearizability"),
        .program("raft-bench", imports: "Raft"),
        .program("raft-scenario", imports: "RaftScenario"),
        .program("simulate", imports: "ArgumentParser Simulation"),
        .program(
            "simulated-nodes",
            imports: """
                ArgumentParser Certificates EtcdAPI EtcdClient GRPC LaunchModel Logging NIOCore NIOPosix Proxy
                StandardLog SwiftProtobuf Trust Waiting
                """),
        .tests(
            "ProgramsLogicTests",
            imports: "EtcdAPI EtcdClient GRPC GulpctlCommands MemberProcess Replica SeededRandom TextForms Voters"),
        .tests(
            "ProgramsTests",
            imports: """
                AgentAPI ArgumentParser Certificates CloudModel ClusterPlanning EtcdClient GRPC GatewayClient HostModel
                LaunchModel MegamCommands MegamdFlags MemberIdentity MemberProcess NIOCore NIOPosix Operations Raft
                Refusals RouteOperations SeededRandom TestSupport Transport Voters
                """),
    ])

// Programs and libraries that only the tests use.
package.targets += [
    // For the tests of lost writes alone: it breaks a promise on purpose.
    .program("gulpd-unsynced", at: "Tests/Unsynced", imports: "MemberProcess StandardLog"),
    .target(
        name: "TestedPrograms",
        dependencies: [
            "ShippedPrograms", "simulate", "judge-history", "bench", "gulpd-unsynced", "crash-workload",
            "simulated-nodes", "cloud-call", "simulate-platform",
        ]
            + (hasJemalloc ? ["index-memory"] : []),
        path: "Tests/TestedPrograms"),
    // Fuzzing targets look inside the modules, so they need `-enable-testing` when they are built in release.
    .library(
        "FuzzTargets", at: "Tests/Fuzz/Targets",
        imports: """
            AgentParts Bundles COpenSSL Certificates ChildProcess ClusterPlanning EtcdAPI GRPC LaunchModel Logging Logins
            MachineBoot MemberRuntime NIOCore NIOEmbedded Offsite OpenID Raft Replica SeededRandom Server Storage Store
            SwiftProtobuf TLS Transport Trust V2API WebSignatures
            """),
    .target(name: "CVirtualOS", path: "Tests/Simulator/CVirtualOS"),
    .program(
        "simulate-platform", at: "Tests/Simulator/Program",
        imports: """
            Agent AgentCalls AgentCore AgentParts ArgumentParser AssemblySources CVirtualOS Caretaker
            CloudModel CloudOperations Deployments DoorCore Engine EtcdAPI EtcdClient GRPC Incidents Isolation
            LaunchModel Logging MachineBoot MemberRuntime NIOCore NIOPosix NodeKit Notifier Operations PoolManager
            Replica RunModel Simulation SwiftProtobuf Trust Waiting
            """),
    .program("fuzz", at: "Tests/Fuzz/Program", imports: "FuzzTargets"),
    .tests("FuzzTests", at: "Tests/Fuzz/Tests", imports: "FuzzTargets"),
    .library("TestFiles", at: "Tests/Files"),
    .library("TestSupport", at: "Tests/Support", imports: "EtcdClient HostPort TestFiles", links: ["CSerialDefault"]),
    .target(name: "CSerialDefault", path: "Tests/SerialDefault"),
    .program("storage-reader", at: "Tests/StorageReader", imports: "ByteCoding Raft Storage Store"),
    .program("crash-workload", at: "Tests/CrashPoints/Workload", imports: "Raft Replica Storage Store"),
]

if hasJemalloc {
    let object: LinkerSetting? = Context.environment["JEMALLOC_OBJECT"].map { .unsafeFlags(["-Xlinker", $0]) }
    let linking: [LinkerSetting] = [
        object ?? .linkedLibrary("jemalloc"), .linkedLibrary("m"), .linkedLibrary("stdc++"),
    ]
    addWing("Shared", [.target(name: "CJemalloc", linkerSettings: linking)])
    package.targets.append(.program("index-memory", at: "Tests/Counts/IndexMemory", imports: "CJemalloc Store"))
}

// SwiftPM links all test targets into one program. The debug shard needs only those of some wings: see Tests/Runner/plan.py.
if let wings = Context.environment["GULP_TESTED_WINGS"]?.split(separator: ",") {
    package.targets.removeAll { target in
        target.isTest && !wings.contains { target.path?.hasPrefix("Tests/\($0)/") == true }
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
