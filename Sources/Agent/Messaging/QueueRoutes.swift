import MessageQueues

/// Turns a request below `MEGAM_QUEUES` into a call of the module MessageQueues.
struct QueueRoutes {
    /// A method, and the path after the queue's name.
    private enum Route: String, CaseIterable {
        case status = "GET NAME"
        case publish = "POST NAME"
        case read = "GET NAME/messages"
        case trim = "DELETE NAME/messages"
        case claim = "POST NAME/claim"
        case acknowledge = "POST NAME/ack"
        case fail = "POST NAME/fail"
        case extend = "POST NAME/extend"
        case givenUp = "GET NAME/given-up"
        case retry = "POST NAME/retry"
        case discard = "POST NAME/discard"
        case createGroup = "PUT NAME/group"
        case deleteGroup = "DELETE NAME/group"

        var parameters: [String] {
            switch self {
            case .status: []
            case .publish: ["id"]
            case .read: ["from", "limit", "wait"]
            case .trim: ["before"]
            case .claim: ["group", "wait", "visibility", "tries", "pause"]
            case .acknowledge, .fail: ["receipt"]
            case .extend: ["receipt", "visibility"]
            case .givenUp: ["group", "from", "limit"]
            case .retry, .discard: ["group", "position"]
            case .createGroup: ["group", "from"]
            case .deleteGroup: ["group"]
            }
        }
    }

    let request: WebRequest
    let queues: MessageQueues

    func answer(_ path: [String]) async throws -> WebReply {
        if path.isEmpty, request.method == "GET" {
            try request.allow([])
            return try WebReply(json: ["queues": await queues.statuses()])
        }
        let shape = " " + (["NAME"] + path.dropFirst()).joined(separator: "/")
        guard let name = path.first, let route = Route(rawValue: request.method + shape) else {
            let all = Route.allCases.map(\.rawValue)
            let near = all.filter { $0.hasSuffix(shape) }
            throw WebReply(
                near.isEmpty ? 404 : 405, error: "use " + (near.isEmpty ? all : near).joined(separator: ", "))
        }
        try request.allow(route.parameters)
        // The body of these two is a message or a reason, which may be any text.
        if route != .publish, route != .fail {
            try request.refuseInBody(
                route.parameters, defaults: ["group": ConsumerGroup.defaultName, "from": "0", "wait": "0"])
        }
        return try await perform(route, on: queues.queue(name))
    }

    private func perform(_ route: Route, on queue: MessageQueue) async throws -> WebReply {
        let group = try queue.group(request.query["group"] ?? ConsumerGroup.defaultName)
        let (from, limit) = (try request.number("from", or: 0), Int(try request.number("limit", or: 100)))
        switch route {
        case .status: return try WebReply(json: await queue.status())
        case .publish:
            let publication = try await queue.publish(request.body, id: request.query["id"])
            return try WebReply(publication.isDuplicate ? 200 : 201, json: ["position": publication.position])
        case .read: return try WebReply(json: await queue.read(from: from, limit: limit, wait: request.wait()))
        case .trim: return try WebReply(json: ["first": await queue.trim(before: request.number("before"))])
        case .claim:
            if let claim = try await group.claim(wait: request.wait(), options: options()) {
                return try WebReply(json: claim)
            }
        case .acknowledge: try await queue.acknowledge(receipt())
        case .fail:
            let reason = request.body.isEmpty ? "no reason was given" : String(decoding: request.body, as: UTF8.self)
            try await queue.fail(receipt(), reason: reason)
        case .extend: try await queue.extend(receipt(), visibility: options().visibility)
        case .givenUp: return try WebReply(json: ["messages": await group.givenUp(from: from, limit: limit)])
        case .retry: try await group.retry(request.number("position"))
        case .discard: try await group.discard(request.number("position"))
        case .createGroup: try await group.create(from: from)
        case .deleteGroup: try await group.delete()
        }
        return .noContent
    }

    private func receipt() throws -> Receipt { try Receipt(request.query["receipt"] ?? "") }

    private func options() throws -> ClaimOptions {
        let usual = ClaimOptions()
        return try ClaimOptions(
            visibility: request.duration("visibility", or: usual.visibility),
            tries: Int(request.number("tries", or: Int64(usual.tries))),
            pause: request.duration("pause", or: usual.pause))
    }
}
