import LaunchRecords

extension RouteTable {
    /// Describes the routes that are not hidden, as OpenAPI 3.1 in JSON.
    public func openAPI(title: String, version: String) -> [UInt8] {
        var document = OpenAPI(catalogue: schemas, writer: SchemaWriter(schemas))
        return document.write(routes.filter { !$0.isHidden }, title: title, version: version).json
    }
}

private struct OpenAPI {
    typealias Object = SchemaWriter.Object

    let catalogue: SchemaCatalogue
    var writer: SchemaWriter

    mutating func write(_ routes: [Route], title: String, version: String) -> JSONTree {
        // Answers come first, so that a type which is also part of a body stays open to new fields.
        let answers = routes.map { responses(of: $0) }
        var paths: [String: Object] = [:]
        for (route, responses) in zip(routes, answers) {
            var operation = operation(route)
            operation["responses"] = .object(responses)
            paths[route.path.filter { $0 != "*" }, default: [:]][route.method.rawValue.lowercased()] = .object(
                operation)
        }
        writer.extractClashingProperties()
        let schemes = Self.securitySchemes.mapValues { JSONTree.object(texts($0)) }
        var document = texts(["openapi": "3.1.0"])
        document["info"] = .object(texts(["title": title, "version": version]))
        document["paths"] = .object(paths.mapValues(JSONTree.object))
        document["security"] = .array(schemes.keys.sorted().map { .object([$0: .array([])]) })
        document["components"] = .object(["schemas": .object(writer.components), "securitySchemes": .object(schemes)])
        return .object(document)
    }

    private mutating func operation(_ route: Route) -> Object {
        let words = route.pattern.words.drop { $0 == "v2" }
        let name = words.flatMap { $0.split { !$0.isLetter && !$0.isNumber } }
            .map { "\($0.prefix(1).uppercased())\($0.dropFirst())" }
        let access =
            switch route.access {
            case .anyone: "Needs no login."
            case .person: "Needs a login."
            case .role(let role): "Needs the role \(role.rawValue)."
            case .admin: "Needs an admin."
            }
        var operation = texts([
            "operationId": route.method.rawValue.lowercased() + name.joined(), "summary": route.summary,
            "description": route.details.map { "\($0)\n\n\(access)" } ?? access,
        ])
        operation["tags"] = .array(words.prefix(1).map(JSONTree.text))
        if route.access == .anyone { operation["security"] = .array([]) }
        var parameters = route.allParameters.map { parameter($0.declaration) }
        if route.isConditional { parameters.append(header("If-Match", "The ETag that the resource must still have.")) }
        if route.isResumable {
            parameters.append(header("Last-Event-ID", "The id of the last event that arrived."))
        }
        operation["parameters"] = .array(parameters.map(JSONTree.object))
        if !route.accepts.isEmpty { operation["requestBody"] = .object(body(of: route)) }
        return operation
    }

    private mutating func parameter(_ declared: ParameterDeclaration, in place: String = "query") -> Object {
        var schema = writer.write(declared.schema)
        schema["default"] = declared.fallback
        var parameter = texts([
            "name": declared.name, "in": declared.isInPath ? "path" : place, "description": declared.summary,
        ])
        parameter["required"] = .truth(declared.isRequired)
        parameter["example"] = declared.example.map(JSONTree.text)
        parameter["schema"] = .object(schema)
        return parameter
    }

    private mutating func header(_ name: String, _ summary: String) -> Object {
        parameter(ParameterDeclaration(name: name, summary: summary, schema: .string()), in: "header")
    }

    private mutating func body(of route: Route) -> Object {
        var body = texts(["description": "At most \(route.maxBodyBytes) bytes."])
        // Generators of clients know no wildcard.
        let types: [String] = route.accepts.map { $0 == "*/*" ? "application/octet-stream" : $0 }
        body["content"] = content(types, route.bodySchema, isClosed: true)
        body["required"] = .truth(route.bodySchema.map { !catalogue.mistakes(in: .object([:]), $0).isEmpty } ?? true)
        return body
    }

    private mutating func responses(of route: Route) -> Object {
        var responses: Object = [:]
        let isTagged = route.method == .get && route.produces == [Route.jsonType]
        for status in route.statuses + (isTagged ? [304] : []) {
            var response = texts(["description": Problem.title(of: status)])
            if status != 204, status < 300 { response["content"] = content(route.produces, route.answerSchema) }
            responses["\(status)"] = .object(response)
        }
        let problem = content(["application/problem+json"], .of(Problem.self))
        for (status, text) in ["4XX": "The request was refused.", "503": "A part of the platform is unreachable."] {
            responses[status] = .object(["description": .text(text), "content": problem])
        }
        return responses
    }

    private mutating func content(_ types: [String], _ schema: JSONSchema?, isClosed: Bool = false) -> JSONTree {
        var content: Object = [:]
        for type in types {
            var media: Object = [:]
            if type.hasSuffix("json") {
                media["schema"] = .object(writer.write(schema ?? .any, isClosed: isClosed))
            } else if type == Route.eventsType {
                // OpenAPI 3.1 has no field for the schema of each event.
                media["x-event-data"] = .object(writer.write(schema ?? .any))
            } else {
                media["schema"] = .object(writer.write(.string(format: type.hasPrefix("text/") ? nil : "binary")))
            }
            content[type] = .object(media)
        }
        return .object(content)
    }

    private func texts(_ fields: [String: String]) -> Object { fields.mapValues(JSONTree.text) }

    private static let securitySchemes = [
        "bearer": ["type": "http", "scheme": "bearer", "description": "A key, or the token of a session."],
        "cookie": [
            "type": "apiKey", "in": "cookie", "name": CallHead.plainCookieName,
            "description": "Over HTTPS its name begins with __Host-.",
        ],
        "signature": [
            "type": "apiKey", "in": "header", "name": "X-Megam-HMAC",
            "description": "EMAIL:HEX, an HMAC-SHA256 over the header X-Megam-DATE, the path and the body's digest.",
        ],
    ]
}
