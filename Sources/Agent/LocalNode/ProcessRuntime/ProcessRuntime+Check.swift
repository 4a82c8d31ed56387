import AgentCore
import Dispatch
import Glibc
import Guard
import LaunchModel
import NIOCore
import NIOPosix
import Waiting

extension ProcessRuntime {
    package func processes(of key: RunKey) async -> RunProcesses? {
        try? await DispatchQueue.global().result { try self.directory(key).guardPID.map(RunProcesses.below) }
    }

    package func check(_ key: RunKey, command: [String], timeout: Duration) async throws -> String? {
        let program = configuration.guardExecutable
        let (pid, socket) = try await DispatchQueue.global().result {
            try self.directory(key).startCheck(command, timeoutMilliseconds: timeout.milliseconds, guard: program)
        }
        defer { DispatchQueue.global().async { while waitpid(pid, nil, 0) < 0, errno == EINTR {} } }
        let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .withConnectedSocket(socket) { channel in
                channel.eventLoop.makeCompletedFuture {
                    try NIOAsyncChannel<ByteBuffer, ByteBuffer>(wrappingChannelSynchronously: channel)
                }
            }
        var verdict: [UInt8] = []
        try await channel.executeThenClose { inbound, _ in
            for try await bytes in inbound { verdict += bytes.readableBytesView }
        }
        guard let sign = verdict.first else {
            throw AgentError("\(program) gave no verdict; it must be of the same release as gulpd")
        }
        return sign == UInt8(ascii: "+") ? nil : String(decoding: verdict.dropFirst(), as: UTF8.self)
    }
}
