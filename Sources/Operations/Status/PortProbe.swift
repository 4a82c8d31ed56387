import EtcdClient
import Foundation
import NIOCore
import NIOPosix

extension LaunchStore {
    /// Explains an assembly, and tries its declared ports from this host.
    ///
    /// - Parameter probesLoopback: false if the cluster is on another machine, whose loopback address would lead to this one.
    public func why(_ name: String, probesLoopback: Bool) async throws -> Explanation {
        try await why(name) { host, port in
            EtcdEndpoint(host: host, port: port).isLoopback && !probesLoopback ? nil : await Self.probe(host, port)
        }
    }

    /// Returns why a TCP connection fails; nil if it is accepted.
    package static func probe(_ host: String, _ port: Int) async -> String? {
        do {
            let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .connectTimeout(.seconds(3)).connect(host: host, port: port).get()
            try? await channel.close()
            return nil
        } catch ChannelError.connectTimeout {
            return "does not answer this host within 3s"
        } catch {
            let cause = (error as? NIOConnectionError)?.connectionErrors.first?.error ?? error
            guard let code = (cause as? IOError)?.errnoCode else { return "has a name that this host cannot resolve" }
            return code == ECONNREFUSED
                ? "refuses connections" : "is out of this host's reach: \(String(cString: strerror(code)))"
        }
    }
}
