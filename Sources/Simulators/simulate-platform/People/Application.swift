import LaunchModel

/// The assemblies that people deploy. Each has one component, `app`.
enum Application: String, CaseIterable {
    /// Two instances without data behind a route.
    case web
    /// Three instances with a primary, whose volumes are copies.
    case db
    /// One container with a volume and backups.
    case files

    /// The commands that an agent runs in an instance.
    enum Probe: String {
        case isHealthy = "is-healthy"
        case isPrimary = "is-primary"
        case handOver = "hand-over"
    }

    static let componentName = "app"
    static let volumeName = "data"
    /// The one file in a volume.
    static let dataFile = "rows"
    static let repository = "s3:https://bucket.example.com/backups/files"

    func instance(_ index: Int) -> InstanceID {
        InstanceID(assembly: rawValue, component: Self.componentName, index: index)
    }

    /// Returns its assembly file.
    func file(for release: Release) -> String {
        """
        name: \(rawValue)
        components:
          \(Self.componentName):
            command: [serve, "\(release.version)", \(release.flaw.rawValue)]
            requirements: {cores: 1}
            health: {command: [\(Probe.isHealthy.rawValue)], interval: 3s, grace: 10s}
            update: {healthy-within: 60s}
        \(ownFields)

        """
    }

    private var ownFields: String {
        switch self {
        case .web:
            """
                count: 2
                ports: [http]
                routes: [{host: web.example.com, tls: "off"}]
            """
        case .db:
            """
                count: 3
                ports: [sql]
                routes: [{tcp: 5432}]
                primary: {command: [\(Probe.isPrimary.rawValue)], hand-over: [\(Probe.handOver.rawValue)], rebuild-after: 1m}
                volumes: {\(Self.volumeName): {copy: true}}
            policies:
              one-each: {components: [\(Self.componentName)], apart: node}
            """
        case .files:
            """
                image: files:1
                network: bridge
                on-disconnect: stop
                volumes: {\(Self.volumeName): /data}
                backup:
                  schedule: "0 3 * * *"
                  to: "\(Self.repository)"
                  password: {secret: password}
                  access-key: {secret: access-key}
                  secret-key: {secret: secret-key}
            """
        }
    }
}

/// One version of an application's program. Its command line says how it behaves.
struct Release: Equatable, CustomStringConvertible {
    enum Flaw: String, CaseIterable {
        case sound
        /// It ends at once.
        case crashes
        /// It ends some seconds after it has become healthy.
        case crashesLate = "crashes-late"
        case neverReady = "never-ready"
        /// Its health check passes, and nothing listens at its port.
        case closedPort = "closed-port"
    }

    let version: Int
    let flaw: Flaw

    var description: String { flaw == .sound ? "v\(version)" : "v\(version), \(flaw.rawValue)" }
}

extension Release {
    init?(_ component: ComponentSpecification) {
        guard component.arguments.count == 2, let version = Int(component.arguments[0]),
            let flaw = Flaw(rawValue: component.arguments[1])
        else { return nil }
        self.init(version: version, flaw: flaw)
    }
}
