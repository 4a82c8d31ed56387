import Analytics
import ArgumentParser

struct OTLPFlags: ParsableArguments {
    @Option(help: .init("Also sends lines and samples to this base URL, as http://collector:4318.", valueName: "url"))
    var otlpEndpoint: String?

    @Option(
        help: .init(
            "logs, metrics or both. Without --otlp-endpoint, the variables OTEL_EXPORTER_OTLP_… name the receivers.",
            valueName: "signal,…"))
    var otlpSignals: String?

    @Option(help: .init("Lines of NAME: VALUE for each request, such as Authorization.", valueName: "file"))
    var otlpHeadersFile: String?

    @Option(help: .init("The authorities that sign the receiver's certificate.", valueName: "file"))
    var otlpCacert: String?

    /// Only a flag starts the export: variables that were meant for another program must not send the logs away.
    func receivers(environment: [String: String]) throws -> [Receiver] {
        guard otlpEndpoint != nil || otlpSignals != nil else {
            if otlpHeadersFile == nil, otlpCacert == nil { return [] }
            throw ValidationError("--otlp-headers-file and --otlp-cacert need --otlp-endpoint or --otlp-signals")
        }
        let chosen = try readFlag("otlp-signals", otlpSignals ?? "logs,metrics", "logs, metrics or logs,metrics") {
            let signals = $0.split(separator: ",").map { Signal(rawValue: String($0)) }
            return signals.isEmpty || signals.contains(nil) ? nil : signals
        }
        do {
            return try Signal.allCases.filter { chosen.contains($0) }.map {
                try Receiver(
                    $0, endpoint: otlpEndpoint, headersFile: otlpHeadersFile, authorities: otlpCacert,
                    environment: environment)
            }
        } catch let error as SettingError { throw ValidationError(error.description) }
    }
}
