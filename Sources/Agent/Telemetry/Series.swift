import AgentAPI
import ByteCoding

/// The part of a run's samples that seldom changes. They share it, so that a sample is only its values.
final class Series: Sendable {
    let instance: String
    let token: Int64
    let names: [String]
    /// An encoded `FeedbackSample` whose values are all 0. Filling them in costs far less than building a message.
    private let blank: [UInt8]
    /// The offset in `blank` of each metric's entry, and then its end. An entry ends with the eight bytes of its value.
    private let offsets: [Int]

    /// - Parameters:
    ///   - token: the assignment's fencing token.
    ///   - startedAt: the start of the run, in milliseconds since 1970.
    init(instance: String, token: Int64 = 0, startedAt: Int64 = 0, names: [String]) {
        self.instance = instance
        self.token = token
        self.names = names
        var blank: [UInt8] = []
        var offsets: [Int] = []
        func append(_ fill: (inout Megam_FeedbackSample) -> Void) {
            // Encoding fails only past 2 GiB.
            blank += (try? Megam_FeedbackSample.with(fill).serializedBytes() as [UInt8]) ?? []
            offsets.append(blank.count)
        }
        append { ($0.instance, $0.token, $0.startedAt) = (instance, token, startedAt) }
        for name in names { append { $0.metrics = [name: 0] } }
        (self.blank, self.offsets) = (blank, offsets)
    }

    /// An estimate of its memory.
    var bytes: Int { 192 + 24 * names.count + blank.capacity }

    /// Appends the length and bytes of a `FeedbackSample` with the `wanted` metrics, or with all if none is named.
    func appendSample(_ values: ArraySlice<Double>, only wanted: Set<String>, to bytes: inout [UInt8]) {
        guard wanted.isEmpty else {
            var sample = Array(blank[..<offsets[0]])
            for (index, value) in values.enumerated() where wanted.contains(names[index]) {
                sample += blank[offsets[index]..<offsets[index + 1] - 8]
                sample.appendLittleEndian(value.bitPattern)
            }
            return bytes.appendPrefixed(sample)
        }
        bytes.appendPrefixed(blank)
        let start = bytes.count - blank.count
        bytes.withUnsafeMutableBytes { bytes in
            for (value, end) in zip(values, offsets.dropFirst()) {
                bytes.storeBytes(of: value.bitPattern.littleEndian, toByteOffset: start + end - 8, as: UInt64.self)
            }
        }
    }
}
