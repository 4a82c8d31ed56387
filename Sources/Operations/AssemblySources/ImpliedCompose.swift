import LaunchModel

/// Writes the compose file of a project that has only a Dockerfile.
enum ImpliedCompose {
    static let dockerfile = "Dockerfile"
    /// Names the text in messages, and in the revision that keeps it.
    static let fileName = "implied-compose.yaml"

    /// - Parameter path: the Dockerfile's path from the context.
    static func text(forDockerfile bytes: [UInt8], at path: String = dockerfile) -> String {
        let usual = text(port: ExposedPort.first(in: Dockerfile.text(of: bytes)))
        if path == dockerfile { return usual }
        let quoted = String(decoding: JSONTree.text(path.replacing("$", with: "$$")).json, as: UTF8.self)
        return usual.replacing("build: .", with: "build: {context: ., dockerfile: \(quoted)}")
    }

    /// Returns the warnings for any file's content. They follow from the text, because the cluster reads only that.
    static func warnings(about bytes: [UInt8]) -> [String] {
        let lines: [Substring] = text(port: nil).split(separator: "\n")
        guard bytes.starts(with: (lines.first ?? "").utf8),
            bytes.reversed().starts(with: "\(lines.last ?? "")\n".utf8.reversed())
        else { return [] }
        return ["the Dockerfile exposes no TCP port, so web gets no address; for one, add a line such as EXPOSE 8000"]
    }

    /// Makes a check name the Dockerfile, because its reader cannot open the implied file or see its lines.
    static func cite(_ dockerfilePath: String, in result: inout CheckResult) {
        let implied = result.file
        func moved(_ remark: Remark) -> Remark {
            guard remark.file == implied else { return remark }
            let text = remark.text.replacing(implied, with: dockerfilePath)
            let message = remark.message == remark.text ? text : "\(dockerfilePath): \(remark.field): \(text)"
            return Remark(file: dockerfilePath, element: remark.element, text: text, message: message)
        }
        result.file = dockerfilePath
        result.warnings = result.warnings.map(moved)
        result.errors = result.errors.map(moved)
    }

    private static func text(port: Int?) -> String {
        let service = """
            # megam has written this for the Dockerfile. To change it, save it as compose.yaml in the project.
            services:
              web:
                build: .
                restart: unless-stopped
                env_file: [{path: .env, required: false}]

            """
        guard let port else { return service }
        return service + "    expose: [\"\(port)\"]\n    x-megam: {routes: [auto]}\n"
    }
}
