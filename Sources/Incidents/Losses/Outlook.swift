import LaunchModel

/// The result of a ``LossForecast`` for each machine: all that would not come back by itself.
package struct Outlook: Codable, Sendable {
    package struct Risk: Codable, Hashable, Sendable {
        /// The gravest first.
        package enum Kind: String, Codable, Sendable, CaseIterable { case quorum, engine, doors, volume, unplaced }

        package var kind: Kind
        package var node: String
        package var instance: InstanceID?
        /// For a volume: the oldest of the last backups of the instance's volumes; nil if one has none.
        package var lastBackup: Timestamp?
        /// The risk as a phrase. ``Outlook/shown(at:sees:)`` sets it, unless it is set already.
        package var text = ""
    }

    private static let namedInSummary = 3

    /// When it was computed.
    package var time: Timestamp
    /// The number of machines whose loss was played.
    package var machines: Int
    package var risks: [Risk]
    /// The result in one sentence. ``shown(at:sees:)`` sets it.
    package var summary = ""

    package init(_ forecaster: LossForecaster) {
        let all = forecaster.machines
        let found = all.flatMap {
            Self.risks(in: forecaster.forecast(lossOf: [$0]), on: $0, hasEngine: forecaster.hasEngine)
        }
        time = forecaster.now
        machines = all.count
        risks = Risk.Kind.allCases.flatMap { kind in found.filter { $0.kind == kind } }
    }

    private static func risks(in forecast: LossForecast, on node: String, hasEngine: Bool) -> [Risk] {
        var risks: [Risk] = []
        if !forecast.keepsQuorum {
            risks.append(Risk(kind: .quorum, node: node))
        } else if !forecast.keepsEngine {
            // If no engine runs even now, the text says so, because the loss of this machine is not the cause.
            risks.append(Risk(kind: .engine, node: node, text: hasEngine ? "" : "no engine runs"))
        }
        let isAtStandstill = !risks.isEmpty
        if !forecast.keepsDoor, !forecast.routes.isEmpty { risks.append(Risk(kind: .doors, node: node)) }
        let volumes = Dictionary(grouping: forecast.volumes, by: \.instance)
        for (instance, own) in volumes.sorted(by: { $0.key < $1.key }) {
            let times = own.compactMap(\.lastBackup)
            risks.append(
                Risk(
                    kind: .volume, node: node, instance: instance,
                    lastBackup: times.count == own.count ? times.min() : nil))
        }
        guard !isAtStandstill else { return risks }
        return risks
            + forecast.stranded.filter {
                !$0.getsMachine && volumes[$0.instance] == nil && $0.cause.kind != .lostWithVolumes
                    && forecast.copies?.contains($0.instance) != true
            }.map {
                Risk(kind: .unplaced, node: node, instance: $0.instance)
            }
    }

    /// Returns the outlook with its sentences, and with only the assemblies that a reader may see.
    package func shown(at now: Timestamp, sees: (_ assembly: String) -> Bool) -> Outlook {
        var shown = self
        shown.risks = risks.filter { $0.instance.map { sees($0.assembly) } ?? true }.map { risk in
            var risk = risk
            if risk.text.isEmpty { risk.text = risk.phrase(at: now) }
            return risk
        }
        var seen: Set<String> = []
        let phrases = shown.risks.map(\.text).filter { seen.insert($0).inserted }
        let rest = phrases.count - Self.namedInSummary
        let list =
            phrases.prefix(Self.namedInSummary).joined(separator: "; ")
            + (rest > 0 ? "; and \(rest) more" : "")
        let fatal = Set(risks.filter { $0.kind == .quorum || $0.kind == .engine }.map(\.node))
        shown.summary =
            if machines == 0 {
                "has no machine yet"
            } else if fatal.count == machines {
                "does not survive the loss of a machine (\(list))"
            } else {
                list.isEmpty
                    ? "survives the loss of any one machine" : "survives the loss of a machine only in part (\(list))"
            }
        return shown
    }
}

extension Outlook.Risk {
    fileprivate func phrase(at now: Timestamp) -> String {
        let who = instance.map { $0.index == 0 ? "\($0.assembly).\($0.component)" : $0.description } ?? ""
        return switch kind {
        case .quorum: "without \(node), the store has no quorum"
        case .engine: "without \(node), no engine runs"
        case .doors: "\(node) is the only ingress node"
        case .volume:
            "\(who) on \(node): "
                + (lastBackup.map { "last backup \(Self.age(of: $0, at: now))" } ?? "no backup elsewhere")
        case .unplaced: "\(who) on \(node): no other node takes it"
        }
    }

    private static func age(of time: Timestamp, at now: Timestamp) -> String {
        let minutes = max(0, now.milliseconds - time.milliseconds) / 60_000
        return switch minutes {
        case 0: "less than a minute ago"
        case 1: "a minute ago"
        case ..<120: "\(minutes) minutes ago"
        case ..<2_880: "\(minutes / 60) hours ago"
        default: "\(minutes / 1_440) days ago"
        }
    }
}
