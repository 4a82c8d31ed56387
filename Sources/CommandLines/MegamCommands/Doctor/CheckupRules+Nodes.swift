import ClusterPlanning
import LaunchModel
import Operations

/// The servers' own checks.
extension CheckupRules {
    /// The limit for a server that is to join.
    private static let mostClockSeconds = 30.0
    /// Beyond this, the logs of two nodes are in a misleading order.
    private static let noticedClockSeconds = 2.0
    /// A healthy server can always test these hops.
    private static let essentialHops: [NetworkPath.Hop] = [.door, .route, .store, .engine]

    var nodes: [Finding] {
        guard let check = facts.check else { return [] }
        guard !check.nodes.isEmpty else {
            return [Finding(.failed, .node, "the cluster has no node", fix: "start gulpd with --agent")]
        }
        return check.nodes.flatMap { node -> [Finding] in
            let parts: [[Finding]] = [
                [presence(of: node)], ways(of: node), container(on: node),
                node.ports.compactMap { finding(about: $0, of: node) },
                node.disks.map { finding(about: $0, of: node.name) },
            ]
            return parts.flatMap { $0 }
        }
    }

    private func presence(of node: ClusterCheck.Node) -> Finding {
        let name = node.name
        guard let gap = node.gap else { return Finding(.ok, .node, "\(name) answers", node: name) }
        switch gap {
        case .down:
            let fix = "start the machine and its gulpd, or run megam nodes forget \(name) if it is gone for good"
            return Finding(.failed, .node, "\(name) is down", fix: fix, node: name)
        case .cannotProbe:
            let text = "\(name) was not checked, because its gulpd \(node.version) makes no probes"
            return Finding(.unknown, .node, text, fix: "run megam upgrade", node: name)
        case .noAnswer:
            // The agent reaches the store, so the fault may be on the caller's side.
            var finding = Finding(
                .unknown, .node, "\(name) is up, but its agent has not answered the check",
                fix: "see that the gateway, or with --endpoints this computer, reaches the agent's port", node: name)
            finding.detail = node.detail
            return finding
        }
    }

    private func ways(of node: ClusterCheck.Node) -> [Finding] {
        // Prefer the verdict on an ingress node's port to the probe of its inbound path, unless that path is broken.
        let ways = node.ways.filter { result in
            result.way.hop != .entrance || result.state == .broken
                || verdict(onIngressOf: node, at: result.way.port) == nil
        }
        var findings = ways.filter { $0.state == .broken }.map { result -> Finding in
            var finding = Finding(
                .failed, .way, result.text ?? "a probe of \(node.name) fails", fix: result.next,
                node: result.cause?.node ?? node.name)
            finding.from = node.name
            return finding
        }
        let working = ways.count { $0.state == .ok }
        if working > 0 {
            findings.append(
                Finding(
                    .ok, .way, "\(node.name) has tested \(Words.count(working, "working network path"))",
                    node: node.name))
        }
        let unknown = ways.filter { $0.state == .unknown }
        for result in unknown {
            guard let text = result.text else { continue }
            var finding = Finding(.unknown, .way, "this may be meant: \(text)", fix: result.next, node: node.name)
            finding.isEssential = Self.essentialHops.contains(result.way.hop)
            findings.append(finding)
        }
        let untested = unknown.count { $0.text == nil } + min(max(0, node.omitted), 1 << 30)
        if untested > 0 {
            let text = "\(node.name) could not test \(Words.count(untested, "network path"))"
            var finding = Finding(.unknown, .way, text, node: node.name)
            finding.isEssential = node.omitted > 0 || unknown.contains { Self.essentialHops.contains($0.way.hop) }
            findings.append(finding)
        }
        return findings
    }

    private func container(on node: ClusterCheck.Node) -> [Finding] {
        guard let test = node.container else { return [] }
        let name = node.name
        let reason = test.detail.map { ": \($0)" } ?? ""
        let denials = "look for AppArmor's denials by journalctl -k -g DENIED on \(name)"
        let log = "read the log of podman or Docker, and \(denials)"
        let (result, text, fix): (Checkup.Result, String, String?) =
            switch test.outcome {
            case .passed: (.ok, "\(name) has started and stopped a container", nil)
            case .notStarted: (.failed, "\(name) cannot start a container\(reason)", log)
            case .ended: (.failed, "a container on \(name) has ended by itself\(reason)", log)
            case .deaf:
                (
                    .failed, "a container on \(name) gets no signals\(reason)",
                    "\(denials); upgrade its packages, and use runc in place of crun"
                )
            case .unfinished: (.unknown, "\(name) is still testing a container", "run megam doctor again")
            case .unknown: (.unknown, "\(name) could not test a container\(reason)", nil)
            }
        return [Finding(result, .container, text, fix: fix, node: name)]
    }

    /// Returns the verdict on an ingress port of a node; nil if the node has given none.
    func verdict(onIngressOf node: ClusterCheck.Node, at port: Int?, ipv6: Bool = false) -> PortVerdict? {
        let verdicts = node.ports.filter { $0.instance == nil }.map(\.verdict)
        return verdicts.first { verdict in
            let isJudged = verdict.state != .unknown || verdict.rule != nil
            return isJudged && verdict.place.port.number == port && (verdict.place.address != nil) == ipv6
        }
    }

