/// The packages and the operating system of a node whose gulpd runs from its Debian package.
public struct NodeSystem: Record {
    /// The version of the package from which the running gulpd has started.
    public var build: String
    /// The versions of the other packages that are installed, by name.
    public var services: [String: String] = [:]
    /// An update of the system takes effect only at the next boot.
    public var needsReboot: Bool?
    /// How the last ``MaintenanceOrder`` has ended.
    package var outcome: MaintenanceOutcome?

    public init(build: String) { self.build = build }
}

/// One build of the project's Debian packages.
package struct PackageSet: Record {
    package struct File: Record {
        /// `PACKAGE_VERSION_ARCHITECTURE.deb`.
        package var name: String
        package var sha256: String
        /// The bundle that has the file; nil if it is at ``PackageSet/url``.
        package var bundle: FileBundle?

        package init(name: String, sha256: String, bundle: FileBundle? = nil) {
            self.name = name
            self.sha256 = sha256
            self.bundle = bundle
        }
    }

    /// The package of every node.
    package static let agent = "gulpd"
    package static let services = [engine, "megam-gateway", "megam-analytics"]
    private static let engine = "megam"

    package var version: String
    package var files: [File]
    /// The folder with the files. It ends with a slash.
    package var url: String?

    package init(version: String, files: [File], url: String? = nil) {
        self.version = version
        self.files = files
        self.url = url
    }

    package func fileName(of package: String, for architecture: String) -> String {
        "\(package)_\(version)_\(architecture).deb"
    }

    /// Returns why a machine cannot install these packages from the set, with the fix; nil if it can.
    ///
    /// - Parameter machine: the subject of the sentence, such as a node's name.
    package func complaint(about machine: String, architecture: String, needing packages: [String]) -> String? {
        let present = Set(files.map(\.name))
        let needed: [String] = packages.map { fileName(of: $0, for: architecture) }
        guard let missing = needed.first(where: { !present.contains($0) }) else { return nil }
        return "\(machine) needs \(missing), which they lack; name a release that has the packages for \(architecture)"
    }

    /// Returns the files that a machine fetches for a job.
    ///
    /// The voter that prepares checks all files, so that a missing one stops the upgrade before any machine has changed.
    /// An engine passes all of them on to new machines. Any other machine takes only those that it installs.
    ///
    /// - Parameter services: the packages that the machine has beside gulpd.
    package func wantedFiles(for job: MaintenanceOrder.Job, architecture: String, services: [String]) -> [File] {
        if job == .prepare || (job == .services && services.contains(Self.engine)) { return files }
        let packages: [String] = job == .agent ? [Self.agent] : services
        let names: [String] = packages.map { fileName(of: $0, for: architecture) }
        return files.filter { names.contains($0.name) }
    }

    /// Whether root may use its texts as file names and arguments.
    package var isSound: Bool {
        version.first?.isNumber == true && version.utf8.count <= 100 && version.consists(ofLettersDigitsAnd: ".+~-")
            && (1...64).contains(files.count)
            && files.allSatisfy { file in
                file.name.first?.isLetter == true && file.name.hasSuffix("deb") && file.name.utf8.count <= 200
                    && file.name.consists(ofLettersDigitsAnd: "._+~-") && (file.bundle == nil) == (url != nil)
                    && [file.sha256, file.bundle?.digest ?? file.sha256].allSatisfy(Self.isDigest)
            }
    }

    private static func isDigest(_ text: String) -> Bool {
        text.utf8.count == 64 && text.utf8.allSatisfy("0123456789abcdef".utf8.contains)
    }
}

/// The engine's order to one node during a ``RollingMaintenance``. The node answers in ``NodeSystem/outcome``.
package struct MaintenanceOrder: Record {
    package enum Job: String, Codable, Sendable, CaseIterable {
        /// Checks the packages and backs the cluster up. It installs nothing.
        case prepare
        case agent, services
        /// Installs the packages that the last job has replaced.
        case undo
        case reboot
    }

    package var id: String
    package var job: Job
    package var packages: PackageSet?
    package var mayRaiseFormats: Bool
}

/// The result of a ``MaintenanceOrder``.
package struct MaintenanceOutcome: Record {
    /// The ``MaintenanceOrder/id``.
    package var order: String
    package var failure: MaintenanceFailure?

    package init(order: String, failure: MaintenanceFailure? = nil) {
        self.order = order
        self.failure = failure
    }
}

/// Why a ``RollingMaintenance`` has stopped. Code reads the kind, and people read the description.
package struct MaintenanceFailure: Record, Error {
    package enum Kind: String, Codable, Sendable, CaseIterable {
        // After these the machine is as it was.
        case unfit
        case raisesFormats = "raises-formats"
        case lowersFormats = "lowers-formats"
        case noBackup = "no-backup"
        case votersMissing = "voters-missing"
        case undone
        // After these it may not be.
        case broken, silent, unhealthy

        /// A later release may add kinds.
        package init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .broken }
    }

    package var kind: Kind
    package var detail: String
    package var node: String?

    package init(_ kind: Kind, _ detail: String = "", node: String? = nil) {
        self.kind = kind
        self.detail = detail
        self.node = node
    }

    /// The finding and the next step.
    package var sentence: String {
        let node = node ?? "a node"
        return switch kind {
        case .unfit: "\(node) cannot use the packages, and is unchanged: \(detail)"
        case .raisesFormats:
            "these packages raise stored formats (\(detail)), so the only way back is a restore; add --raise-formats to accept that"
        case .lowersFormats: "these packages cannot open what is stored (\(detail)); only a restore leads back to them"
        case .noBackup: "\(node) cannot back the cluster up, so nothing is installed: \(detail)"
        case .votersMissing:
            "the store cannot spare a voter, because \(detail) does not answer; bring it back or replace it"
        case .undone: "\(node) did not work with the packages, and has its former ones again: \(detail)"
        case .broken: "\(node) has failed, and needs a person (journalctl -u gulpd-upgrade there): \(detail)"
        case .silent: "\(node) has not answered in time; look at the machine, or replace it"
        case .unhealthy: "\(detail) did not run again after the work on \(node); megam why has the reason"
        }
    }
}
