import ArgumentParser
import AssemblyFile
import AssemblySources
import EtcdClient
import Foundation
import GatewayClient
import Operations

/// # MegamCommands: the user's command line
///
/// ```
///   megam launch, plan, update FILE ──▶ AssemblySource ──▶ Operations ──▶ the store
///   megam list, show, why, nodes …  ◀── Operations ◀── records of the engine and the agents
///   megam … --wait, events -w       ◀── watches, from the revision that was read or written
///   megam logs                      ◀── the agents' own service, on the nodes that have the runs (AgentLogs)
/// ```
///
/// A command has its flags and what it prints. The module Operations reads and changes the store for it.
///
/// Everything goes through a ``Console``, so that tests run the commands in their own process. What a command has to
/// say goes to standard output: a table for people, or a document (`-o json`, `-o yaml`) whose shape is part of the
/// interface. Warnings and errors are one line on standard error. How it went is the ``CommandStatus``.
public enum MegamCommands {
    /// The version that `megam --version` prints.
    public static let version = "0.1.0"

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
            try Megam.checkCommand(arguments)
            var command = try Megam.parseAsRoot(arguments)
            if let check = command as? CheckCommand {
                try check.run(on: console)
                return .done
            }
            if let change = command as? any LoginChange {
                try await change.run(environment, console)
                return .done
            }
            guard let command = command as? any StoreCommand else {
                // The parser's own: help.
                try command.run()
                return .done
            }
            let session = try Session(command.global, environment, console)
            let result: Result<Void, any Error>
            do { result = .success(try await command.run(in: session)) } catch { result = .failure(error) }
            await session.client.close()
            try result.get()
            try session.losses.check()
            return .done
        } catch is OutputClosed {
            // The reader has closed the output, which is not an error.
            return .done
        } catch let failure as CommandFailure {
            for line in failure.details + [failure.text] { console.complain(line) }
            return failure.status
        } catch let error as SourceError {
            let failure = CommandFailure(error)
            for line in failure.details + [failure.text] { console.complain(line) }
            return failure.status
        } catch let error as OperationError {
            let failure = CommandFailure(error)
            console.complain(failure.text)
            return failure.status
        } catch let error as AssemblyFileError {
            console.complain(error.description)
            return .usage
        } catch let error as GatewayError {
            let failure = CommandFailure(error)
            console.complain(failure.text)
            return failure.status
        } catch let error as EtcdError {
            let failure = CommandFailure(error)
            console.complain(failure.text)
            return failure.status
        } catch {
            return answer(parserError: error, console)
        }
    }

    /// Prints the help or the complaint that the argument parser has thrown.
    private static func answer(parserError error: any Error, _ console: any Console) -> CommandStatus {
        guard Megam.exitCode(for: error) != .success else {
            do { try console.write(Megam.fullMessage(for: error) + "\n") } catch let failure as CommandFailure {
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
