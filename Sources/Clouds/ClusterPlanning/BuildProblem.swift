import CloudModel
import LaunchRecords

/// Why a step has failed. Code reads the kind, and people read the description.
package struct BuildProblem: Error, Record, CustomStringConvertible {
    package enum Kind: String, Codable, Sendable, CaseIterable {
        case cloud
        /// The cloud has failed a call from the new cluster.
        case cloudFromCluster = "cloud-from-cluster"
        /// The credentials are those of another account than the cluster's.
        case otherAccount = "other-account"
        case packages
        /// The creator's own machine lacks a program or cannot write a file.
        case creator
        case neverStarted = "never-started"
        case unreachable
        /// A command on the first machine has failed.
        case command
        case neverJoined = "never-joined"
        case died
        case incomplete
        /// With `machine`, its gateway gives no login link. Without, the login over HTTPS has failed.
        case gateway
        case notDeleted = "not-deleted"
    }

    private static let longestLine = 300
    private static let mostLines = 20

    package var kind: Kind
    package var machine: String?
    package var detail: String
    package var error: CloudError?
    /// Set if SSH has failed on a person's own server.
    package internal(set) var shellFailure: ShellFailure?
    /// The last lines of the machine's console, or of the command's output.
    package private(set) var output: [String] = []
    /// Why the cloud has not given the machine's console.
    package internal(set) var consoleError: CloudError?

    package init(_ kind: Kind, machine: String? = nil, detail: String = "", error: CloudError? = nil) {
        self.kind = kind
        self.machine = machine
        self.detail = detail.printable(limit: 2 * Self.longestLine)
        self.error = error
    }

    package init(_ error: CloudError) { self.init(.cloud, error: error) }

    init(_ failure: MachineFailure) {
        switch failure.kind {
        case .refused: self.init(.cloudFromCluster, error: failure.error)
        case .neverJoined, .lost: self.init(.neverJoined, machine: failure.machine)
        case .died: self.init(.died, machine: failure.machine, error: failure.error)
        }
        self = showing((failure.console ?? []).joined(separator: "\n"))
    }

    /// Adds the end of a machine's output. It leaves out the lines that could hold a key or a join URL.
    package func showing(_ text: String) -> Self {
        let lines = text.split(whereSeparator: \.isNewline).suffix(10 * Self.mostLines).filter {
            !Self.mayHoldSecret($0)
        }
        var problem = self
        problem.output = lines.suffix(Self.mostLines).map { $0.printable(limit: Self.longestLine) }
        return problem
    }

    static func mayHoldSecret(_ line: Substring) -> Bool {
        line.split(whereSeparator: { !$0.isLetter && !$0.isNumber && !"+/".contains($0) })
            .contains { $0.utf8.count >= 64 }
    }

    /// Whether the same step may succeed later without a person's help.
    var isPassing: Bool { error?.isPassing ?? [.unreachable, .gateway].contains(kind) }

    /// Whether SSH works, but the machine's gateway gives no login link. A new voter votes before its gateway runs.
    package var awaitsGateway: Bool { kind == .gateway && machine != nil }

    /// Whether the first machine's console may explain it.
    var wantsConsole: Bool { output.isEmpty && [.neverStarted, .unreachable].contains(kind) }

    package var description: String {
        consoleError.map { "\(advice); its console could not be read either: \($0)" } ?? advice
    }

    private var advice: String {
        let subject = "the machine \(machine ?? "")"
        let said = detail.isEmpty ? "" : " (\(detail))"
        let cloud = error?.description ?? "the cloud has refused"
        return switch kind {
        case .cloud: cloud
        case .cloudFromCluster: "the new cluster cannot make its other machines: \(cloud)"
        case .otherAccount:
            "the credentials are for another account than the cluster's\(said); use those that created it"
        case .packages: "the packages cannot be used\(said); name the folder or URL of make deb's files by --packages"
        case .creator: detail
        case .neverStarted:
            "\(subject) has not started with an address in time; check its network, or raise --join-timeout"
        case .unreachable:
            "\(subject) cannot be reached by SSH\(said); check that its image has cloud-init and sshd, "
                + "and that routes and firewalls let you reach its port 22, or name a jump host by --jump"
        case .command:
            "\(subject) has failed to \(detail); check that its image is Debian 12 or 13 and reaches a mirror"
        case .neverJoined:
            "\(subject) has not joined the cluster; check that the machines reach each other at every port, "
                + "and that they reach a Debian mirror"
        case .died: "\(subject) has stopped: " + (error?.description ?? "check its image and its size, and try again")
        case .incomplete: "the cluster is not complete in time\(said); try again with a longer --join-timeout"
        case .gateway where awaitsGateway:
            "the gateway of \(subject) gives no login link\(said); read journalctl -u megam-gateway there"
        case .gateway:
            "the login has failed\(said); check that routes, firewalls and allow-from let you reach port 443, "
                + "and that the machines can install haproxy"
        case .notDeleted: "the cloud has not deleted \(detail); look at them in its console"
        }
    }
}
