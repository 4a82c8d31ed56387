/// A page in the Prometheus text format (version 0.0.4).
package struct MetricsPage: Sendable {
    package static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    package private(set) var text = ""

    package init() {}

    package enum Kind: String { case counter, gauge, histogram }

    /// Adds a metric without labels.
    package mutating func add(_ name: String, _ kind: Kind, _ help: String, _ value: some CustomStringConvertible) {
        add(name, kind, help, [([], value)])
    }

    /// Adds all samples of a metric, each with its labels. A page may name a metric only once.
    package mutating func add(
        _ name: String, _ kind: Kind, _ help: String, _ samples: [([(String, String)], some CustomStringConvertible)]
    ) {
        guard !samples.isEmpty else { return }
        writeHead(name, kind, help)
        for (labels, value) in samples {
            text += "\(name)\(text(of: labels)) \(value)\n"
        }
    }

    package mutating func add(_ name: String, _ help: String, _ histogram: DurationHistogram) {
        add(name, help, [([], histogram)])
    }

    package mutating func add(_ name: String, _ help: String, _ histograms: [([(String, String)], DurationHistogram)]) {
        guard !histograms.isEmpty else { return }
        writeHead(name, .histogram, help)
        for (labels, histogram) in histograms {
            let state = histogram.current
            var total: UInt64 = 0
            let bounds = histogram.boundsInSeconds.map { Int(exactly: $0).map(Self.text(ofBound:)) ?? "\($0)" }
            for (count, bound) in zip(state.buckets, bounds + ["+Inf"]) {
                total += count
                text += "\(name)_bucket\(text(of: labels + [("le", bound)])) \(total)\n"
            }
            text += "\(name)_sum\(text(of: labels)) \(Double(state.sumNanoseconds) / 1e9)\n"
            text += "\(name)_count\(text(of: labels)) \(total)\n"
        }
    }

    /// Adds a histogram whose bounds are whole numbers that double, such as milliseconds.
    /// - Parameter buckets: the count for each bound, and then the count above all bounds.
    package mutating func addHistogram(_ name: String, _ help: String, firstBound: Int, buckets: [UInt64], sum: Double)
    {
        writeHead(name, .histogram, help)
        var total: UInt64 = 0
        for (index, count) in buckets.enumerated() {
            total += count
            let bound = index == buckets.count - 1 ? "+Inf" : Self.text(ofBound: firstBound << index)
            text += "\(name)_bucket{le=\"\(bound)\"} \(total)\n"
        }
        text += "\(name)_sum \(sum)\n\(name)_count \(total)\n"
    }

    /// Queries match a bound by its text, and Go's clients write an exponent from a million on.
    private static func text(ofBound bound: Int) -> String {
        var digits = Substring(String(bound))
        let exponent = digits.count - 1
        guard exponent >= 6 else { return String(digits) }
        while digits.last == "0" { digits.removeLast() }
        let fraction = digits.count > 1 ? ".\(digits.dropFirst())" : ""
        return "\(digits.prefix(1))\(fraction)e+\(exponent < 10 ? "0" : "")\(exponent)"
    }

    private func text(of labels: [(String, String)]) -> String {
        labels.isEmpty ? "" : "{\(labels.map { "\($0.0)=\(quoted($0.1))" }.joined(separator: ","))}"
    }

    /// The format has only these three escapes, and Prometheus refuses a page with any other.
    private func quoted(_ value: String) -> String {
        var text = "\""
        for scalar in value.unicodeScalars {
            switch scalar {
            case "\"": text += #"\""#
            case "\\": text += #"\\"#
            case "\n": text += #"\n"#
            default: text.unicodeScalars.append(scalar)
            }
        }
        return text + "\""
    }

    private mutating func writeHead(_ name: String, _ kind: Kind, _ help: String) {
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(kind.rawValue)\n"
    }
}
