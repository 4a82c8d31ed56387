import Foundation
import LaunchModel
import NIOCore

/// Finds the networks of this machine's containers. Those of other machines have no route from here.
enum ContainerNetworks {
    /// Returns ranges such as `10.88.0.1/16`. It blocks.
    static func ofThisMachine() -> [String] {
        ((try? System.enumerateDevices()) ?? []).compactMap { device -> String? in
            guard let address = device.address?.ipAddress, let mask = device.netmask else { return nil }
            let ports = try? FileManager.default.contentsOfDirectory(atPath: "/sys/class/net/\(device.name)/brif")
            return isBridge(device.name, ports: ports ?? []) ? "\(address)/\(length(of: mask))" : nil
        }
    }

    /// Whether an interface is a bridge for containers: it has a container engine's name, or only `veth` ports. Other
    /// bridges do not count, because they may hold the machine's own network card.
    static func isBridge(_ name: String, ports: [String]) -> Bool {
        ["docker", "podman", "cni-", ContainerSubnet.bridgePrefix].contains { name.hasPrefix($0) }
            || (!ports.isEmpty && ports.allSatisfy { $0.hasPrefix("veth") })
    }

    private static func length(of mask: SocketAddress) -> Int {
        switch mask {
        case .v4(let four): return four.address.sin_addr.s_addr.nonzeroBitCount
        case .v6(let six):
            let bytes: [UInt8] = withUnsafeBytes(of: six.address.sin6_addr) { Array($0) }
            return bytes.reduce(0) { $0 + $1.nonzeroBitCount }
        case .unixDomainSocket: return 0
        }
    }
}
