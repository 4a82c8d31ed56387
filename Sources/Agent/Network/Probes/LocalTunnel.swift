import Foundation
import LocalNode

/// Finds a tunnel such as cloudflared on an ingress node's machine. It brings visitors in although the firewall closes the
/// ports.
///
/// Its connections prove nothing: a local monitor makes the same ones, and a quiet site has none.
enum LocalTunnel {
    private static let programs: Set<String> = ["cloudflared", "ngrok", "frpc"]

    /// Whether an admin has named a trusted proxy that is on this machine.
    ///
    /// A range that also has other machines' addresses is that of a balancer, which needs the ports.
    ///
    /// - Parameter own: the addresses of the machine and its containers, without loopback.
    static func isAmong(proxies: [String], own: AddressSet) -> Bool {
        let local = own.union(AddressSet(of: "127.0.0.0/8")).union(AddressSet(of: "::1"))
        return proxies.contains { AddressSet(addresses: $0)?.subtracting(local).isEmpty == true }
    }

    /// Whether a known program runs as this agent's user, which is root, and in the machine's own network.
    ///
    /// Any component can give its process such a name, so other users and containers do not count. This call blocks.
    static func isRunning(in processes: String = "/proc") -> Bool {
        let files = FileManager.default
        func network(of process: String) -> String? {
            try? files.destinationOfSymbolicLink(atPath: "\(processes)/\(process)/ns/net")
        }
        guard let ownNetwork = network(of: "self") else { return false }
        let all = (try? files.contentsOfDirectory(atPath: processes)) ?? []
        return all.contains { process in
            guard Int(process) != nil, let name = try? readSmallFile("\(processes)/\(process)/comm"),
                programs.contains(String(decoding: name.dropLast(), as: UTF8.self))
            else { return false }
            // The folder belongs to the process's user. The files in it belong to root if the process is not dumpable.
            var folder = stat()
            return stat("\(processes)/\(process)", &folder) == 0 && folder.st_uid == geteuid()
                && network(of: process) == ownNetwork
        }
    }
}
