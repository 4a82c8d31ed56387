extension GangliaHost {
    /// The datagrams for a gmond of version 3.1 or later, as `gmetric --spoof` sends them.
    ///
    /// Each value follows its metadata, because a gmond that has restarted shows no value without, and cannot ask us.
    var packets: [[UInt8]] {
        let (metadataKind, textValueKind, isSpoofed, slopeBoth, extraPairs) = (128, 133, 1, 3, 2)
        let host = "\(address):\(name)"
        return metrics.flatMap { metric in
            let subject = xdr(host, metric.name) + xdr(isSpoofed)
            let metadata = [
                xdr(metadataKind), subject, xdr(metric.type, metric.name, metric.units),
                xdr(slopeBoth, GangliaMetric.expectedSeconds, metric.lifeSeconds, extraPairs),
                xdr("SPOOF_HOST", host, "GROUP", metric.group),
            ]
            return [metadata, [xdr(textValueKind), subject, xdr("%s", metric.value)]].map { Array($0.joined()) }
        }
    }
}

/// Encodes unsigned integers (RFC 4506, 4.2).
private func xdr(_ numbers: Int...) -> [UInt8] {
    numbers.flatMap { number in [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: number >> $0) } }
}

/// Encodes strings (RFC 4506, 4.11).
private func xdr(_ texts: String...) -> [UInt8] {
    var bytes: [UInt8] = []
    for text in texts {
        bytes += xdr(text.utf8.count)
        bytes += text.utf8
        while !bytes.count.isMultiple(of: 4) { bytes.append(0) }
    }
    return bytes
}
