import AnalyticsModel
import LaunchModel
import Release

/// Encodes an `ExportLogsServiceRequest` or an `ExportMetricsServiceRequest`, which nest in the same way. The numbers of
/// the fields are those of opentelemetry-proto 1.x.
enum RequestBody {
    /// - Parameter attributes: added to every resource, unless it has its own of that name.
    static func encode(_ rows: [QueuedRow], attributes: [String: String]) -> [UInt8] {
        var request = ProtobufWriter()
        // A series of samples can pass from one source to another, and receivers want its points in the order of time.
        let groups = Dictionary(grouping: rows, by: \.source).sorted { $0.value[0].position < $1.value[0].position }
        for (source, rows) in groups {
            request.message(1) { group in
                group.message(1) { resource in
                    let all = attributes.merging(source.attributes) { _, own in own }
                    for (name, value) in all.sorted(by: { $0.key < $1.key }) { resource.attribute(1, name, value) }
                }
                group.message(2) { scope in
                    scope.message(1) {
                        $0.text(1, "megam-analytics")
                        $0.text(2, Release.version)
                    }
                    for row in rows { scope.add(row) }
                }
            }
        }
        return request.bytes
    }
}

extension Source {
    /// The resource, by OpenTelemetry's semantic conventions.
    fileprivate var attributes: [String: String] {
        var all = ["host.name": node, "service.name": instance?.component ?? "gulpd"]
        // An instance can run on two nodes during a move, and this id must tell the two apart.
        all["service.instance.id"] = instance.map { "\($0)@\(node)" } ?? node
        all["service.namespace"] = instance?.assembly
        all["megam.organisation"] = organisation
        all["megam.launch"] = launch.map { String($0) }
        return all
    }
}

extension ProtobufWriter {
    fileprivate mutating func attribute(_ field: UInt64, _ name: String, _ value: String) {
        message(field) { pair in
            pair.text(1, name)
            pair.message(2) { $0.text(1, value) }
        }
    }

    fileprivate mutating func add(_ row: QueuedRow) {
        switch row.content {
        case .line(let id, let stream, let level, let text):
            message(2) { $0.logRecord(id: id, stream: stream, level: level, text: text) }
        case .mean(let start, let end, let metrics):
            let isOfNode = row.source.instance == nil
            for figure in Figure.list(metrics, isOfNode: isOfNode) {
                message(2) { $0.gauge(figure, of: isOfNode ? "node" : "instance", start: start, end: end) }
            }
        }
    }

    private mutating func logRecord(id: Int64, stream: KeptLine.Stream, level: Level?, text body: String) {
        fixed64(1, UInt64(clamping: id))
        if let level {
            // DEBUG is 5, and each worse level is 4 higher.
            varint(2, UInt64(level.rank * 4 + 1))
            text(3, level.rawValue.uppercased())
        }
        message(5) { $0.text(1, body) }
        attribute(6, "log.record.uid", String(id))
        attribute(6, stream == .agent ? "megam.stream" : "log.iostream", stream.rawValue)
        // The time of observation is the agent's too, so that a line that is sent again is the same in every byte.
        fixed64(11, UInt64(clamping: id))
    }

    private mutating func gauge(_ figure: Figure, of subject: String, start: Int64, end: Int64) {
        // Reported names become attributes, so that no component can make or spoil a metric.
        text(1, "megam.\(subject).\(figure.meaning == nil ? "reported" : figure.snakeName)")
        if let meaning = figure.meaning {
            text(2, meaning.help)
            switch meaning.unit {
            case .plain: break
            case .cores: text(3, "{cpu}")
            case .bytes: text(3, "By")
            case .bytesPerSecond: text(3, "By/s")
            }
        }
        message(5) { gauge in
            gauge.message(1) { point in
                point.fixed64(2, UInt64(clamping: start) &* 1_000_000)
                point.fixed64(3, UInt64(clamping: end) &* 1_000_000)
                point.fixed64(4, figure.value.bitPattern)
                if figure.meaning == nil { point.attribute(7, "name", figure.name) }
            }
        }
    }
}
