import Foundation
import LaunchModel

/// GitHub's API for one repository, in memory.
struct SimulatedForge {
    struct Pull {
        var head: String
        var isFork = false
        var isOpen = true
        var isOfBot = false
    }

    struct Remark: Codable {
        var id: Int
        var body: String
    }

    static let address = GitSource.Forge(.github, api: "https://forge.test", repository: "acme/shop")

    var pulls: [Int: Pull] = [:]
    /// The last status as `STATE: DESCRIPTION`, by `COMMIT CONTEXT`.
    var statuses: [String: String] = [:]
    var comments: [Int: [Remark]] = [:]
    /// Every request gets this status.
    var outage: Int?
    /// The token may read, and write nothing.
    var isReadOnly = false
    /// It answers for these commits as Gitea does for those that it lacks.
    var lostCommits: Set<String> = []
    /// Every request gets this refusal for a limit.
    var throttle: ForgeAnswer?
    /// The calls that count against the hourly limit.
    private(set) var countedCalls = 0
    private var lastID = 0

    mutating func answer(_ request: ForgeRequest) throws -> ForgeAnswer {
        var found = try throttle ?? serve(request)
        if request.method == "GET", found.status == 200 {
            found.headers["etag"] = "W/\"\(found.body.stableHash)\""
            if request.headers["If-None-Match"] == found.headers["etag"] { return ForgeAnswer(status: 304) }
        }
        countedCalls += 1
        return found
    }

    private mutating func serve(_ request: ForgeRequest) throws -> ForgeAnswer {
        if let outage { return ForgeAnswer(status: outage) }
        let rest: Substring = request.url.dropFirst("https://forge.test/repos/acme/shop".count)
        let parts: [String] = rest.prefix(while: { $0 != "?" }).split(separator: "/").map { String($0) }
        let fields = try JSONDecoder().decode([String: String].self, from: Data((request.body ?? "{}").utf8))
        guard let first = parts.first else { return ForgeAnswer(status: 200, body: #"{"id":1}"#) }
        if isReadOnly, request.method != "GET" { return ForgeAnswer(status: 403) }
        if first == "git" { return ForgeAnswer(status: lostCommits.contains(parts[2]) ? 404 : 200) }
        if first == "statuses" {
            if lostCommits.contains(parts[1]) { return ForgeAnswer(status: 500) }
            let key = "\(parts[1]) \(fields["context"] ?? "")"
            statuses[key] = "\(fields["state"] ?? ""): \(fields["description"] ?? "")"
            return ForgeAnswer(status: 201)
        }
        if first == "pulls" {
            if parts.count == 2 { return ForgeAnswer(status: 200, body: json(ofPull: Int(parts[1]) ?? 0)) }
            let open: [Int] = pulls.filter { $0.value.isOpen }.keys.sorted()
            let items: [String] = open.map { json(ofPull: $0) }
            return ForgeAnswer(status: 200, body: "[\(items.joined(separator: ","))]")
        }
        let text: String = fields["body"] ?? ""
        if request.method == "PATCH" { return edit(Int(parts[2]) ?? 0, to: text) }
        let number: Int = Int(parts[1]) ?? 0
        if request.method == "GET" {
            let data = try JSONEncoder().encode(comments[number, default: []])
            return ForgeAnswer(status: 200, body: String(decoding: data, as: UTF8.self))
        }
        lastID += 1
        comments[number, default: []].append(Remark(id: lastID, body: text))
        return ForgeAnswer(status: 201, body: #"{"id":\#(lastID)}"#)
    }

    func texts(on number: Int) -> [String] { comments[number, default: []].map { $0.body } }

    private mutating func edit(_ id: Int, to text: String) -> ForgeAnswer {
        for (number, remarks) in comments {
            guard let index = remarks.firstIndex(where: { $0.id == id }) else { continue }
            comments[number]?[index].body = text
            return ForgeAnswer(status: 200)
        }
        return ForgeAnswer(status: 404)
    }

    private func json(ofPull number: Int) -> String {
        guard let pull = pulls[number] else { return "null" }
        let state = pull.isOpen ? "open" : "closed"
        let head = #"{"sha":"\#(pull.head)","repo":{"id":\#(pull.isFork ? 2 : 1)}}"#
        return
            #"{"number":\#(number),"state":"\#(state)","user":{"type":"\#(pull.isOfBot ? "Bot" : "User")"},"head":\#(head),"base":{"repo":{"id":1}}}"#
    }
}
