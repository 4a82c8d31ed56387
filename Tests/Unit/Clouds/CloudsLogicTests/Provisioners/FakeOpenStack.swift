import Foundation
import Provisioners

/// OpenStack's collections as JSON. It has pages of two and ignores every filter.
struct FakeOpenStack: FakeAPI {
    static let image = "00000000-0000-0000-0000-00000000000d"

    var token = "t1"
    var computeURL = "https://nova.example/v2.1"
    var hasVolumes = true
    /// Nova's and Cinder's.
    var limits: [String: Int] = [:]
    var floatingIPLimit = -1
    var extraSpecs: [String: String] = [:]
    private var collections: [String: [Data]] = [:]
    private var made = 0

    init() {
        add("flavors", ["name": "small", "vcpus": 2, "ram": 4096, "disk": 10])
        add("flavors", ["name": "diskless", "vcpus": 4, "ram": 8192, "disk": 0])
        add("images", ["id": Self.image, "name": "Debian 12", "status": "active"])
        add("networks", ["id": "inside", "subnets": ["s"]])
        add("networks", ["id": "outside", "subnets": ["t"], "router:external": true])
    }

    static func name(of request: CloudLink.Request) -> String { "\(request.method) \(path(of: request)[0])" }

    static func json(_ status: Int, _ object: [String: Any]) -> CloudLink.Answer {
        CloudLink.Answer(status: status, body: Array(data(object)))
    }

    func all(_ collection: String) -> [[String: Any]] { (collections[collection] ?? []).map(Self.object) }

    @discardableResult
    mutating func add(_ collection: String, _ fields: [String: Any]) -> [String: Any] {
        made += 1
        let usual: [String: Any] = [
            "id": "00000000-0000-0000-0000-000000000\(100 + made)", "project_id": "p", "device_id": "",
            "status": collection == "images" ? "active" : "BUILD",
            "floating_ip_address": "203.0.113.9",
        ]
        let member = usual.merging(fields) { $1 }
        collections[collection, default: []].append(Self.data(member))
        return member
    }

    /// Changes the members whose field has this value.
    mutating func update(_ collection: String, where field: String = "id", is value: String, _ fields: [String: Any]) {
        collections[collection] = all(collection).map { member in
            Self.data(member[field] as? String == value ? member.merging(fields) { $1 } : member)
        }
    }

    mutating func answer(_ request: CloudLink.Request) -> CloudLink.Answer {
        let path = Self.path(of: request)
        if path[0] == "auth" { return login() }
        guard request.headers["x-auth-token"] == token else { return Self.json(401, [:]) }
        if let report = report(at: path) { return Self.json(200, report) }
        let key = path[0].replacingOccurrences(of: "os-", with: "").replacingOccurrences(of: "-", with: "_")
        let noun = String(key.dropLast())
        let members = all(path[0])
        let sent = Self.object(Data(request.body))[noun] as? [String: Any] ?? [:]
        let query = fields(of: request.url.drop { $0 != "?" }.dropFirst())
        if request.method == "POST" { return Self.json(201, [noun: add(path[0], sent)]) }
        if path == ["os-server-groups"] {
            return Self.json(200, [key: Array(members.dropFirst(Int(query["offset"] ?? "") ?? 0).prefix(2))])
        }
        if path.count == 1 || path[1] == "detail" {
            let marker = query["marker"]
            let rest = members.dropFirst(members.firstIndex { $0["id"] as? String == marker }.map { $0 + 1 } ?? 0)
            let links = rest.count > 2 ? [["rel": "next", "href": "http://wrong.example"]] : []
            return Self.json(200, [key: Array(rest.prefix(2)), "\(key)_links": links])
        }
        guard let index = members.firstIndex(where: { $0["id"] as? String == path[1] }) else {
            return Self.json(404, [:])
        }
        if request.method == "PUT" { update(path[0], is: path[1], sent) }
        if request.method == "DELETE" { collections[path[0]]?.remove(at: index) }
        return Self.json(200, noun == "image" ? members[index] : [noun: members[index]])
    }

    /// Answers the routes that are no collection.
    private func report(at path: [String]) -> [String: Any]? {
        switch path.last {
        case "limits": ["limits": ["absolute": limits]]
        case "details": ["quota": ["floatingip": ["limit": floatingIPLimit, "used": all("floatingips").count]]]
        case "os-extra_specs": ["extra_specs": extraSpecs]
        default: nil
        }
    }

    private func login() -> CloudLink.Answer {
        var urls = ["compute": computeURL, "image": "https://glance.example/", "network": "https://neutron.example"]
        if hasVolumes { urls["volumev3"] = "https://cinder.example/v3" }
        let catalog: [[String: Any]] = urls.map {
            ["type": $0.key, "endpoints": [["interface": "public", "region_id": "One", "url": $0.value]]]
        }
        let body: [String: Any] = ["project": ["id": "p", "name": "shop"], "catalog": catalog]
        var answer = Self.json(201, ["token": body])
        answer.headers["x-subject-token"] = token
        return answer
    }

    /// Returns the segments below the version.
    private static func path(of request: CloudLink.Request) -> [String] {
        request.url.prefix { $0 != "?" }.split(separator: "/").dropFirst(3).map { String($0) }
    }

    private static func data(_ object: [String: Any]) -> Data {
        (try? JSONSerialization.data(withJSONObject: object)) ?? Data()
    }

    private static func object(_ data: Data) -> [String: Any] {
        (try? JSONSerialization.jsonObject(with: data)) as? [String: Any] ?? [:]
    }
}
