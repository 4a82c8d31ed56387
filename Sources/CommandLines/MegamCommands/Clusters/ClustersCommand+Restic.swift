import ArgumentParser
import BackupBucket
import ChildProcess
import CloudModel

extension ClustersCommand {
    /// Runs restic on a cluster's own repository, through the relay. A restore runs this on the first machine, by SSH.
    ///
    /// It takes the repository and its keys from restic's own variables.
    struct Restic: ParsableCommand {
        static let configuration = CommandConfiguration(commandName: "restic", shouldDisplay: false)

        @Argument(parsing: .postTerminator) var words: [String] = []

        func run(_ environment: [String: String], _ console: any Console) async throws {
            let suffix = "/\(BackupLabel.repository)"
            guard let place = environment["RESTIC_REPOSITORY"], place.hasSuffix(suffix) else {
                throw CommandFailure(.usage, "RESTIC_REPOSITORY: give s3:https://HOST/BUCKET/PREFIX\(suffix)")
            }
            let access = BucketAccess(
                to: String(place.dropLast(suffix.count)),
                region: environment["AWS_DEFAULT_REGION"].flatMap { $0.isEmpty ? nil : $0 },
                accessKey: environment["AWS_ACCESS_KEY_ID"] ?? "", secretKey: environment["AWS_SECRET_ACCESS_KEY"] ?? ""
            )
            let files = BucketRepository(BackupLabel.repository, in: try Bucket(access))
            let faults = RepositoryFaults()
            try await RepositoryRelay.serve(files, reportingTo: faults) { (address: String) async throws -> Void in
                var restic = ChildProcess(
                    "setpriv", ["--pdeathsig", "KILL", "restic"] + words, environment: environment)
                restic.environment["RESTIC_REPOSITORY"] = address
                restic.timeout = .seconds(86_400)
                let (outcome, fault) = await faults.watch { [restic] in await restic.run() }
                guard outcome.ending != .exited(0) else { return try console.write(outcome.output) }
                if let fault, fault.isLasting { throw CommandFailure(.failed, fault.reason) }
                let reason = fault.map { "\($0.reason); " } ?? ""
                let said = String(decoding: outcome.errors.suffix(1_000), as: UTF8.self)
                throw CommandFailure(.failed, printable("\(reason)restic \(outcome.ending): \(said)"))
            }
        }
    }
}
