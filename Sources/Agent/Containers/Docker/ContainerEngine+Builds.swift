import Foundation
import LaunchModel

/// A tar archive for the engine, which is read piece by piece because it may be larger than memory.
package struct TarStream {
    package let bytes: Int
    /// Returns no bytes at the end.
    package let next: () async throws -> [UInt8]

    package init(bytes: Int, next: @escaping () async throws -> [UInt8]) {
        self.bytes = bytes
        self.next = next
    }
}

/// A line of the answer to a build or a load.
private struct ProgressLine: Decodable {
    struct Image: Decodable {
        enum CodingKeys: String, CodingKey { case id = "iD" }
        var id: String?
    }
    var stream: String?
    var aux: Image?
}

extension ContainerEngine {
    /// podman dumps its Go struct for an unknown instruction, once into the log and once after the error's message.
    private static let stepDump = " &imagebuilder.Step{"

    /// podman reads these in Buildah's terms, where mode 2 connects a step's new namespace to the default network.
    private static var bridgeQuery: KeyValuePairs<String, String> {
        [
            "networkmode": "2", "nsoptions": #"[{"Name":"network"},{"Name":"user","Host":true}]"#,
            "dropcaps": #"["CAP_NET_RAW"]"#,
        ]
    }

    /// Returns the path of podman's OCI runtime, such as runc or crun.
    package func runtimePath() async throws -> String {
        struct Runtime: Decodable { var path: String }
        struct Host: Decodable { var ociRuntime: Runtime }
        struct Info: Decodable { var host: Host }
        return try await decode(Info.self, from: Request(path: "/libpod/info", patience: .minutes(1))).host.ociRuntime
            .path
    }

    /// Builds an image without a tag, and returns its id.
    ///
    /// - Parameters:
    ///   - logins: for the registries of the base images.
    ///   - isOnBridge: the steps run on podman's bridge and without raw sockets, not on the node's network.
    ///   - usesCache: whether a step of an earlier build may stand for one of this.
    ///   - log: gets the output as it comes.
    package func build(
        _ context: TarStream, dockerfile: String, target: String?, arguments: [String: String], logins: [RegistryLogin],
        isOnBridge: Bool, usesCache: Bool, log: (String) -> Void
    ) async throws -> String {
        let json = String(decoding: try JSONEncoder().encode(arguments), as: UTF8.self)
        var request = Request(
            method: .POST, path: "/build",
            query: [
                "dockerfile": dockerfile, "target": target ?? "", "buildargs": json, "forcerm": "1",
                "nocache": usesCache ? "0" : "1",
            ],
            patience: .minutes(30), upload: context)
        request.moreQuery = isOnBridge ? Self.bridgeQuery : ["networkmode": "host"]
        if !logins.isEmpty {
            let byHost = Dictionary(logins.map { ($0.serveraddress ?? "", $0) }) { first, _ in first }
            let encoded = try JSONEncoder().encode(byHost).base64EncodedString()
            request.headers.add(
                name: "X-Registry-Config", value: encoded.replacing("+", with: "-").replacing("/", with: "_"))
        }
        var id: String?
        do {
            try await follow(request) { line in
                if let text = line.stream, !text.contains("(UNHANDLED LOGLEVEL)\(Self.stepDump)") { log(text) }
                id = line.aux?.id ?? id
            }
        } catch DockerError.refused(let status, let message) {
            throw DockerError.refused(status: status, message: message.components(separatedBy: Self.stepDump)[0])
        }
        guard let id, let image = try await inspect(ImageName(id)) else { throw noAnswer("its build names no image") }
        return image.id
    }

    /// Passes on an image as a tar archive. `receive` may be slow.
    package func save(_ id: String, receive: ([UInt8]) throws -> Void) async throws {
        try await stream(Request(path: "/images/\(id)/get", patience: .minutes(30))) { piece in
            if case .body(let bytes) = piece { try receive(Array(bytes.readableBytesView)) }
        }
    }

    /// Restores a saved image, and returns it.
    package func load(_ archive: TarStream) async throws -> StoredImage {
        var name: Substring?
        // Both engines end their answer with the image's tag or id, and have no field for it.
        try await follow(Request(method: .POST, path: "/images/load", patience: .minutes(30), upload: archive)) {
            line in
            name = line.stream?.split { $0.isWhitespace || $0 == "," }.last ?? name
        }
        guard let name, let image = try await inspect(ImageName(String(name))) else {
            throw DockerError.refused(status: 200, message: "the archive holds no image")
        }
        return image
    }

    private func follow(_ request: Request, receive: (ProgressLine) -> Void) async throws {
        try await lines(of: request) { json in
            if let line = try? JSONDecoder.engine.decode(ProgressLine.self, from: json) { receive(line) }
        }
    }
}
