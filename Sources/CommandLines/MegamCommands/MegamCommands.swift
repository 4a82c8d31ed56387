import ArgumentParser
import EtcdClient
import Foundation
import Operations
import Release

/// # MegamCommands: the user's command line
///
/// ```
///   flags, environment, saved login ──▶ Destination ──▶ Session ──▶ a command ──▶ Cluster ──▶ the store, or a gateway
/// ```
///
/// A command has its flags and what it prints. It asks a `Cluster`, and does not know whether that calls the store or a gateway.
///
/// Everything goes through a ``Console``, so that tests run the commands in their own process. A command's result goes
/// to standard output: a table for people, or a document (`-o json`, `-o yaml`) whose shape is part of the interface.
/// Warnings and errors are one line on standard error. The exit code is a ``CommandStatus``.
public enum MegamCommands {
    /// The version that `megam --version` prints.
    public static let version = Release.version

    /// Runs one command line on the process's own output.
    ///
    /// - Parameter arguments: everything after the program's name.
    /// - Returns: the status to exit with.
    public static func run(arguments: [String], environment: [String: String]) async -> Int32 {
        await run(arguments, environment, console: StandardConsole()).rawValue
    }

    static func run(_ arguments: [String], _ environment: [String: String], console: any Console) async -> CommandStatus
    {
        do {
            let arguments = RegistriesCommand.claimingUserFlag(in: StoreFlagSpelling.addingPrefixes(to: arguments))
            try Megam.checkCommand(arguments)
            var command = try Megam.parseAsRoot(SearchCommand.protectingExclusions(in: arguments))
            if let check = command as? CheckCommand {
                try check.run(on: console)
                return .done
            }
            if let convert = command as? ConvertCommand {
                try convert.run(on: console)
                return .done
            }
            if let change = command as? any LoginChange {
                try await change.run(environment, console)
                return .done
            }
            if let restic = command as? ClustersCommand.Restic {
                try await restic.run(environment, console)
                return .done
            }
            if let clusters = command as? any ClustersSubcommand {
                try await clusters.run(environment, console)
                return .done
            }
            if let cloud = command as? any CloudCommand, try await cloud.isForThisMachine(environment) {
                try await cloud.run(on: CloudCommandContext(keptIn: environment, cloud.global, console))
                return .done
            }
            guard let command = command as? any StoreCommand else {
                // The parser's own: help.
                try command.run()
                return .done
            }
            let session = try await Session(command.global, environment, console)
            let result: Result<Void, any Error>
            do { result = .success(try await command.run(in: session)) } catch { result = .failure(error) }
            await session.directStore?.client.close()
            try result.get()
            try session.losses.check()
            return .done
        } catch is OutputClosed {
            // The reader has closed the output, which is not an error.
            return .done
        } catch {
            guard let failure = CommandFailure(known: error) else {
                return answer(parserError: error, to: arguments, console)
            }
            for line in failure.details + [failure.text] { console.complain(line) }
            return failure.status
        }
    }

    /// Prints the help or the complaint that the argument parser has thrown.
    private static func answer(parserError error: any Error, to arguments: [String], _ console: any Console)
        -> CommandStatus
    {
        guard Megam.exitCode(for: error) != .success else {
            let text = ShortHelp.text(for: error, arguments: arguments)
            do { try console.write(text + "\n") } catch let failure as CommandFailure {
                console.complain(failure.text)
                return failure.status
            } catch {}
            return .done
        }
        let message = Megam.message(for: error).split(separator: "\n").joined(separator: " ")
        console.complain("\(message.isEmpty ? "\(error)" : message) (see megam --help)")
        return .usage
    }
}