    /// An owner may close a published port on purpose. An ingress node that is closed to IPv4 serves nobody, except by a tunnel.
    private func finding(about port: ClusterCheck.Port, of node: ClusterCheck.Node) -> Finding? {
        let (name, place) = (node.name, port.verdict.place)
        let holder = port.instance?.description ?? "the ingress node"
        let subject = "port \(place.port) of \(holder)" + (place.address == nil ? "" : " for IPv6")
        if port.isClosedByCloud {
            return Finding(
                .warning, .firewall,
                "the cluster's firewall in the cloud does not open \(subject) on \(name) to the internet",
                fix: "if visitors need it, give the component a route, which opens its port at the ingress nodes",
                node: name)
        }
        let belongsToIngress = port.instance == nil && place.address == nil
        let isNamedByPath = node.ways.contains {
            $0.way.hop == .entrance && $0.state == .broken && $0.way.port == place.port.number
        }
        guard node.gap == nil, !(belongsToIngress && isNamedByPath) else { return nil }
        let rule = port.verdict.rule ?? "a rule"
        let admit = ServerFacts.Firewall.advice(toAdmit: place.port.number, protocolName: place.port.protocolName)
        if belongsToIngress, node.hasLocalTunnel == true, port.verdict.state == .closed {
            let text = "the firewall of \(name) closes \(subject) by \(rule), so visitors need the tunnel on \(name)"
            return Finding(.warning, .firewall, text, fix: "if some must come directly, \(admit)", node: name)
        }
        let fix = belongsToIngress ? admit : "if visitors need it, \(admit)"
        let start = "the firewall of \(name)"
        let (result, text): (Checkup.Result, String) =
            switch port.verdict.state {
            case .open: (.ok, "\(start) admits \(subject)")
            case .closed:
                (belongsToIngress ? .failed : .warning, "\(start) closes \(subject) to the outside by \(rule)")
            case .limited:
                (.warning, "\(start) admits only some addresses to \(subject), and stops the rest by \(rule)")
            case .unknown where port.verdict.rule != nil: (.unknown, "\(start) may close \(subject) by \(rule)")
            case .unknown: (.unknown, "\(start) could not be read for \(subject)")
            }
        var finding = Finding(result, .firewall, text, fix: port.verdict.rule == nil ? nil : fix, node: name)
        finding.isEssential = belongsToIngress && !isSeenOpen(port: place.port.number, on: node)
        return finding
    }

    /// Whether the node's probe or this computer has found this ingress port of the node open.
    private func isSeenOpen(port: Int, on node: ClusterCheck.Node) -> Bool {
        if node.ways.contains(where: { $0.way.hop == .entrance && $0.state == .ok && $0.way.port == port }) {
            return true
        }
        return view.doors.contains { $0.server == node.name && $0.port == port && $0.answer == .accepted }
    }

    private func finding(about disk: NodeCheck.Disk, of node: String) -> Finding {
        let space = "\(Words.bytes(max(0, min(disk.freeBytes, 1 << 60)))) free in \(disk.path)"
        let fix = "delete what you do not need, or enlarge the disk; megam volumes lists the data"
        if let full = disk.full { return Finding(.failed, .disk, full.cause(on: node).fact, fix: fix, node: node) }
        guard let filling = disk.filling else { return Finding(.ok, .disk, "\(node) has \(space)", node: node) }
        let text = filling.lacksInodes ? "\(node) has few inodes left in \(disk.path)" : "\(node) has only \(space)"
        return Finding(.warning, .disk, text, fix: fix, node: node)
    }

    /// Compares each node with the middle one, because the caller's own clock may be the wrong one.
    var clocks: [Finding] {
        guard let check = facts.check else { return [] }
        let offsets = check.nodes.compactMap { $0.clockAheadMilliseconds }.map { Double($0) / 1_000 }.sorted()
        guard !offsets.isEmpty else { return [] }
        let (lower, upper) = (offsets[(offsets.count - 1) / 2], offsets[offsets.count / 2])
        let middle = abs(lower) <= abs(upper) ? lower : upper
        func distance(_ seconds: Double) -> String {
            "\(Int64(min(abs(seconds), 1e12).rounded())) s \(seconds > 0 ? "ahead of" : "behind")"
        }
        var findings: [Finding] = []
        for node in check.nodes where offsets.count > 1 {
            guard let ahead = node.clockAheadMilliseconds else { continue }
            let offset = Double(ahead) / 1_000 - middle
            let certain = abs(offset) - Double(node.clockErrorMilliseconds ?? 0) / 1_000
            guard abs(offset) > Self.noticedClockSeconds else {
                findings.append(
                    Finding(.ok, .clock, "the clock of \(node.name) agrees with the cluster's", node: node.name))
                continue
            }
            guard certain > Self.noticedClockSeconds else {
                let text = "\(node.name) has answered too slowly to compare its clock"
                findings.append(Finding(.unknown, .clock, text, fix: "run megam doctor again", node: node.name))
                continue
            }
            findings.append(
                Finding(
                    certain > Self.mostClockSeconds ? .failed : .warning, .clock,
                    "the clock of \(node.name) is \(distance(offset)) the cluster's",
                    fix: "let it follow NTP, as by timedatectl set-ntp true", node: node.name))
        }
        let time = Double(check.time.milliseconds) / 1_000 + middle
        let (asked, answered) = (
            Double(view.askedAt.milliseconds) / 1_000, Double(view.answeredAt.milliseconds) / 1_000
        )
        let offset = time - min(max(time, asked), answered)
        guard abs(offset) > Self.mostClockSeconds else {
            return findings + [Finding(.ok, .clock, "the cluster's clock agrees with this computer's")]
        }
        let text = "the cluster's clock is \(distance(offset)) this computer's"
        return findings + [Finding(.warning, .clock, text, fix: "let both follow NTP, as by timedatectl set-ntp true")]
    }
}
