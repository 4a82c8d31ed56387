import Foundation
import Glibc
import LaunchModel
import LocalNode

extension Agent {
    /// Returns the name for a node without `--name`: its previous name, or else the host's.
    ///
    /// - Parameter dataDirectory: the agent's data directory.
    public static func nodeName(dataDirectory: String) -> String {
        previousNodeName(dataDirectory) ?? hostName() ?? unnamed
    }

    /// Earlier releases gave this name to every agent without `--name`.
    private static let unnamed = "default"

    /// The name under which the directory's last agent worked; nil if there was none.
    private static func previousNodeName(_ directory: String) -> String? {
        if let bytes = try? readSmallFile("\(directory)/node") {
            let name = String(decoding: bytes, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
            if Names.complaint(aboutNode: name) == nil { return name }
        }
        // An earlier release wrote the name only beside the lease.
        if let bytes = try? readSmallFile("\(directory)/lease"), let node = (try? LeaseNote(json: bytes))?.node {
            return node
        }
        let runs = try? FileManager.default.contentsOfDirectory(atPath: "\(directory)/runs")
        return runs?.isEmpty == false ? unnamed : nil
    }

    /// Returns the host name; nil if it is `localhost` or not a valid node name.
    private static func hostName() -> String? {
        var buffer = [CChar](repeating: 0, count: 256)
        guard gethostname(&buffer, buffer.count - 1) == 0 else { return nil }
        let name = String(decoding: buffer.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return name == "localhost" || Names.complaint(aboutNode: name) != nil ? nil : name
    }
}

extension DataDirectory {
    /// Saves the name for later agents that start without `--name`.
    func write(nodeName: String) throws(AgentError) {
        let line = Array("\(nodeName)\n".utf8)
        let file = "\(path)/node"
        guard (try? readSmallFile(file)) != line else { return }
        try replaceFile(file, line)
    }
}
