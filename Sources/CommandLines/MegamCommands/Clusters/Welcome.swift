import ClusterBuilding
import ClusterPlanning
import LaunchModel

/// The last words of `clusters create` and `clusters login`: what to put into DNS, and how to get in.
struct Welcome: Encodable {
    private enum CodingKeys: CodingKey {
        case name, url, link, authorityFile, isLoggedIn, addresses, ipv6Addresses, dns, page, recoveryKey, doors,
            checkup
    }

    private let name: String
    private let url: String
    private let link: String?
    private let authorityFile: String
    private let isLoggedIn: Bool
    private let addresses: [String]?
    private let ipv6Addresses: [String]?
    private let dns: [String]?
    private let page: String?
    var recoveryKey: String?
    /// The web ports of a cluster of servers, as this computer has found them.
    var doors: [WebPortObservation]?
    /// nil unless this computer has just built the cluster.
    var checkup: Checkup?
    private let hasAcme: Bool
    private let isOutOfReach: Bool
    private let loginFailure: String?

    init(_ entry: ClusterEntry, _ visit: GatewayVisitor.Visit?, authorityFile: String, isLoggedIn: Bool) {
        let entry = visit?.entry ?? entry
        name = entry.name
        url = entry.url
        link = visit?.link ?? entry.link
        self.authorityFile = authorityFile
        self.isLoggedIn = isLoggedIn
        addresses = entry.addresses
        ipv6Addresses = entry.ipv6Addresses
        dns = entry.dns
        page = entry.page
        hasAcme = entry.hasAcme == true
        isOutOfReach = visit != nil && visit?.session == nil
        loginFailure = visit?.failure
    }

    static func lines(aboutKey key: String) -> [String] {
        [
            "Keep this recovery key away from this computer. It gets you in from another one, and opens the backups off site:",
            "    " + key,
        ]
    }

    /// The link is the last line, where scripts look for it.
    func lines(loginCommand: String) -> [String] {
        var login =
            isLoggedIn ? "megam is logged in to it." : "megam keeps its login; `\(loginCommand)` switches to it."
        let closed = WebPortObservation.warnings(about: doors ?? [])
        if isOutOfReach, !closed.isEmpty {
            login = "megam cannot reach \(url) yet. Fix this, and run `\(loginCommand)`:"
        } else if isOutOfReach, doors?.isEmpty == false {
            login =
                "Its ports are open, but the login has failed (\(loginFailure ?? "no answer")); run `\(loginCommand)`."
        } else if isOutOfReach {
            login = "megam cannot reach \(url); use a VPN or https_proxy, and run `\(loginCommand)`."
        } else if !closed.isEmpty {
            login += " But visitors may not get in:"
        }
        let remarks = closed + (checkup?.remarks ?? [])
        var lines = ["\(name) \(checkup?.readiness ?? "is installed"). \(login)"] + remarks.map { "    \($0)" }
        if checkup?.servers != .ok { lines.append("megam doctor checks it.") }
        if let recoveryKey {
            lines +=
                Self.lines(aboutKey: recoveryKey) + [
                    "For backups that outlast the machines, run: megam offsite set s3:https://HOST/BUCKET/\(name)"
                ]
            let drills = Words.drills(everySeconds: TrialLimits.drillSeconds, upToBytes: TrialLimits.drillBytes)
            lines.append("With a bucket, it drills \(drills): it restores each assembly's backups into a copy.")
        }
        if let dns {
            lines += ["Put this into DNS, unless it is there:"] + dns.map { "    \($0)" }
        } else if let addresses {
            let all = addresses + (ipv6Addresses ?? [])
            lines.append("In DNS, point the names of your routes at \(all.joined(separator: ", ")).")
        }
        if addresses != nil, !hasAcme {
            lines.append("For certificates that browsers trust, run: megam certificates acme set letsencrypt --agree")
        }
        guard let page, hasAcme else {
            return lines + [
                "For the page, let your browser trust \(authorityFile), and open this link. It logs in once:",
                link ?? url,
            ]
        }
        return lines + [
            "The page gets its certificate a minute or two after that. Then open this link. It logs in once:",
            page + (link ?? url).dropFirst(url.count),
        ]
    }
}
